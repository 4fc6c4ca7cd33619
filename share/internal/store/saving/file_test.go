package saving

import (
	"os"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A file that was changed a moment ago may be changed again without a new modification time, because file
// systems have a coarse clock.
func TestGetDoesNotTrustTimesOfFreshTarget(t *testing.T) {
	dir := t.TempDir()
	data := []byte("there already")
	target := sharetest.WriteFile(t, dir, "x", string(data))
	later := time.Now().Add(time.Hour)
	if err := os.Chtimes(target, later, later); err != nil {
		t.Fatal(err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	s := &File{Root: root, Name: "x", ID: content.Root(data), Size: -1, Meter: report.NewMeter(nil, report.PhaseLocal)}
	if same, err := s.adoptOrCheckTarget(t.Context()); !same || err != nil {
		t.Fatalf("adoptOrCheckTarget = %t, %v, want the same bytes", same, err)
	}
	info, err := disk.Stat(target)
	if err != nil {
		t.Fatal(err)
	}
	if s.identity == disk.IdentityOf(info) {
		t.Errorf("identity %+v would pass for the file's after another change", s.identity)
	}
}
