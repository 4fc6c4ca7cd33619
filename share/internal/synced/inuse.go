package synced

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/inuse"
	"github.com/p2pshare/p2pshare/share/internal/watch"
	"github.com/p2pshare/p2pshare/share/names"
)

// checkReadyToSend returns an error that matches inuse.ErrInUse if a file may be incomplete now. It is safe for concurrent use.
func (f *folder) checkReadyToSend(root *os.Root, local string) error {
	file, info, err := inuse.OpenFile(root, local)
	if err != nil {
		return nil // reading reports the error
	}
	defer file.Close()
	return f.checkOpenFile(root, local, file, info)
}

// checkOpenFile is checkReadyToSend for a file that is open for reading, and may have been moved since. info must be current.
func (f *folder) checkOpenFile(root *os.Root, local string, file *os.File, info fs.FileInfo) error {
	if strings.HasPrefix(local, disk.OldDir+"/") {
		return nil
	}
	if disk.HasWriter(file) || disk.IsLockedForWriting(file) {
		// Office programs keep a document open, but write it only while they save it.
		if lock, _ := inuse.FindLockFile(root, local); lock == "" || time.Since(info.ModTime()).Abs() < watch.Quiet {
			return inuse.ErrInUse
		}
	}
	if err := inuse.CheckDatabaseLogs(root, local); err != nil {
		return err
	}
	return f.growing.CheckAtRest(local, inuse.LookAtFile(file, info), time.Now())
}

// prepareReplacement implements placing.Batch.Prepare. A program may have opened the file during its download.
func (u *update) prepareReplacement(local string) error {
	if u.Leaving[local] == nil && !u.mayHaveLogs(local) {
		return nil
	}
	if err := inuse.CheckReadyToReplace(u.Root, local); err != nil {
		return err
	}
	return inuse.RemoveDatabaseLogs(u.Root, local)
}

// mayHaveLogs reports whether there may be logs of a database at a path that has no file. It reads each directory once, which
// takes less time than asking for each of many new files.
func (u *update) mayHaveLogs(local string) bool {
	dir := path.Dir(local)
	if u.logs[dir] == nil {
		u.logs[dir] = map[string]bool{}
		for _, name := range disk.NamesIn(u.Root, dir) {
			if database, suffix := inuse.SplitLogName(name); suffix != "" {
				u.logs[dir][names.Caseless(database)] = true
			}
		}
	}
	return len(u.logs[dir]) > 0 && u.logs[dir][names.Caseless(path.Base(local))]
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

// visitDatabaseLog is inuse.IsDatabaseLog for a scan. If the log has changes, it reports that as a problem of the database, which itself
// may be unchanged.
func (s *scan) visitDatabaseLog(local string) bool {
	if !inuse.IsDatabaseLog(s.root, local) {
		return false
	}
	database, _ := inuse.SplitLogName(local)
	excluded, _ := s.rules.Excludes(database, false) // the visit of the database reports the error
	if _, err := s.root.Lstat(database); err != nil || excluded {
		return true
	}
	if err := inuse.CheckDatabaseLog(s.root, local); err != nil {
		s.reportProblem(database, err)
		s.rescan[local] = false // the system does not report that a program has ended
	}
	return true
}
