package inuse

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// SQLite keeps up to three logs beside a database. They are never synced, because they would damage a database that is not from
// the same moment. Their headers are readable even if the database is encrypted. Source: sqlite.org/fileformat.html.
const (
	walSuffix  = "-wal"     // changes that may not be in the database yet
	shmSuffix  = "-shm"     // an index of the former, which SQLite makes again
	undoSuffix = "-journal" // the data to undo a transaction

	databaseMagic = "SQLite format 3\x00"
	pageSizeMin   = 512
	pageSizeMax   = 65536
)

// logMagics has the bytes with which each kind of log begins, in both byte orders.
var logMagics = map[string][]string{
	walSuffix:  {"\x37\x7f\x06\x82", "\x37\x7f\x06\x83"},
	shmSuffix:  {"\x18\xe2\x2d\x00", "\x00\x2d\xe2\x18"},
	undoSuffix: {"\xd9\xd5\x05\xf9"},
}

// IsDatabaseLog reports whether a file is a log of SQLite. Its database may be missing.
func IsDatabaseLog(root *os.Root, local string) bool {
	database, suffix := SplitLogName(local)
	if suffix == "" {
		return false
	}
	start, _, err := readFileStart(root, local, 4)
	if slices.Contains(logMagics[suffix], start) {
		return true
	}
	if errors.Is(err, fs.ErrNotExist) {
		return false
	}
	header, size, err := readFileStart(root, database, len(databaseMagic))
	isBlank := strings.Trim(start, "\x00") == ""
	return err == nil && (size == 0 || header == databaseMagic || (isBlank && size%pageSizeMin == 0))
}

// ListLogNames returns the paths that the logs of a database would have.
func ListLogNames(database string) []string {
	return []string{database + walSuffix, database + shmSuffix, database + undoSuffix}
}

// SplitLogName returns the suffix "" if local is not named like a log.
func SplitLogName(local string) (database, suffix string) {
	if i := strings.LastIndexByte(local, '-'); i > 0 && logMagics[local[i:]] != nil {
		return local[:i], local[i:]
	}
	return local, ""
}

func readFileStart(root *os.Root, local string, length int) (start string, size int64, err error) {
	file, info, err := OpenFile(root, local)
	if err != nil {
		return "", 0, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, int64(length)))
	return string(data), info.Size(), err
}

// mayBeDatabase reports whether it is worth looking for the logs of a file, which takes longer than reading a small one. Between two
// writes a database consists of whole pages, also if it is encrypted.
func mayBeDatabase(file disk.Identity) bool { return file.Size%pageSizeMin == 0 || !IsAtRest(file) }

// CheckDatabaseLogs returns an error that matches ErrInUse if local is a database that is incomplete without its log.
func CheckDatabaseLogs(root *os.Root, local string) error {
	for _, log := range []string{local + walSuffix, local + undoSuffix} {
		if _, err := root.Lstat(log); err == nil && IsDatabaseLog(root, log) {
			if err := CheckDatabaseLog(root, log); err != nil {
				return err
			}
		}
	}
	return nil
}

// CheckDatabaseLog is CheckDatabaseLogs for one log. In some modes a log stays for ever, and is empty or begins with zeros.
func CheckDatabaseLog(root *os.Root, log string) error {
	database, suffix := SplitLogName(log)
	start, _, err := readFileStart(root, log, 1)
	switch {
	case suffix == shmSuffix || errors.Is(err, fs.ErrNotExist) || (err == nil && (start == "" || start == "\x00")):
		return nil
	case isHeld(root, database):
		return ErrInUse
	case suffix == walSuffix && isCheckpointed(root, database):
		return nil
	}
	if _, err := root.Lstat(database); err != nil {
		return newInUseError("entry.orphaned_log", "%s is left from another database, and would damage this one; move it away", path.Base(log))
	}
	return newUnmergedError(log)
}

func newUnmergedError(log string) error {
	return newInUseError("entry.database_log", "some of its changes are in %s; open the database with its program, and close it", path.Base(log))
}

// isCheckpointed reports whether a database has all that was committed to its write-ahead log. If in doubt, it returns false.
func isCheckpointed(root *os.Root, database string) bool {
	log, info, err := OpenFile(root, database+walSuffix)
	if err != nil {
		return false
	}
	defer log.Close()
	committed, err := listCommittedPages(io.NewSectionReader(log, 0, info.Size()), false) // a torn frame counts as a change
	if err != nil || len(committed.offsets) == 0 {
		return err == nil
	}
	file, _, err := OpenFile(root, database)
	if err != nil {
		return false
	}
	defer file.Close()
	logged := make([]byte, committed.pageSize)
	stored := make([]byte, committed.pageSize)
	for number, offset := range committed.offsets {
		_, errLogged := log.ReadAt(logged, offset)
		_, errStored := file.ReadAt(stored, (number-1)*committed.pageSize)
		if errLogged != nil || errStored != nil || !bytes.Equal(logged, stored) {
			return false
		}
	}
	return true
}

// RemoveDatabaseLogs removes the logs of a database that has passed CheckDatabaseLogs. Otherwise SQLite would write the pages of a
// checkpointed log into the next version of the database. A file with other data than a log's stays.
func RemoveDatabaseLogs(root *os.Root, local string) error {
	for _, suffix := range []string{walSuffix, shmSuffix} {
		start, size, err := readFileStart(root, local+suffix, 4)
		if slices.Contains(logMagics[suffix], start) || (err == nil && size == 0 && IsDatabaseLog(root, local+suffix)) {
			if err := disk.Remove(root, local+suffix); err != nil {
				return err
			}
		}
	}
	return nil
}
