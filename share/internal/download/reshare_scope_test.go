package download_test

import (
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestAGetDoesNotGiveAwayWhatIsScoped: a peer shares a file with one other peer only, and downloads an
// unknown peer's directory that contains the same file.
func TestAGetDoesNotGiveAwayWhatIsScoped(t *testing.T) {
	t.Parallel()
	secret := sharetest.Bytes(40*content.GroupSize, "secret")
	small := sharetest.Bytes(1000, "small secret")
	net := librarytest.StartNetwork(t, 2)
	owner, friend := net[1], net[2]
	var ids []content.ID
	for name, data := range map[string][]byte{"secret": secret, "small": small} {
		owner.Write(t, name, data)
		s := owner.Add(t, filepath.Join(owner.Folder, name), share.AddOptions{Scope: report.Scope{To: friend.ID()}})
		ids = append(ids, s.ID)
		friend.Write(t, "bait/"+name, data) // a peer that may have it passes it on
	}
	friend.Add(t, filepath.Join(friend.Folder, "bait"), share.AddOptions{})
	copied, err := owner.Lib.Get(t.Context(), names.What{ID: ids[0]}, share.GetOptions{Target: filepath.Join(owner.Folder, "copy")})
	if err != nil {
		t.Fatal(err)
	}
	if s, err := owner.Lib.Lookup(copied.Path); err != nil || !owner.Lib.Kept(s[0].Scope) {
		t.Errorf("a copy of a file for one peer is shared as %+v (%v), want for its owner only", s, err)
	}
	got, err := owner.Get(t, "bait", share.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if got.BytesFetched < int64(len(secret)+len(small)) {
		t.Errorf("%d bytes were fetched: the rest came from what is not everybody's", got.BytesFetched)
	}
}

// TestAFileOfAPrivateDirectoryIsKept: the file has no manifest of its own.
func TestAFileOfAPrivateDirectoryIsKept(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	owner, friend := net[1], net[2]
	for dir, scope := range map[string]report.Scope{"private": {To: friend.ID()}, "public": {}} {
		owner.Write(t, dir+"/inside.txt", []byte("in "+dir))
		owner.Add(t, filepath.Join(owner.Folder, dir), share.AddOptions{Scope: scope})
		inside := owner.Add(t, filepath.Join(owner.Folder, dir, "inside.txt"), share.AddOptions{}).ID
		if _, err := owner.Lib.Remove(t.Context(), filepath.Join(owner.Folder, dir, "inside.txt")); err != nil {
			t.Fatal(err)
		}
		got, err := friend.Get(t, inside.String(), share.GetOptions{Target: filepath.Join(friend.Folder, dir+".txt"), Peers: []peer.AddrInfo{owner.AddrInfo()}})
		if err != nil || got.Kept != (dir == "private") {
			t.Errorf("a file of a %s directory: kept %v, %v", dir, got.Kept, err)
		}
	}
}
