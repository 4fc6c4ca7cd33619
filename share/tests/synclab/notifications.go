package synclab

import (
	"testing"

	"github.com/fsnotify/fsnotify"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
)

// SilenceNotifications lets watched and synced folders run in virtual time, which stops while a goroutine waits for the system.
// Until the test ends, only their regular scans find changes.
func SilenceNotifications(t testing.TB) {
	watch.Simulated = func(string, chan<- fsnotify.Event) {}
	t.Cleanup(func() { watch.Simulated = nil })
}
