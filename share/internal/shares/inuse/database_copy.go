package inuse

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// SQLite's locks. Sources: sqlite.org/fileformat.html, section 1.4, and sqlite.org/walformat.html, section 2.3.
const (
	// lockBytesAt is the offset of the bytes of a database that are only locked, and have no data.
	lockBytesAt  = 1 << 30
	lockBytesLen = 512

	// exclusiveLockAt is one of these bytes. A program locks it for writing before it changes the database itself.
	exclusiveLockAt = lockBytesAt + 2

	// readerLockAt is the offset in the -shm file of the last lock for readers. The log is not restarted while a reader has it.
	readerLockAt = 127
)

const (
	// A copy fails after copyTriesMin tries, and not before copyPatience has passed. So a small database gets many tries.
	copyTriesMin = 6
	copyPatience = 250 * time.Millisecond
	copyPause    = 2 * time.Millisecond

	// unlockedTries is the number of tries without a lock. An idle database needs no more.
	unlockedTries = 2

	copyBufferLen = 256 << 10
)

// errTryAgain means that the copy may have pages of different states.
var errTryAgain = errors.New("the database has changed")

// IsLiveDatabase reports whether a file is an SQLite database that a plain read may not get whole: it has a log with content, or a
// program holds it. It asks the system nothing unless the file consists of whole pages.
func IsLiveDatabase(root *os.Root, local string, file disk.Identity) bool {
	if file.Size == 0 || file.Size%pageSizeMin != 0 {
		return false
	}

	hasLog := false
	for _, suffix := range []string{walSuffix, undoSuffix} {
		start, _, err := readFileStart(root, local+suffix, 4)
		if slices.Contains(logMagics[suffix], start) {
			return true
		}
		if !isMissingLog(err) && IsDatabaseLog(root, local+suffix) {
			if err != nil {
				return true // it may have content
			}
			hasLog = true
		}
	}

	header, _, _ := readFileStart(root, local, len(databaseMagic)) // reading reports the error
	return (hasLog || header == databaseMagic) && isHeld(root, local)
}

// CopyDatabase writes the database at local to the empty file w, with exactly its committed rows, as one file that needs no log.
// The copy has the bytes that the database would have after its program has closed it. w must be open for reading and writing,
// and is useless after an error. The error matches ErrInUse if the database does not hold still for long enough.
//
// Each try reads the database, and then a log. If the header of that log has stayed the same, the log has every page that was
// written meanwhile, so that its pages make the copy consistent. Without a log, two reads in a row must give the same bytes.
//
// The only lock is that of a reader of a write-ahead log, which stops no transaction. A lock on the database itself would let
// the commits of a program fail, unless it has set a timeout.
func CopyDatabase(ctx context.Context, root *os.Root, local string, w *os.File) error {
	c := databaseCopy{root: root, local: local, to: w}
	start := time.Now()

	for try := 0; try < copyTriesMin || time.Since(start) < copyPatience; try++ {
		if try >= unlockedTries {
			time.Sleep(copyPause)
		}
		if err := c.tryCopy(ctx, try >= unlockedTries); !errors.Is(err, errTryAgain) {
			return err
		}
	}
	return ErrInUse
}

// databaseCopy is one call of CopyDatabase. A try writes only what differs from the try before, so later tries are short.
type databaseCopy struct {
	root  *os.Root
	local string
	to    *os.File
}

// tryCopy returns errTryAgain unless the copy is known to be consistent.
func (c databaseCopy) tryCopy(ctx context.Context, locks bool) error {
	if locks {
		if index, _, err := OpenFile(c.root, c.local+shmSuffix); err == nil { // a program in exclusive mode has none
			defer index.Close()
			defer disk.TryLockByteForReading(index, readerLockAt)()
		}
	}

	before, err := c.readState()
	if err != nil {
		return err
	}
	if before.isUnlogged {
		return errTryAgain
	}

	differed, err := c.copyFile(ctx)
	if err != nil {
		return err
	}
	errLogs := c.applyLogs(before)

	after, err := c.readState()
	switch {
	case err != nil:
		return err
	case after != before:
		return errTryAgain
	case differed && !before.hasLog(): // the times of a file are too coarse to show each change
		return errTryAgain
	}
	return errLogs
}

// databaseState is what must stay the same during a try.
type databaseState struct {
	file       disk.Identity // without size and times if there is a log
	wal, undo  string        // the headers of the logs, or "" if SQLite would ignore them
	isUnlogged bool          // a program may be changing the file, and keeps no log on the disk
}

func (s databaseState) hasLog() bool { return s.wal != "" || s.undo != "" }

func (c databaseCopy) readState() (state databaseState, err error) {
	file, info, err := OpenFile(c.root, c.local)
	if err != nil {
		return state, err
	}
	defer file.Close()

	state.file = disk.IdentityOf(info)
	if state.file.Size == 0 {
		return state, nil // SQLite ignores the logs of an empty database
	}

	wal, _, errWAL := readFileStart(c.root, c.local+walSuffix, walHeaderLen)
	undo, _, errUndo := readFileStart(c.root, c.local+undoSuffix, undoHeaderLen)
	for _, err := range []error{errWAL, errUndo} {
		if err != nil && !isMissingLog(err) {
			return state, err
		}
	}

	if isWALHeader([]byte(wal), true) {
		state.wal = wal
	}
	if isUndoHeader([]byte(undo)) {
		state.undo = undo
	}
	if state.hasLog() {
		state.file = disk.Identity{Dev: state.file.Dev, Ino: state.file.Ino}
	}
	state.isUnlogged = errWAL != nil && errUndo != nil && disk.IsByteLockedForWriting(file, exclusiveLockAt)
	return state, nil
}

// isMissingLog reports whether an error of OpenFile proves that there is no log. The name may also be too long, or a directory's.
func isMissingLog(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENAMETOOLONG) || errors.Is(err, report.ErrNotShareable)
}

// copyFile makes the copy equal to the database without its logs, and reports whether it had other bytes before.
func (c databaseCopy) copyFile(ctx context.Context) (differed bool, err error) {
	file, info, err := OpenFile(c.root, c.local)
	if err != nil {
		return false, err
	}
	defer file.Close()

	fresh := make([]byte, min(info.Size(), copyBufferLen))
	copied := make([]byte, len(fresh))
	for offset := int64(0); offset < info.Size(); offset += copyBufferLen {
		if err := ctx.Err(); err != nil {
			return false, err
		}

		length := min(info.Size()-offset, copyBufferLen)
		if err := readDatabaseAt(file, fresh[:length], offset); err != nil {
			return false, err
		}
		isWhole, err := readWhole(c.to, copied[:length], offset)
		if err != nil {
			return false, err
		}

		if !isWhole || !bytes.Equal(fresh[:length], copied[:length]) {
			differed = true
			if _, err := c.to.WriteAt(fresh[:length], offset); err != nil {
				return false, err
			}
		}
	}
	return differed, c.to.Truncate(info.Size())
}

// readDatabaseAt fills data. If the file has become shorter, the rest is zeros.
func readDatabaseAt(file *os.File, data []byte, offset int64) error {
	if runtime.GOOS == "windows" && offset == lockBytesAt { // Windows refuses to read locked bytes
		skipped := min(len(data), lockBytesLen)
		clear(data[:skipped])
		data = data[skipped:]
		offset += int64(skipped)
	}

	n, err := file.ReadAt(data, offset)
	clear(data[n:])
	if err == io.EOF {
		return nil
	}
	return err
}

// applyLogs changes the copy as SQLite would change the database when it opens and closes it.
func (c databaseCopy) applyLogs(state databaseState) error {
	var errUndo, errWAL error
	if state.undo != "" {
		errUndo = c.applyLog(c.local+undoSuffix, listOriginalPages)
	}
	if state.wal != "" {
		errWAL = c.applyLog(c.local+walSuffix, func(log *io.SectionReader) (loggedPages, error) { return listCommittedPages(log, true) })
	}
	return cmp.Or(errUndo, errWAL)
}

func (c databaseCopy) applyLog(local string, listPages func(*io.SectionReader) (loggedPages, error)) error {
	log, info, err := OpenFile(c.root, local)
	if err != nil {
		return err
	}
	defer log.Close()

	pages, err := listPages(io.NewSectionReader(log, 0, info.Size()))
	if errors.Is(err, errSuperJournal) {
		return newUnmergedError(local)
	}
	if err != nil || pages.count < 0 {
		return err
	}

	copied, err := c.to.Stat()
	if err != nil {
		return err
	}
	size := pages.count * pages.pageSize
	if size > copied.Size()+info.Size()+pageSizeMax { // SQLite also takes this for damage
		return newUnmergedError(local)
	}

	page := make([]byte, pages.pageSize)
	for _, number := range slices.Sorted(maps.Keys(pages.offsets)) {
		if _, err := log.ReadAt(page, pages.offsets[number]); err != nil {
			return err
		}
		if _, err := c.to.WriteAt(page, (number-1)*pages.pageSize); err != nil {
			return err
		}
	}
	return c.to.Truncate(size)
}
