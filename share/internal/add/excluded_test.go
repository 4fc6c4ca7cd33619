package add

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestFilterLeavesOutHiddenExcludedAndInheritedEntries(t *testing.T) {
	outer := sharetest.RealPath(t, t.TempDir())
	for _, name := range []string{".secret", "a.txt", "b.log", "c.key"} {
		sharetest.WriteFile(t, outer, "inner/"+name, "text")
	}
	c := openCatalog(t)
	shared := report.Share{Path: outer, Name: "outer", Kind: names.KindDir, ID: content.Root(nil)}
	_, err := c.MakeLive(&catalog.Record{Share: shared, Own: true, How: &catalog.HowAdded{Exclude: []string{"*.key"}, ByPlace: true}})
	must(t, err)

	f := &filter{catalog: c, path: filepath.Join(outer, "inner"), exclude: []string{"*.log"}}
	must(t, f.loadExclusions(catalog.Record{}))
	var visited []string
	must(t, f.walkQuietly(t.Context(), func(w *disk.Walker) {
		w.Visit = func(e disk.WalkEntry) error {
			visited = append(visited, e.Local)
			return nil
		}
	}))

	if want := []string{"a.txt"}; !slices.Equal(visited, want) {
		t.Errorf("visited %q, want %q", visited, want)
	}
	if found := f.findings.Describe(); len(found) != 1 || found[0].Key != "add.excluded_by_share" {
		t.Errorf("findings = %v, want one about the outer share", found)
	}
}
