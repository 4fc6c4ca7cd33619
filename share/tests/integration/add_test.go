package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestAddOfAnEmptyDirectory(t *testing.T) {
	t.Parallel()
	l := librarytest.Open(t, share.Config{})
	s := librarytest.Add(t, l, t.TempDir(), share.AddOptions{Name: "nothing"})
	if s.ID != content.Root(nil) || s.Files != 0 || s.Size != 0 || s.Kind != names.KindDir {
		t.Errorf("Add = %+v, want the empty listing", s)
	}
}

func TestAddReportsProgress(t *testing.T) {
	t.Parallel()
	l := librarytest.Open(t, share.Config{})
	dir := sharetest.MakeFiles(t, filepath.Join(t.TempDir(), "d"), "a", "b/c", "e/")
	sharetest.WriteFile(t, dir, "large", string(sharetest.Bytes(20*content.GroupSize, "large")))
	var p report.Progress // the last report
	s := librarytest.Add(t, l, dir, share.AddOptions{Progress: func(now report.Progress) { p = now }})
	if p.Phase != report.PhaseHashing || p.Done != s.Size || p.Total != s.Size || p.Files != 3 {
		t.Errorf("the last report is %+v, want all of %+v", p, s)
	}
}

// A link to a parent directory does not prevent the scan.
func TestALinkInACircleIsNoProblem(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	p.Write(t, "t/a/f", nil)
	p.Write(t, "t/b/f", nil)
	for link, to := range map[string]string{"t/self": ".", "t/a/b": "../b", "t/b/a": "../a"} {
		sharetest.Symlink(t, to, filepath.Join(p.Folder, link))
	}
	s := p.Add(t, filepath.Join(p.Folder, "t"), share.AddOptions{})
	got := listedPaths(t, p.Dir(), s)
	if want := []string{"a/b/f", "a/f", "b/a/f", "b/f"}; s.ProblemCount != 0 || !slices.Equal(got, want) {
		t.Errorf("problems %v; shared are %q, want %q", s.Problems, got, want)
	}
}

// listedPaths returns the paths in the listing of s, which the data directory home keeps.
func listedPaths(t *testing.T, home string, s report.Share) (paths []string) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(catalog.ListingDir(home), s.ID.Hex()))
	if err != nil || content.Root(data) != s.ID {
		t.Fatalf("the listing of %s is %q, %v", s.Name, data, err)
	}
	for e, err := range names.ReadListing(strings.NewReader(string(data))) {
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, string(e.Path))
	}
	return paths
}
