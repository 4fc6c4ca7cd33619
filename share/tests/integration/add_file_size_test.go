package integration

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

// /proc reports 0 bytes for files that have some, and /sys a page for those that have fewer.
func TestAFileWhoseSizeIsReportedWrongIsLeftOut(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{})
	for path, want := range map[string]string{"/proc/version": "has more", "/sys/kernel/mm/transparent_hugepage/enabled": "has fewer"} {
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			t.Logf("no %s here", path)
			continue
		}
		if _, err := p.Lib.Add(t.Context(), path, share.AddOptions{}); !errors.Is(err, report.ErrNotShareable) || !strings.Contains(err.Error(), want) {
			t.Errorf("Add(%s) = %v, want ErrNotShareable that says it %s", path, err, want)
		}
	}
}
