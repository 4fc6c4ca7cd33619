// Package inuse finds out whether a file of a synced, followed or watched folder must wait, because a program is using it. It looks for writers, for
// the lock files of office programs, for the logs of SQLite (database.go), and for files that are still growing (growing.go).
// reader.go hashes the files that pass these checks, and fsync.go waits for those that a program has just written.
// database_copy.go copies a database that is in use, with the decoders in database_logs.go.
//
// A path that is called local is relative to the folder, and has '/' between its names.
package inuse

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// ErrInUse is the problem of a file that is neither sent nor replaced for now. The errors of newInUseError match it.
var ErrInUse = report.WithKey(errors.New("a program is using it; close it there"), "entry.in_use", nil)

// inUseError is ErrInUse with a more exact cause and remedy.
type inUseError string

func (e inUseError) Error() string { return string(e) }

func (e inUseError) Is(target error) bool { return target == ErrInUse }

func newInUseError(key, format string, args ...any) error {
	return report.WithKey(inUseError(fmt.Sprintf(format, args...)), key, nil)
}

// lockFileFor is how long a lock file counts although no program is seen to use its document. Some programs close the document
// after reading it, and others run on another computer. An older lock file is left from a crash.
const lockFileFor = 24 * time.Hour

// CheckReadyToReplace returns an error that matches ErrInUse if a program would overwrite or damage a new version of a file, or
// would lose changes. The file need not exist.
func CheckReadyToReplace(root *os.Root, local string) error {
	if isHeld(root, local) {
		return ErrInUse
	}
	if err := CheckDatabaseLogs(root, local); err != nil {
		return err
	}
	if _, err := root.Lstat(local); err != nil {
		return nil
	}
	if lock, written := FindLockFile(root, local); lock != "" && time.Since(written).Abs() < lockFileFor {
		return newInUseError("entry.lock_file", "it has the lock file %s; close the document, or delete that file if no program has it open", lock)
	}
	return nil
}

// isHeld reports whether a program is known to have a file open for writing, or to have locked it.
func isHeld(root *os.Root, local string) bool {
	file, _, err := OpenFile(root, local)
	if err != nil {
		return false
	}
	defer file.Close()
	return disk.HasWriter(file) || disk.IsLocked(file)
}

// FindLockFile returns the name and the time of the lock file that an office program has made for a document, or "". Word replaces
// up to two leading characters of a long name by "~$", so its lock file may belong to another document.
func FindLockFile(root *os.Root, local string) (lock string, written time.Time) {
	dir, name := path.Split(local)
	for _, lock := range append([]string{".~lock." + name + "#"}, listWordLockNames(name)...) {
		info, err := root.Lstat(dir + lock)
		if err == nil && (isHeld(root, local) || !isLockOfHeldDocument(root, path.Dir(local), lock)) {
			return lock, info.ModTime()
		}
	}
	return "", time.Time{}
}

func listWordLockNames(name string) []string {
	runes := []rune(name)
	return []string{"~$" + name, "~$" + string(runes[1:]), "~$" + string(runes[min(2, len(runes)):])}
}

func isLockOfHeldDocument(root *os.Root, dir, lock string) bool {
	entries, _ := disk.ReadNames(root, dir) // after an error, the lock file counts for each document that it may belong to
	return slices.ContainsFunc(entries, func(name string) bool {
		return name != lock && slices.Contains(listWordLockNames(name), lock) && isHeld(root, path.Join(dir, name))
	})
}

// OpenFile opens a file of the folder for reading, with disk.OpenShared.
func OpenFile(root *os.Root, local string) (*os.File, fs.FileInfo, error) {
	return disk.OpenShared(func(flag int) (*os.File, error) { return disk.OpenFileIn(root, local, flag) })
}
