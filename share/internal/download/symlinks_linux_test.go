package download_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestFreeSpaceCountsALinkedFileOnce(t *testing.T) {
	ann, bob := startLinking(t)
	small := sharetest.MountSmall(t, "4")
	ann.publishLinked("a=" + strings.Repeat("x", 2<<20) + " b>a c>a d>a")
	bob.mustGet(ann, "app", share.GetOptions{Target: filepath.Join(small, "fits")})

	ann.publishLinked("a=" + strings.Repeat("y", 5<<20) + " b>a")
	got, err := bob.get(ann, "app", share.GetOptions{Target: filepath.Join(small, "too large")})
	if !errors.Is(err, share.ErrNoSpace) || got.BytesFetched > 1<<10 {
		t.Errorf("Get = %v after %d bytes, want ErrNoSpace at once", err, got.BytesFetched)
	}
}
