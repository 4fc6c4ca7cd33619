package share

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/activity"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/saving"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// ErrTooLarge is returned if more bytes arrive than are allowed.
var ErrTooLarge = saving.ErrTooLarge

// Receive reads a file from a stream and saves it in the directory dir. The name may come from an untrusted
// source: it is checked, changed if this system does not allow it, and numbered if it is already used. No
// file is replaced, and the file appears only when it is complete. Receive returns the path and size of the
// file.
//
// Errors: ErrBadName, ErrTooLarge for more than max bytes, ErrNoSpace, ErrNotMounted, ErrRefused for a data
// directory of p2pshare or if too many numbered names are used, and the errors of the stream.
func (l *Library) Receive(dir, name string, in io.Reader, max int64) (saved string, size int64, err error) {
	n, err := l.checkTargetNameAndDir(dir, name)
	if err != nil {
		return "", 0, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return "", 0, err
	}
	defer root.Close()
	saved, size, err = saving.Receive(root, l.downloader.System, saving.IncomingFile{Path: names.Path(n), Size: -1, Max: max}, true, in)
	if saved != "" {
		saved = filepath.Join(dir, saved)
	}
	return saved, size, err
}

// ReceiveFromBrowser is like Receive, and adds the result to the activity list, with the IP address of the browser.
//
// It is for p2pshare itself, and may change.
func (l *Library) ReceiveFromBrowser(address, dir, name string, in io.Reader, max int64) (saved string, size int64, err error) {
	saved, size, err = l.Receive(dir, name, in, max)
	if !errors.Is(err, names.ErrBadName) { // such a name may have any length
		l.activity.Add(activity.DescribeBrowserFile(address, cmp.Or(saved, filepath.Join(dir, name)), size, err))
	}
	return saved, size, err
}

// Incoming is a file that ReceiveInto saves.
type Incoming struct {
	Path     Path  // path in the root directory; its parent directories exist
	Size     int64 // expected size in bytes; negative: unknown
	Max      int64 // maximum size in bytes
	Unsynced bool  // the caller syncs the file and its directory; before that, a crash may truncate the file
}

// IncomingTemp is the beginning of the names of the temporary files that Receive and ReceiveInto create in
// the target directory. These files remain there if the peer is killed.
const IncomingTemp = saving.ReceivedTemp

// ReceiveInto is like Receive, but saves the file below the open directory root, which the caller has
// checked. The returned path is relative to this directory.
func ReceiveInto(root *os.Root, f Incoming, in io.Reader) (saved string, size int64, err error) {
	return saving.Receive(root, disk.SystemOf(runtime.GOOS), saving.IncomingFile(f), false, in)
}

// receiveSpare is how many bytes must remain free on the disk for MayReceive to accept a file.
const receiveSpare = 32 << 20

// MayReceive returns nil if Receive would accept a file of this name and size now, and otherwise the error
// that Receive would return.
//
// It is for p2pshare itself, and may change.
func (l *Library) MayReceive(dir, name string, size int64) error {
	if _, err := l.checkTargetNameAndDir(dir, name); err != nil {
		return err
	}
	if free := disk.FreeSpace(dir); free >= 0 && size > free-receiveSpare {
		err := fmt.Errorf("%d bytes are to come, and %d are free, but %d MiB must stay free: %w", size, free, receiveSpare>>20, report.ErrNoSpace)
		return report.WithKey(err, "error.space", report.Values{"needed_bytes": size, "free_bytes": free})
	}
	return nil
}

// checkTargetNameAndDir returns the parsed name if a file with this name may be saved in dir.
func (l *Library) checkTargetNameAndDir(dir, name string) (names.Name, error) {
	n, err := names.ParseName(name)
	if err := cmp.Or(l.life.Err(), err); err != nil {
		return "", err
	}
	if disk.HasPartialName(string(n)) || strings.HasPrefix(string(n), ".") {
		return "", fmt.Errorf("%s: names that begin with a dot are not accepted: %w", names.Escape(name), names.ErrBadName)
	}
	if err := l.mounts.Check(dir); err != nil {
		return "", err
	}
	if inside, err := disk.InsideHome(dir, l.home.SameFile); err != nil || inside {
		return "", errors.Join(err, fmt.Errorf("%s: files can't be saved in a p2pshare data directory: %w", names.Escape(dir), report.ErrRefused))
	}
	return n, nil
}
