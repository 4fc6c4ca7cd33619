package access

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// dirServes reports whether the directory of addDir serves a content to an asker that may download the directory.
func (f fixture) dirServes(id content.ID, to Asker) bool {
	found, err := f.Catalog.SharesWith(id)
	f.must(err)
	rest := f.DropWithheld(found, to)
	return slices.ContainsFunc(rest.Shares, func(r catalog.Record) bool { return r.ID == dirID })
}

func TestDownloadedDirectoryWithholdsRestrictedEntries(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{})
	for name, c := range map[string]struct {
		path                  string
		scope                 report.Scope
		isRemoved             bool // only the restriction of the share remains
		file, listing, byPath bool // the file and the listing are withheld; FindWithheldFile finds the file
	}{
		"public":                 {path: "/dir/sub/file", scope: forAll},
		"offered":                {path: "/dir/sub/file", scope: report.Scope{To: n.ID()}},
		"pinned":                 {path: "/dir/sub/file", scope: forPins},
		"restricted":             {path: "/dir/sub/file", scope: forBob, file: true, listing: true, byPath: true},
		"ending":                 {path: "/dir/sub/file", scope: forNow, file: true, listing: true, byPath: true},
		"a restricted copy":      {path: "/dir/copy", scope: forBob},
		"a restricted directory": {path: "/dir/sub", scope: forBob, isRemoved: true, file: true, byPath: true},
	} {
		f := newFixture(t, n)
		dir := f.addDir(catalog.Record{})
		if c.isRemoved {
			f.must(f.Catalog.Restrict(filepath.FromSlash(c.path), c.scope))
		} else {
			f.addFile(c.path, c.scope)
		}
		if f.dirServes(fileID, farPeer) == c.file || f.WithholdsEntry(dir, names.Entry{Path: "sub/file", ID: fileID}) != c.file {
			t.Errorf("%s: want the file withheld: %v", name, c.file)
		}
		if f.dirServes(dirID, farPeer) == c.listing || f.WithholdsListing(dir, farPeer) != c.listing {
			t.Errorf("%s: want the listing withheld: %v", name, c.listing)
		}
		if told, err := f.ScopeFor(dirID, farPeer); err != nil || (told == nil) != c.listing {
			t.Errorf("%s: ScopeFor = %v, %v", name, told, err)
		}
		if path, err := f.FindWithheldFile(dir); err != nil || (path != "") != c.byPath {
			t.Errorf("%s: FindWithheldFile = %q, %v", name, path, err)
		}
	}
}

func TestOnlyTheGroupOfAPinGetsAWithheldEntry(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{})
	for name, c := range map[string]struct {
		dir   catalog.Record
		asker Asker
		gets  bool
	}{
		"a pin, a member":                {ownShare(forPins), groupMember, true},
		"a pin, a stranger":              {ownShare(forPins), farPeer, false},
		"a download, a member":           {catalog.Record{}, groupMember, false},
		"a download, its replica's peer": {catalog.Record{}, Asker{ID: "storage"}, true},
	} {
		f := newFixture(t, n)
		f.StoresPin = func(p peer.ID, id content.ID) bool { return p == "storage" && id == dirID }
		f.addDir(c.dir)
		f.addFile("/dir/sub/file", forBob)
		if got := f.dirServes(fileID, c.asker); got != c.gets {
			t.Errorf("%s: the entry is served: %v", name, got)
		}
	}
}

func TestOfferIsWiderThanAShareForTwo(t *testing.T) {
	t.Parallel()
	f := newFixture(t, offlineNode(t, node.Config{}))
	me := f.Node.ID()
	if !f.Widens(report.Share{Scope: report.Scope{To: me}}, forAll.LimitTo(me, forBob.To)) {
		t.Error("an offer, which any peer with the code can download, does not widen a share for two peers")
	}
}

func TestPinOfAPathThatWasRestrictedLaterIsOnlyForItsGroup(t *testing.T) {
	t.Parallel()
	f := newFixture(t, offlineNode(t, node.Config{}))
	f.addDir(ownShare(forPins))
	if !f.dirServes(fileID, farPeer) {
		t.Error("an unrestricted pin is not served by its ID")
	}
	f.must(f.Catalog.Restrict(filepath.FromSlash("/dir"), forBob))
	if f.dirServes(fileID, farPeer) || !f.dirServes(fileID, groupMember) {
		t.Error("only a member must get the restricted pin")
	}
}
