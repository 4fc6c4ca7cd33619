package lan

import (
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// TestChangesAreTold: of a network namespace of the test's own.
func TestChangesAreTold(t *testing.T) {
	runtime.LockOSThread() // for good: its thread ends with it
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skip("no network namespace: ", err)
	}
	var c Changes
	defer c.Close()
	if !c.Any() {
		t.Error("nothing is new at the first look")
	}
	if c.Any() {
		t.Error("there are changes, and nothing has changed")
	}
	for _, args := range [][]string{{"link", "set", "lo", "up"}, {"addr", "add", "10.1.2.3/24", "dev", "lo"}, {"addr", "del", "10.1.2.3/24", "dev", "lo"}} {
		if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
			t.Skipf("ip %v: %v: %s", args, err, out)
		}
		if !c.Any() {
			t.Errorf("ip %v: no change is told", args)
		}
		if c.Any() {
			t.Errorf("ip %v: it is told twice", args)
		}
	}
	c.Close()
	if !c.Any() {
		t.Error("once it is closed there may always be changes")
	}
}
