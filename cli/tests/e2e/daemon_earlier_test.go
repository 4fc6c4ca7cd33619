package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func TestBackgroundDaemonNamesWhatItServesAgain(t *testing.T) {
	t.Parallel()
	ann := lab.NewPeer(t)
	lab.NoError(t, os.Mkdir(filepath.Join(ann.Dir, "diary"), 0o755))
	first := ann.Serve(t, "daemon")
	ann.AddFile(t, "payslip.pdf")
	ann.Must(t, "sync", "diary")
	first.End(t, syscall.SIGTERM)

	r := ann.Run(t, "daemon", "--background")
	defer ann.Must(t, "stop")
	screen := r.Stderr + fmt.Sprint(r.Events)
	if r.Code != 0 || !strings.Contains(screen, "added earlier: payslip.pdf") || !strings.Contains(screen, "diary; p2pshare sync --stop") {
		t.Errorf("exit %d, want 0 with the names of the share and the folder:\n%s", r.Code, screen)
	}
}
