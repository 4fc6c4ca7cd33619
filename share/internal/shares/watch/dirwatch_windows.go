package watch

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"sync"
	"syscall"
	"time"

	"github.com/fsnotify/fsnotify"
	"golang.org/x/sys/windows"
)

// dirWatch is an open directory whose changes the system collects. One goroutine calls awaitChanges until it fails, and then end.
//
// Source: Microsoft's documentation of ReadDirectoryChangesW.
type dirWatch struct {
	dir     string
	subtree bool // it includes all directories below dir
	remote  bool // it is on a file server
	began   time.Time
	number  [3]uint32 // see readDirNumber

	stopping chan struct{} // closed by stop
	ended    chan struct{} // closed by end
	err      error         // why it has ended, unless the directory was moved; valid when ended is closed

	mu     sync.Mutex     // held while a request is made or cancelled
	handle windows.Handle // guarded by mu against end; 0 afterwards

	checked time.Time // when awaitChanges has last called isInPlace
	pending bool      // a request was made, and its result was not taken

	// The system writes to these fields while a request is pending.
	request windows.Overlapped
	buffer  []byte
}

const (
	// changesBytes is the size of the buffer for changes, and the largest that file servers accept.
	changesBytes = 64 << 10
	// inPlaceEvery is how often a watch checks that its directory still has its path, because the system does not report a move.
	inPlaceEvery = 2 * time.Second

	watchedChanges = windows.FILE_NOTIFY_CHANGE_FILE_NAME | windows.FILE_NOTIFY_CHANGE_DIR_NAME | windows.FILE_NOTIFY_CHANGE_ATTRIBUTES |
		windows.FILE_NOTIFY_CHANGE_SIZE | windows.FILE_NOTIFY_CHANGE_LAST_WRITE | windows.FILE_NOTIFY_CHANGE_SECURITY
)

var (
	errMoved     = errors.New("a watched folder was moved or removed")
	errRemovable = errors.New("a removable disk can't be ejected while it is watched")
)

// openDirWatch makes the system collect the changes in dir from now on.
func openDirWatch(dir string, subtree bool) (*dirWatch, error) {
	drive := readDriveType(dir)
	if drive == windows.DRIVE_REMOVABLE {
		return nil, errRemovable
	}
	w := &dirWatch{dir: dir, subtree: subtree, remote: drive == windows.DRIVE_REMOTE, began: time.Now(),
		stopping: make(chan struct{}), ended: make(chan struct{}), buffer: make([]byte, changesBytes)}
	var err error
	w.handle, err = openDir(dir, windows.FILE_LIST_DIRECTORY)
	if err != nil {
		return nil, &fs.PathError{Op: "watch", Path: dir, Err: err}
	}
	w.number = readDirNumber(w.handle)
	w.request.HEvent, err = windows.CreateEvent(nil, 1, 0, nil)
	if err == nil {
		err = w.requestChanges()
	}
	if err != nil {
		windows.CloseHandle(w.request.HEvent)
		windows.CloseHandle(w.handle)
		return nil, &fs.PathError{Op: "watch", Path: dir, Err: err}
	}
	return w, nil
}

// openDir opens a directory so that others may still rename and remove it.
func openDir(dir string, access uint32) (windows.Handle, error) {
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return 0, err
	}
	return windows.CreateFile(name, access, windows.FILE_SHARE_READ|windows.FILE_SHARE_WRITE|windows.FILE_SHARE_DELETE, nil,
		windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS|windows.FILE_FLAG_OVERLAPPED, 0)
}

func readDriveType(dir string) uint32 {
	name, err := windows.UTF16FromString(dir)
	volume := make([]uint16, len(name)+windows.MAX_PATH)
	if err != nil || windows.GetVolumePathName(&name[0], &volume[0], uint32(len(volume))) != nil {
		return windows.DRIVE_UNKNOWN
	}
	return windows.GetDriveType(&volume[0])
}

// readDirNumber returns numbers that tell open directories apart, or zeros.
func readDirNumber(dir windows.Handle) [3]uint32 {
	var info windows.ByHandleFileInformation
	windows.GetFileInformationByHandle(dir, &info)
	return [3]uint32{info.VolumeSerialNumber, info.FileIndexHigh, info.FileIndexLow}
}

// isInPlace reports whether the path of the watch still leads to its directory. It does not ask a file server, which may
// be slow, and whose directories are scanned anyway.
func (w *dirWatch) isInPlace() bool {
	if w.remote {
		return true
	}
	now, err := openDir(w.dir, 0)
	if err != nil {
		return false
	}
	defer windows.CloseHandle(now)
	return readDirNumber(now) == w.number
}

// requestChanges asks for the next changes. Between two requests, the system keeps them in a buffer of its own.
func (w *dirWatch) requestChanges() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	select {
	case <-w.stopping:
		return fsnotify.ErrClosed
	default:
	}
	err := windows.ReadDirectoryChanges(w.handle, &w.buffer[0], changesBytes, w.subtree, watchedChanges, nil, &w.request, 0)
	w.pending = err == nil
	return err
}

// awaitChanges returns the next changes, with paths relative to the directory. fsnotify.ErrEventOverflow means that some
// were lost, and that the watch goes on.
func (w *dirWatch) awaitChanges() (changes []fsnotify.Event, err error) {
	for {
		result, err := windows.WaitForSingleObject(w.request.HEvent, uint32(inPlaceEvery.Milliseconds()))
		if err != nil {
			return nil, err
		}
		if time.Since(w.checked) > inPlaceEvery/2 {
			w.checked = time.Now()
			if !w.isInPlace() {
				return nil, errMoved
			}
		}
		if result == windows.WAIT_OBJECT_0 {
			break
		}
	}
	var length uint32
	w.pending = false
	if err = windows.GetOverlappedResult(w.handle, &w.request, &length, false); err != nil && !errors.Is(err, windows.ERROR_NOTIFY_ENUM_DIR) {
		return nil, err
	}
	if err == nil {
		changes = decodeChanges(w.buffer[:length])
	}
	if err = w.requestChanges(); err == nil && len(changes) == 0 { // the system reports an overflow in either way
		err = fsnotify.ErrEventOverflow
	}
	return changes, err
}

var actions = map[uint32]fsnotify.Op{
	windows.FILE_ACTION_ADDED:            fsnotify.Create,
	windows.FILE_ACTION_REMOVED:          fsnotify.Remove | fsnotify.Rename, // also reported for a move to another directory
	windows.FILE_ACTION_MODIFIED:         fsnotify.Write,
	windows.FILE_ACTION_RENAMED_OLD_NAME: fsnotify.Rename,
	windows.FILE_ACTION_RENAMED_NEW_NAME: fsnotify.Create,
}

// decodeChanges decodes a list of FILE_NOTIFY_INFORMATION. It returns nil if the list is empty or damaged.
func decodeChanges(b []byte) (changes []fsnotify.Event) {
	const head = 12
	for len(b) >= head {
		next := binary.LittleEndian.Uint32(b)
		action := binary.LittleEndian.Uint32(b[4:])
		size := binary.LittleEndian.Uint32(b[8:])
		if size > uint32(len(b)-head) || next > uint32(len(b)) {
			break
		}
		name := make([]uint16, size/2)
		for i := range name {
			name[i] = binary.LittleEndian.Uint16(b[head+2*i:])
		}
		changes = append(changes, fsnotify.Event{Name: syscall.UTF16ToString(name), Op: actions[action]})
		if next == 0 {
			return changes
		}
		b = b[next:]
	}
	return nil
}

// stop makes awaitChanges fail, and waits until the directory is closed.
func (w *dirWatch) stop() {
	w.mu.Lock()
	select {
	case <-w.stopping:
	default:
		close(w.stopping)
	}
	if w.handle != 0 {
		windows.CancelIoEx(w.handle, &w.request) // ignore the error: no request may be pending
	}
	w.mu.Unlock()
	<-w.ended
}

// end closes the directory, and records the reason.
func (w *dirWatch) end(reason error) {
	w.mu.Lock()
	if w.pending {
		windows.CancelIoEx(w.handle, &w.request)
		windows.WaitForSingleObject(w.request.HEvent, windows.INFINITE) // until then, the system may write to the buffer
	}
	windows.CloseHandle(w.request.HEvent)
	windows.CloseHandle(w.handle)
	w.handle = 0
	w.mu.Unlock()
	if reason != errMoved && w.isInPlace() {
		w.err = &fs.PathError{Op: "watch", Path: w.dir, Err: reason}
	}
	close(w.ended)
}
