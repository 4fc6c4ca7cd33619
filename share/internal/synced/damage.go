package synced

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// A folder has two copies of its record, and two journals. If one can't be used, it is set aside and listed, and the folder continues
// with the other. A folder without a usable record waits until the user joins it again, or stops it.

// asideSuffix is added to the name of a file that is set aside.
const asideSuffix = ".unusable"

var (
	errStoredByLater = report.WithKey(refusal("a newer version of p2pshare has stored this folder: update p2pshare; or stop syncing the folder, and join it again"), "sync.stored_by_later", nil)
	errRecordLost    = report.WithKey(refusal("its record in the data directory is damaged: join it again with a new code from another device, and the same --exclude; or stop syncing it"), "sync.record_damaged", nil)
)

// loadFolder adds the folder with this ID to the list.
func (s *Syncer) loadFolder(id string) error {
	path := filepath.Join(s.Dir, id+recordSuffix)
	f, err := s.readFolder(id, path)
	if err == nil {
		s.setAsideCopyIfDamaged(f, path)
	}
	if err != nil && !errors.Is(err, state.ErrTooNew) { // a later release may not have updated the copy
		f, _ = s.readFolder(id, filepath.Join(s.Dir, id+copySuffix))
		if f != nil {
			err = nil
			data, _ := os.ReadFile(path)          // it is kept as far as it can be read
			writeUnsynced(path+asideSuffix, data) // after a rename, a crash would leave no record
			f.store.saveSetAside(path+asideSuffix, state.ErrDamaged)
		}
	}
	if err == nil {
		s.addFolder(f)
	}
	return err
}

// setAsideCopyIfDamaged checks the copy of the record at path. A copy that is missing, or has only zeros, is no damage, because it is
// written without a sync. The next write of the record replaces it.
func (s *Syncer) setAsideCopyIfDamaged(f *folder, path string) {
	copyPath := filepath.Join(s.Dir, f.id+copySuffix)
	data, _ := os.ReadFile(copyPath) // after an error, it counts as missing
	record, _ := os.ReadFile(path)   // after an error, the copy is checked by itself
	if bytes.Equal(data, record) || len(bytes.Trim(data, "\x00")) == 0 {
		return
	}
	if _, err := s.readFolder(f.id, copyPath); err != nil && !errors.Is(err, state.ErrTooNew) {
		writeUnsynced(copyPath+asideSuffix, data)
		f.store.saveSetAside(copyPath+asideSuffix, state.ErrDamaged)
	}
}

func (s *Syncer) readFolder(id, path string) (*folder, error) {
	r, err := state.ReadRecord(path)
	if err != nil {
		return nil, err
	}
	return s.newFolder(id, r)
}

// writeUnsynced replaces a file that the folder can do without, and ignores errors.
func writeUnsynced(path string, data []byte) {
	os.Remove(path)
	file, err := osfile.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return
	}
	_, err = file.Write(data)
	if errors.Join(err, file.Close()) != nil {
		os.Remove(path) // a part of it would look like damage
	}
}

// setAsideJournal renames a journal that can't be used, before a new one replaces it.
func (st *store) setAsideJournal(j *state.Journal, root *os.Root) {
	if j.Fault == nil {
		return
	}
	disk.Rename(root, j.Name, j.Name+asideSuffix) // after an error, only the log names the file
	st.saveSetAside(filepath.Join(root.Name(), filepath.FromSlash(j.Name+asideSuffix)), j.Fault)
	j.Fault = nil
}

func (st *store) setAsideHistory(why error) {
	osfile.Rename(st.history.Path, st.history.Path+asideSuffix) // after an error, only the log names the file
	st.saveSetAside(st.history.Path+asideSuffix, why)
}

// unloadedFolder is a folder whose record can't be loaded.
type unloadedFolder struct {
	state.Record // the fields that could be read; Dir is path if the folder was not found
	id, path     string
	err          error
}

func (s *Syncer) newUnloadedFolder(id string, why error) unloadedFolder {
	u := unloadedFolder{id: id, path: filepath.Join(s.Dir, id+recordSuffix), err: why}
	u.Record = state.SalvageRecord(u.path)
	for _, dir := range s.Catalog.ListSynced() {
		if !filepath.IsAbs(u.Dir) && state.ReadFolderID(dir) == id {
			u.Dir = dir
		}
	}
	if !filepath.IsAbs(u.Dir) {
		u.Dir = u.path
	}
	return u
}

func (u unloadedFolder) explain() error {
	if errors.Is(u.err, state.ErrTooNew) {
		return errStoredByLater
	}
	return errRecordLost
}

func (u unloadedFolder) describe() report.Synced {
	return report.Synced{Dir: u.Dir, Name: cmp.Or(u.Name, "sync"), State: report.FollowWaiting, Err: u.explain(), Problem: u.explain().Error(),
		Files: u.Files, Size: u.Size, Exclude: u.Exclude, Devices: []report.SyncedDevice{}, Problems: []report.Problem{}}
}

// listUnloaded leaves out the records that were deleted since Open, and those of folders that were joined again.
func (s *Syncer) listUnloaded() []unloadedFolder {
	return slices.DeleteFunc(slices.Clone(s.unloaded), func(u unloadedFolder) bool {
		return disk.IsGone(u.path) || s.findFolder(func(f *folder) bool { return f.id == u.id }) != nil
	})
}

// findUnloaded returns the unloaded folder at dir, unless another folder is synced there.
func (s *Syncer) findUnloaded(dir string) (unloadedFolder, bool) {
	for _, u := range s.listUnloaded() {
		if u.Dir == dir {
			return u, s.findFolder(func(f *folder) bool { return f.dir == dir }) == nil
		}
	}
	return unloadedFolder{}, false
}

// recallUnloaded returns the path and the patterns for a join: the given ones, or else those that an unloaded folder had.
func (s *Syncer) recallUnloaded(id, dir string, exclude []string) (string, []string) {
	for _, u := range s.listUnloaded() {
		if u.id == id && dir == "" && u.Dir != u.path {
			dir = u.Dir
		}
		if u.id == id && len(exclude) == 0 {
			exclude = u.Exclude
		}
	}
	return dir, exclude
}

// Unloaded returns why Open could not load records, by their paths.
func (s *Syncer) Unloaded() map[string]error {
	reasons := map[string]error{}
	for _, u := range s.listUnloaded() {
		reasons[u.path] = u.err
	}
	return reasons
}
