//go:build unix

package integration

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

// linkToSite makes work/site and a link to it. It returns the link with "/../" behind it, which leads to work.
func linkToSite(t *testing.T, p *librarytest.Peer) string {
	site := filepath.Dir(p.Write(t, "work/site/index.html", nil))
	if err := os.Symlink(site, p.Folder+"/site"); err != nil {
		t.Fatal(err)
	}
	return p.Folder + "/site/../"
}

func mustContain(t *testing.T, path, want string) {
	t.Helper()
	if data, err := os.ReadFile(path); string(data) != want {
		t.Errorf("%s has %q, %v; want %q", path, data, err, want)
	}
}

func TestLibraryReadsParentsAsTheSystemDoes(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	annsWork, bobsWork := linkToSite(t, ann), linkToSite(t, bob)
	ann.Write(t, "notes", []byte("private"))
	ann.Write(t, "work/notes", []byte("meant"))

	ann.Add(t, annsWork+"notes", share.AddOptions{})
	peers := []peer.AddrInfo{ann.AddrInfo()}
	for saved, o := range map[string]share.GetOptions{"notes": {Peers: peers, Dir: bobsWork}, "copy": {Peers: peers, Target: bobsWork + "copy"}} {
		if _, err := bob.Get(t, "notes", o); err != nil {
			t.Fatal(err)
		}
		mustContain(t, bob.Folder+"/work/"+saved, "meant")
	}
	if isUnchanged, err := ann.Lib.Unchanged(t.Context(), annsWork+"notes"); !isUnchanged {
		t.Errorf("Unchanged = false, %v for the path that was added", err)
	}

	made, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{annsWork + "notes"}})
	if err != nil {
		t.Fatal(err)
	}
	takeOffer(t, made, ann, bob)
	mustContain(t, bob.Folder+"/notes", "meant")

	synced, err := ann.Lib.Sync(t.Context(), annsWork+"site", share.SyncOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ann.Lib.DescribeSync(annsWork + "../work/site"); err != nil {
		t.Errorf("DescribeSync does not find %s: %v", synced.Dir, err)
	}
}
