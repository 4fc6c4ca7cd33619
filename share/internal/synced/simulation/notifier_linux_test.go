package simulation

import (
	"encoding/binary"
	"path/filepath"
	"sync"
	"testing"

	"github.com/fsnotify/fsnotify"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"golang.org/x/sys/unix"
)

// notifier reads the notifications of the system without waiting for them. All histories share one, because it is slow to close.
type notifier struct {
	fd int

	mu      sync.Mutex // guards the fields below
	watches map[int32]watchedDir
	buffer  [64 << 10]byte
}

type watchedDir struct {
	path   string
	events chan<- fsnotify.Event
}

func openNotifier(t *testing.T) *notifier {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	n := &notifier{fd: fd}
	watch.Simulated = n.watchDir
	return n
}

func (n *notifier) forgetAll() { n.watches = map[int32]watchedDir{} }

func (n *notifier) watchDir(dir string, events chan<- fsnotify.Event) {
	const changes = unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVE | unix.IN_MODIFY | unix.IN_ATTRIB | unix.IN_MOVE_SELF | unix.IN_DELETE_SELF
	n.mu.Lock()
	defer n.mu.Unlock()
	if id, err := unix.InotifyAddWatch(n.fd, dir, changes); err == nil { // the directory may have vanished
		n.watches[int32(id)] = watchedDir{dir, events}
	}
}

var operations = map[uint32]fsnotify.Op{
	unix.IN_CREATE | unix.IN_MOVED_TO:      fsnotify.Create,
	unix.IN_MODIFY:                         fsnotify.Write,
	unix.IN_ATTRIB:                         fsnotify.Chmod,
	unix.IN_MOVED_FROM | unix.IN_MOVE_SELF: fsnotify.Rename,
	unix.IN_DELETE | unix.IN_DELETE_SELF:   fsnotify.Remove,
}

// deliver passes on the changes since the last call.
func (n *notifier) deliver() {
	n.mu.Lock()
	defer n.mu.Unlock()
	length, _ := unix.Read(n.fd, n.buffer[:]) // fails if there is none
	for data := n.buffer[:max(length, 0)]; len(data) > 0; {
		var head unix.InotifyEvent
		start, _ := binary.Decode(data, binary.NativeEndian, &head) // the system returns whole events
		end := start + int(head.Len)
		dir := n.watches[head.Wd]
		event := fsnotify.Event{Name: filepath.Join(dir.path, unix.ByteSliceToString(data[start:end]))}
		for mask, op := range operations {
			if head.Mask&mask != 0 {
				event.Op |= op
			}
		}
		chans.TrySend(dir.events, event) // its device may be off
		data = data[end:]
	}
}
