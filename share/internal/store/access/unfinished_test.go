package access

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/report"
)

// seedFile lets a download of /dir save sub/file, with the content fileID.
func (f fixture) seedFile(purpose fetch.Purpose, scope *report.Scope) {
	s := f.Transfers.BeginSeeding(purpose, scope, filepath.FromSlash("/dir"))
	s.Add(fetch.SavedFile{ID: fileID, Size: 4, Entry: "sub/file"})
}

func TestReadersOfAnUnfinishedFolder(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{})
	askers := []Asker{farPeer, nearPeer, groupMember, {ID: "out", Via: node.ViaLAN, IsOutsider: true}}
	// The peer of a plain get hides its shares, but seeds its download.
	terms := NewTerms(Situation{IsPaused: true}, nil, func() bool { return false }, func() []node.LocalNetwork { return on(home).Networks })
	neighbor := Asker{ID: nearPeer.ID, Via: node.ViaLAN, terms: terms}
	private := &report.Scope{To: n.ID()}
	unlisted := &report.Scope{Unlisted: true}
	equalFile := func(f fixture) { f.addFile("/file", forBob) }
	for name, c := range map[string]struct {
		purpose      fetch.Purpose
		scope        *report.Scope
		prepare      func(fixture)
		readers      string
		isFoundOnLAN bool
	}{
		"public":                   {fetch.ForCopy, &forAll, nil, "[eve ned meg]", true},
		"not served":               {fetch.ForCopy, nil, nil, "[]", false},
		"sent to this peer":        {fetch.ForCopy, private, nil, "[]", false},
		"local":                    {fetch.ForCopy, &forLAN, nil, "[ned]", true},
		"expired":                  {fetch.ForCopy, &report.Scope{Bounds: report.Bounds{Until: time.Unix(1, 0)}}, nil, "[]", false},
		"of another area":          {fetch.ForCopy, &report.Scope{Bounds: report.Bounds{Area: report.AreaElsewhere}}, nil, "[meg]", false},
		"equal to a private file":  {fetch.ForCopy, &forAll, equalFile, "[eve ned meg]", true},
		"a restricted entry":       {fetch.ForCopy, &forAll, func(f fixture) { f.addFile("/dir/sub/file", forBob) }, "[]", false},
		"into a restricted share":  {fetch.ForCopy, &forAll, func(f fixture) { f.addDir(ownShare(forBob)) }, "[]", false},
		"two audiences":            {fetch.ForCopy, private, func(f fixture) { f.seedFile(fetch.ForCopy, &forLAN) }, "[ned]", true},
		"a pin":                    {fetch.ForReplica, unlisted, nil, "[eve ned meg]", true},
		"restricted in a pin":      {fetch.ForReplica, unlisted, equalFile, "[meg]", false},
		"once restricted in a pin": {fetch.ForReplica, unlisted, func(f fixture) { f.must(f.Catalog.Restrict("", forBob, fileID)) }, "[meg]", false},
		"synced":                   {fetch.ForSync, private, equalFile, "[ned]", false},
		"a removed device":         {fetch.ForSync, private, func(f fixture) { f.Synced = func(string, peer.ID) bool { return false } }, "[]", false},
	} {
		f := newFixture(t, n)
		f.Synced = func(dir string, p peer.ID) bool { return dir == filepath.FromSlash("/dir") && p == nearPeer.ID }
		f.seedFile(c.purpose, c.scope)
		if c.prepare != nil {
			c.prepare(f)
		}
		var readers []string
		for _, from := range askers {
			from.terms = terms
			mayRead := f.FindTransfer(fileID, from, f.MayDownload(from)) != nil
			if getsGroup := f.FindTransferWithGroup(fileID, 0, from, f.MayDownload(from)) != nil; getsGroup != mayRead {
				t.Errorf("%s: %s gets a chunk group: %v", name, string(from.ID), getsGroup)
			}
			if mayRead {
				readers = append(readers, string(from.ID))
			} else if told, _ := f.ScopeFor(fileID, from); told != nil {
				t.Errorf("%s: %s learns the scope %v", name, string(from.ID), told)
			}
		}
		isFound := f.HasTransfer(fileID[:8], neighbor.ByID().Allows)
		if fmt.Sprint(readers) != c.readers || isFound != c.isFoundOnLAN {
			t.Errorf("%s: %v may read it, and a neighbor finds it: %v", name, readers, isFound)
		}
	}
}

func BenchmarkReadFromUnfinishedFolder(b *testing.B) {
	dir := b.TempDir()
	data := make([]byte, 4096)
	c, err := catalog.Open(filepath.Join(dir, "catalog.db"))
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	if err := os.WriteFile(filepath.Join(dir, "file"), data, 0o600); err != nil {
		b.Fatal(err)
	}
	ru := New(Config{Catalog: c, Transfers: new(fetch.Transfers)})
	id := content.Root(data)
	ru.Transfers.BeginSeeding(fetch.ForCopy, &forAll, dir).Add(fetch.SavedFile{ID: id, Size: 4096, Dir: dir, Name: "file", Entry: "a/b/file"})
	buf := new([content.GroupSize]byte)
	for b.Loop() {
		if _, err := ru.FindTransfer(id, farPeer, farPeer.Allows).Read(0, buf); err != nil {
			b.Fatal(err)
		}
	}
}
