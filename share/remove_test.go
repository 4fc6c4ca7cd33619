package share

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestShareThatIsScannedDuringItsRemovalIsGone(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := sharetest.MakeFiles(t, t.TempDir(), "a")
	addTo(t, l, dir, AddOptions{Watch: true})
	rows, err := l.words.FindOwn(dir, "")
	if err != nil {
		t.Fatal(err)
	}

	sharetest.WriteFile(t, dir, "b", "new")
	if _, changed, err := l.Refresh(t.Context(), dir); err != nil || !changed {
		t.Fatalf("Refresh = %v, %v", changed, err)
	}

	if removed, err := l.adder.EndRows(rows); err != nil || len(removed) != 1 {
		t.Fatalf("EndRows = %v, %v", removed, err)
	}
	if r, isShared, err := l.catalog.ByPath(dir); err != nil || isShared {
		t.Errorf("after the removal, the catalog has %s, with error %v", r.Path, err)
	}
}
