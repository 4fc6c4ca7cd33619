package sharetest

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

// DiskClock is the clock that gives files their times. It is real even if the test runs in virtual time.
type DiskClock struct {
	t     *testing.T
	probe string
}

// NewDiskClock returns the clock of the temporary directory.
func NewDiskClock(t *testing.T) DiskClock { return DiskClock{t, filepath.Join(t.TempDir(), "clock")} }

// Await returns when the clock has advanced by more than d. Virtual time stands still meanwhile.
func (c DiskClock) Await(d time.Duration) {
	begun, err := c.readTime()
	for now := begun; err == nil && now.Sub(begun) <= d; now, err = c.readTime() {
		runtime.Gosched()
	}
	if err != nil {
		c.t.Error(err)
	}
}

func (c DiskClock) readTime() (time.Time, error) {
	if err := os.WriteFile(c.probe, []byte{0}, 0o600); err != nil {
		return time.Time{}, err
	}
	info, err := os.Stat(c.probe)
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}
