package integration

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Allocations measure the work, because a busy machine does not change them.
func TestInnerShareCostsWhatItOverlaps(t *testing.T) {
	measure := func(otherFiles int) float64 {
		dir := t.TempDir()
		for i := range otherFiles {
			sharetest.MakeFiles(t, dir, fmt.Sprint("unsorted/", i))
		}
		sharetest.MakeFiles(t, dir, "album1/a.jpg", "album1/a.raw", "album2/b.jpg", "album2/b.raw")
		l := librarytest.Open(t, share.Config{})
		librarytest.Add(t, l, dir, share.AddOptions{})

		album := 0
		return testing.AllocsPerRun(1, func() { // it runs twice
			album++
			librarytest.Add(t, l, filepath.Join(dir, fmt.Sprint("album", album)), share.AddOptions{Exclude: []string{"*.raw"}})
		})
	}

	if small, large := measure(10), measure(3000); large > 2*small {
		t.Errorf("%.0f allocations beside 3,000 files, want at most twice the %.0f beside 10", large, small)
	}
}
