package synced

import (
	"path"

	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/names"
)

// prepareReplacement implements placing.Batch.Prepare. A program may have opened the file during its download.
func (u *update) prepareReplacement(local string) error {
	if u.Leaving[local] == nil && !u.mayHaveLogs(local) {
		return nil
	}
	if u.findUnscannedChmod(local) != 0 {
		return problems.ErrUnscanned
	}
	if err := inuse.CheckReadyToReplace(u.Root, local); err != nil {
		return err
	}
	return inuse.RemoveDatabaseLogs(u.Root, local)
}

// listedDir is what an update has found in a directory that gets new files.
type listedDir struct {
	empty     bool
	databases map[string]bool // by names.Caseless: the names that may have logs
}

// listParent reads each directory once, which takes less time than asking for each of many new files.
func (u *update) listParent(local string) listedDir {
	dir := path.Dir(local)
	if _, known := u.listed[dir]; !known {
		entries, err := u.disk.dirNames.ReadNames(u.Root, dir)
		u.listed[dir] = listedDir{err == nil && len(entries) == 0, map[string]bool{}}
		for _, name := range entries {
			if database, suffix := inuse.SplitLogName(name); suffix != "" {
				u.listed[dir].databases[names.Caseless(database)] = true
			}
		}
	}
	return u.listed[dir]
}

// mayHaveLogs reports whether there may be logs of a database at a path that has no file.
func (u *update) mayHaveLogs(local string) bool {
	databases := u.listParent(local).databases
	return len(databases) > 0 && databases[names.Caseless(path.Base(local))]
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
		s.schedule.scanPath(local, false) // the system does not report that a program has ended
	}
	return true
}
