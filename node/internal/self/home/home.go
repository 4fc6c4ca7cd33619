// Package home manages a peer's data directory: the lock that keeps other processes out, the format version,
// and the identity key. It does not know what else the packages store there: cli/manual/developing.md lists all files.
//
// Start with Open in home.go. The key is in identity.go.
package home

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"github.com/gofrs/flock"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/node/kit/owner"
)

// Format is the version of the data directory that this program reads and writes. It increases when an older
// program would misread the data of a newer one. Format 2 has no records in the forms of earlier releases; see share/migrate.go.
// Its store of replicas may also have patches.
const Format = 2

const (
	formatFile = "format" // the version as a decimal number and a line feed
	lockFile   = "lock"   // locked while a Home is open; contains the process ID
)

// Is reports whether dir is the data directory of a peer.
func Is(dir string) bool {
	for _, name := range []string{formatFile, IdentityFile} {
		if _, err := os.Lstat(filepath.Join(dir, name)); err != nil {
			return false
		}
	}
	return true
}

// ErrLocked is matched by *HomeLockedError.
var ErrLocked = errors.New("home is in use")

// HomeLockedError is returned when another process has the data directory open. Send the request to that
// process, wait for it to end, or use another directory.
type HomeLockedError struct {
	Dir string
	PID int // ID of the other process; 0 if unknown
}

func (e *HomeLockedError) Error() string {
	who := "another process"
	if e.PID != 0 {
		who = fmt.Sprintf("process %d", e.PID)
	}
	return fmt.Sprintf("home %s is in use by %s: stop it first, or choose another home", osfile.Quote(e.Dir), who)
}

// Is makes errors.Is(err, ErrLocked) true.
func (e *HomeLockedError) Is(target error) bool { return target == ErrLocked }

// Home is an open data directory. It stays locked for all other processes, and for this one, until Close or
// the end of the process. Its methods are safe for concurrent use.
type Home struct {
	dir  string
	lock *flock.Flock
	loan *owner.Loan // nil unless root has opened the data directory of another user
}

// Open opens and locks dir. If it does not exist or is empty, Open creates the data directory with mode 0700
// and its format file. It does not wait for the lock.
//
// If the directory is open elsewhere, the error is a *HomeLockedError, which matches ErrLocked. Other errors
// tell the user what to do: the directory was written by a newer p2pshare, it is not a directory, it contains
// other files, or it is not writable. In these cases Open has changed nothing.
func Open(dir string) (*Home, error) {
	if dir == "" {
		return nil, errors.New("open home: no folder given")
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("open home: %w", err)
	}
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return nil, fmt.Errorf("home %s is not a folder: choose another home", osfile.Quote(dir))
	}
	if err := owner.MakeDirs(dir); err != nil {
		return nil, explainUnusableHome(dir, err)
	}
	if _, err := readAndCheckFormat(dir); err != nil { // check the format of the directory first, so that no lock file is created in a wrong directory
		return nil, err
	}
	h := &Home{dir: dir, lock: flock.New(filepath.Join(dir, lockFile))}
	locked, err := h.lock.TryLock()
	if err != nil {
		return nil, explainUnusableHome(dir, err)
	}
	if !locked {
		return nil, &HomeLockedError{Dir: dir, PID: readPID(h.lock.Path())}
	}
	h.loan = owner.Borrow(dir, formatFile)
	if err := h.writePIDAndFormat(); err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

// writePIDAndFormat writes the process ID, and the format file if there is none yet. The caller holds the lock
// of the directory.
func (h *Home) writePIDAndFormat() error {
	if err := writePID(h.lock.Path(), strconv.Itoa(os.Getpid())); err != nil {
		return explainUnusableHome(h.dir, err)
	}
	owner.ReturnNewFile(h.lock.Path(), lockFile)
	format, err := readAndCheckFormat(h.dir) // read it again, because another process may have created the data directory meanwhile
	if err != nil || format != 0 {
		return err
	}
	if err := osfile.WriteFile(filepath.Join(h.dir, formatFile), fmt.Appendf(nil, "%d\n", Format)); err != nil {
		return explainUnusableHome(h.dir, err)
	}
	return nil
}

// RaiseFormat keeps programs with an earlier format out of the directory from now on. It overwrites the number in place, which
// needs no free space, and which a crash can't leave half done.
func (h *Home) RaiseFormat() error {
	format, err := readAndCheckFormat(h.dir)
	if err != nil || format == Format {
		return err
	}

	f, err := osfile.OpenFile(filepath.Join(h.dir, formatFile), os.O_WRONLY, 0)
	if err != nil {
		return explainUnusableHome(h.dir, err)
	}
	_, err = fmt.Fprintf(f, "%d\n", Format)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return explainUnusableHome(h.dir, err)
	}
	return nil
}

// Dir returns the absolute path of the data directory.
func (h *Home) Dir() string {
	if h == nil {
		return ""
	}
	return h.dir
}

// Close unlocks the directory. If root has used the data directory of another user, Close first gives root's files to
// that user. It may be called twice.
//
// The lock file remains, because a process that has just opened it would otherwise lock a deleted file.
func (h *Home) Close() error {
	if h == nil || !h.lock.Locked() {
		return nil
	}
	writePID(h.lock.Path(), "") // the process ID is only informative, so errors do not matter
	h.loan.End()
	return h.lock.Close()
}

// ErrUnusable is returned if the disk of a data directory can't be written to, or has no file locks.
var ErrUnusable = errors.New("the data directory can't be used")

func explainUnusableHome(dir string, err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("home %s is not writable: change its owner or mode, or choose another home: %w", osfile.Quote(dir), err)
	}
	return fmt.Errorf("%w: %s: %w", ErrUnusable, dir, err)
}

// formatBytesMax is far more than a format file has.
const formatBytesMax = 1 << 10

// readFormatFile also works on Windows while another process renames the file into place, which os.ReadFile does not.
func readFormatFile(path string) ([]byte, error) {
	f, err := osfile.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	return io.ReadAll(io.LimitReader(f, formatBytesMax))
}

// readAndCheckFormat returns the format of the data directory, or 0 if it has no format file yet. It refuses a
// newer format, and a directory that is used for something else.
func readAndCheckFormat(dir string) (int, error) {
	path := filepath.Join(dir, formatFile)
	data, err := readFormatFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		refusal := checkUsableAsHome(dir)
		if refusal == nil {
			return 0, nil
		}
		data, err = readFormatFile(path) // the files may be those of another process, which has just made the data directory
		if err != nil {
			return 0, refusal
		}
	}
	if err != nil {
		return 0, explainUnusableHome(dir, err)
	}
	format, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil || format < 1 {
		return 0, fmt.Errorf("%s does not hold a version number: restore it from a backup, or choose another home", path)
	}
	if format > Format {
		return 0, fmt.Errorf("home %s has format %d, this p2pshare knows up to %d: upgrade p2pshare", osfile.Quote(dir), format, Format)
	}
	return format, nil
}

// checkUsableAsHome refuses a directory that is used for something else, for example the user's documents. It allows
// files that the user or the system may create before the first start, such as the mount point of the disk for
// replicas, and the remains of an interrupted first start.
func checkUsableAsHome(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return explainUnusableHome(dir, err)
	}
	for _, e := range entries {
		switch e.Name() {
		case lockFile, lockFile + pidSuffix, IdentityFile, IdentityFile + ".lock", "config.toml", "trust.txt", "api.token", "lost+found":
			continue
		case "store", "cache":
			if !e.Type().IsRegular() { // a directory, a mount point, or a link to another disk
				continue
			}
		}
		if strings.HasPrefix(e.Name(), ".") {
			continue
		}
		if i, err := e.Info(); err == nil && i.Mode().IsRegular() && i.Size() == 0 {
			continue // an empty file, such as the new log file of this process
		}
		return fmt.Errorf("%s is not a p2pshare home and holds other files, such as %q: choose an empty folder", osfile.Quote(dir), e.Name())
	}
	return nil
}

const (
	pidWidth = 10
	// pidSuffix is the suffix of a second file for the process ID. It is used if the lock file can't be read
	// or written, because SMB shares lock the whole file.
	pidSuffix = ".pid"
)

func writePID(path, pid string) error {
	if writePIDTo(path, pid, os.O_WRONLY) == nil {
		return nil
	}
	return writePIDTo(path+pidSuffix, pid, os.O_WRONLY|os.O_CREATE)
}

// writePIDTo writes a space, pid padded to pidWidth, and a line feed. On Windows it leaves out the space,
// because the first byte is locked there, even for this process.
func writePIDTo(path, pid string, flags int) error {
	f, err := osfile.OpenFile(path, flags, 0o600)
	if err != nil {
		return err
	}
	line := fmt.Appendf(nil, " %-*s\n", pidWidth, pid)
	from := 0
	if runtime.GOOS == "windows" {
		from = 1
	}
	_, err = f.WriteAt(line[from:], int64(from))
	return errors.Join(err, f.Close())
}

// readPID returns the process ID that writePID has stored, or 0. If the process was killed, readPID returns
// its ID until the next process has written its own.
func readPID(path string) int {
	field, err := readPIDField(path)
	if err != nil && err != io.EOF { // the lock file can't be read; io.EOF only means that it is empty
		field, err = readPIDField(path + pidSuffix)
	}
	if err != nil {
		return 0
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(field)))
	if err != nil || pid < 0 {
		return 0
	}
	return pid
}

func readPIDField(path string) ([]byte, error) {
	f, err := osfile.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	field := make([]byte, pidWidth)
	_, err = f.ReadAt(field, 1)
	return field, err
}
