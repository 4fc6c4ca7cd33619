package synced

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/watch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// neverSynced are the patterns of files that only make sense on one device: locks and temporary files of programs, and what
// file managers and other sync programs write.
var neverSynced = slices.Concat(disk.TemporaryNames, []string{
	".p2pshare-*", disk.PartialPrefix + "*" + disk.PartialSuffix, "**/.git/**/*.lock", "**/*.git/refs/**/*.lock",
	".DS_Store", "Icon\r", "Thumbs.db", "[Dd]esktop.ini", ".Trash-*", ".Trashes", ".trashed-*", ".Spotlight-V100", ".fseventsd", ".TemporaryItems",
	"/$RECYCLE.BIN", "/System Volume Information", "/lost+found", "@eaDir", "#recycle",
	".stfolder", ".stversions", ".syncthing.*.tmp", ".dropbox", ".dropbox.cache",
})

// errInUse is the problem of a file that is neither sent nor replaced for now. The errors of newInUseError match it.
var errInUse = report.WithKey(errors.New("a program is using it; close it there"), "entry.in_use", nil)

// inUseError is errInUse with a more exact cause and remedy.
type inUseError string

func (e inUseError) Error() string        { return string(e) }
func (e inUseError) Is(target error) bool { return target == errInUse }

func newInUseError(key, format string, args ...any) error {
	return report.WithKey(inUseError(fmt.Sprintf(format, args...)), key, nil)
}

// checkReadyToSend returns an error that matches errInUse if a file may be incomplete now. Call it before and after the file is
// read. It is safe for concurrent use.
func (f *folder) checkReadyToSend(root *os.Root, local string) error {
	if strings.HasPrefix(local, disk.OldDir+"/") {
		return nil
	}
	file, info, err := openFile(root, local)
	if err != nil {
		return nil // reading reports the error
	}
	defer file.Close()
	if disk.HasWriter(file) || disk.IsLockedForWriting(file) {
		// Office programs keep a document open, but write it only while they save it.
		if lock, _ := findLockFile(root, local); lock == "" || time.Since(info.ModTime()).Abs() < watch.Quiet {
			return errInUse
		}
	}
	if err := checkDatabaseLogs(root, local); err != nil {
		return err
	}
	return f.growing.checkAtRest(local, lookAtFile(file, info), time.Now())
}

// lockFileFor is how long a lock file counts although no program is seen to use its document. Some programs close the document
// after reading it, and others run on another computer. An older lock file is left from a crash.
const lockFileFor = 24 * time.Hour

// checkReadyToReplace returns an error that matches errInUse if a program would overwrite or damage a new version of a file, or
// would lose changes. The file need not exist.
func checkReadyToReplace(root *os.Root, local string) error {
	if isHeld(root, local) {
		return errInUse
	}
	if err := checkDatabaseLogs(root, local); err != nil {
		return err
	}
	if _, err := root.Lstat(local); err != nil {
		return nil
	}
	if lock, written := findLockFile(root, local); lock != "" && time.Since(written).Abs() < lockFileFor {
		return newInUseError("entry.lock_file", "it has the lock file %s; close the document, or delete that file if no program has it open", lock)
	}
	return nil
}

// prepareReplacement implements placing.Batch.Prepare. A program may have opened the file during its download.
func (u *update) prepareReplacement(local string) error {
	if u.Leaving[local] == nil && !u.mayHaveLogs(local) {
		return nil
	}
	if err := checkReadyToReplace(u.Root, local); err != nil {
		return err
	}
	return removeDatabaseLogs(u.Root, local)
}

// mayHaveLogs reports whether there may be logs of a database at a path that has no file. It reads each directory once, which
// takes less time than asking for each of many new files.
func (u *update) mayHaveLogs(local string) bool {
	dir := path.Dir(local)
	if u.logs[dir] == nil {
		u.logs[dir] = map[string]bool{}
		for _, name := range disk.NamesIn(u.Root, dir) {
			if database, suffix := splitLogName(name); suffix != "" {
				u.logs[dir][names.Caseless(database)] = true
			}
		}
	}
	return len(u.logs[dir]) > 0 && u.logs[dir][names.Caseless(path.Base(local))]
}

// isHeld reports whether a program is known to have a file open for writing, or to have locked it.
func isHeld(root *os.Root, local string) bool {
	file, _, err := openFile(root, local)
	if err != nil {
		return false
	}
	defer file.Close()
	return disk.HasWriter(file) || disk.IsLocked(file)
}

// findLockFile returns the name and the time of the lock file that an office program has made for a document, or "". Word replaces
// up to two leading characters of a long name by "~$", so its lock file may belong to another document.
func findLockFile(root *os.Root, local string) (lock string, written time.Time) {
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
		return name != lock && slices.Contains(listWordLockNames(name), lock) && isHeld(root, joinPath(dir, name))
	})
}

// The system does not report a change through a memory map, or through a hard link in another directory. Only a scan of the whole
// folder finds it. The pause between these scans is quietScanFactor times as long as a scan, but at least quietScanMin.
const (
	quietScanFactor = 1000
	quietScanMin    = 10 * time.Second
)

func chooseQuietScanPause(took time.Duration) time.Duration {
	return min(max(quietScanMin, quietScanFactor*took), watch.Interval)
}

func openFile(root *os.Root, local string) (*os.File, fs.FileInfo, error) {
	return disk.OpenShared(func(flag int) (*os.File, error) { return root.OpenFile(local, flag, 0) })
}
