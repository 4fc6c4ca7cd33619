package access

import (
	"cmp"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"go.etcd.io/bbolt"
)

// reopenAfterOldRelease opens the catalog again, as release 0.5.0 would have left it.
func (f fixture) reopenAfterOldRelease(file string) {
	f.must(f.Catalog.Close())
	db, err := bbolt.Open(file, 0o600, nil)
	f.must(err)
	f.must(db.Update(func(tx *bbolt.Tx) error { return tx.DeleteBucket([]byte("spellings")) }))
	f.must(db.Close())

	f.openCatalog(file)
}

func (f fixture) openCatalog(file string) {
	c, err := catalog.Open(file)
	f.must(err)
	f.t.Cleanup(func() { c.Close() })
	c.DisableSync()
	f.Catalog = c
}

func TestOldShareThatIgnoresAnotherSpellingIsSuspended(t *testing.T) {
	t.Parallel()
	sharetest.NeedLinks(t)
	n := offlineNode(t, node.Config{})
	dir := t.TempDir()
	sharetest.MakeFiles(t, dir, "disk/taxes/sub/file")
	sharetest.Symlink(t, "disk", filepath.Join(dir, "Documents"))

	for name, c := range map[string]struct {
		public, path, exclude string
		scope                 report.Scope
		hasEnded, suspends    bool
	}{
		"for Bob":                {path: "disk/taxes", scope: forBob, suspends: true},
		"for Bob, and removed":   {path: "disk/taxes", scope: forBob, hasEnded: true, suspends: true},
		"removed through a link": {public: "disk/taxes", path: "Documents/taxes", scope: forBob, hasEnded: true, suspends: true},
		"on a disk that is away": {public: "usb/Old/Taxes", path: "usb/old/taxes", scope: forBob, suspends: true},
		"a part for Bob":         {path: "disk/taxes/sub", scope: forBob, suspends: true},
		"a part excluded":        {path: "disk", exclude: "sub", suspends: true},
		"public twice":           {path: "disk/taxes"},
		"the parent for Bob":     {path: "disk", scope: forBob},
		"a part that it lacks":   {path: "disk/taxes/other", scope: forBob},
		"itself excluded":        {path: "disk", exclude: "taxes"},
	} {
		f := fixture{New(Config{Node: n}), t}
		file := filepath.Join(t.TempDir(), "catalog.db")
		f.openCatalog(file)
		add := func(path string, scope report.Scope, exclude string) catalog.Record {
			r := ownShare(scope)
			r.Name = "taxes"
			r.Kind = names.KindDir
			r.Path = filepath.Join(dir, path)
			r.How = &catalog.HowAdded{Exclude: strings.Fields(exclude)}
			f.must(f.Catalog.Finish(&r, hashedFile(r.Path+"/sub/file", fileID)))
			return r
		}

		public := add(cmp.Or(c.public, "Documents/taxes"), forAll, "")
		if c.hasEnded {
			f.must(f.Catalog.Restrict(filepath.Join(dir, c.path), c.scope))
		} else {
			add(c.path, c.scope, c.exclude)
		}
		f.reopenAfterOldRelease(file)
		f.must(f.Catalog.MigrateLinkedPaths())
		f.must(f.SuspendLeakingShares())

		public, _, err := f.Catalog.Share(public.Key)
		f.must(err)
		if isServed := farPeer.Allows(public) || public.IsAnnounced(); isServed == c.suspends {
			t.Errorf("%s: the public share is served: %v", name, isServed)
		}
	}
}
