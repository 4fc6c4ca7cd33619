package synced

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file has the half of store that keeps the record. A method that begins with "save" writes the record to the disk. After one
// that begins with "note", the change waits for the next write.

func (st *store) getRecord() (r state.Record) {
	st.withLock(func() { r = st.record })
	return r
}

// saveRecord stores the record. It logs an error, because most callers can continue: the loop tries again, and
// other devices have the members as well. The caller holds mu.
func (st *store) saveRecord() error {
	st.noteCounts()
	if st.stopped {
		return nil
	}
	data, err := json.Marshal(&st.record)
	if err == nil {
		path := filepath.Join(st.syncer.Dir, st.id+recordSuffix)
		err = disk.NoSpace(disk.Change(disk.StepWrite, "", path, func() error { return osfile.WriteFile(path, data) }))
	}
	if err != nil {
		st.syncer.Log.Warn("storing a synced folder failed", "dir", st.dir, "err", err)
	} else {
		st.storeCopyOfRecord(data)
	}
	return err
}

// noteCounts completes the record for the disk. The caller holds mu.
func (st *store) noteCounts() {
	r := &st.record
	r.V = state.RecordVersion
	if st.state != nil {
		r.Files = st.state.Files
		r.Size = st.state.Size
		r.AwayFiles = st.state.AwayFiles
		r.AwaySize = st.state.AwaySize
	}
}

// storeCopyOfRecord is called when the record is on the disk. So a crash can't damage both, and the copy need not be synced.
func (st *store) storeCopyOfRecord(data []byte) {
	writeUnsynced(filepath.Join(st.syncer.Dir, st.id+copySuffix), data)
}

// removeRecord deletes the record from the disk, and keeps it from being written again.
func (st *store) removeRecord() error {
	st.mu.Lock()
	defer st.mu.Unlock()
	err := os.Remove(filepath.Join(st.syncer.Dir, st.id+recordSuffix))
	st.stopped = err == nil
	return err
}

// handOverRecord keeps the record from being written again, because the folder at a new path continues it.
func (st *store) handOverRecord() {
	st.withLock(func() { st.stopped = true })
}

// savePatterns replaces the patterns of this device. After an error, the former ones stay.
func (st *store) savePatterns(texts []string, named excludes.NamedDirs) error {
	st.mu.Lock()
	defer st.mu.Unlock()

	former := st.record
	st.notePatterns(texts, named)
	err := st.saveRecord()
	if err != nil {
		st.notePatterns(former.Exclude, former.NamedDirs)
	}
	return err
}

// saveNamedDirs stores where the directories are that the patterns have named. That applies also after an error.
func (st *store) saveNamedDirs(named excludes.NamedDirs) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if !maps.Equal(named, st.record.NamedDirs) {
		st.notePatterns(st.record.Exclude, named)
		st.saveRecord()
	}
}

// notePatterns applies valid patterns. The caller holds mu.
func (st *store) notePatterns(texts []string, named excludes.NamedDirs) {
	st.record.Exclude = texts
	st.record.NamedDirs = named
	st.exclude, _ = excludes.ParsePatterns(st.record.ListPatterns())
}

// saveStignore stores the lines of the .stignore in the directory at, and what is known about the files that it includes.
func (st *store) saveStignore(at string, lines []string, includes state.Includes) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.record.Stignores = withEntry(st.record.Stignores, at, lines, len(lines) > 0)
	st.record.Includes = withEntry(st.record.Includes, at, includes, len(includes.Times) > 0)
	st.saveRecord()
}

// withEntry returns a new map, because copies of the record share the former one.
func withEntry[V any](former map[string]V, key string, value V, exists bool) map[string]V {
	all := map[string]V{}
	maps.Copy(all, former)
	delete(all, key)
	if exists {
		all[key] = value
	}
	return all
}

func (st *store) savePause(paused bool, until time.Time) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.record.Paused = paused
	st.record.PausedUntil = until
	return st.saveRecord()
}

// noteMembers records the signed changes of the set of devices. The caller holds mu.
func (st *store) noteMembers(changes []node.Envelope) { st.record.Members = changes }

// noteContacts records what is known about the devices. The caller holds mu.
func (st *store) noteContacts(devices map[peer.ID]*device) {
	all := index.Known{}
	for _, d := range devices {
		all.AddAll(d.confirmed.applied)
	}
	st.record.Confirmed = all

	st.record.Contacts = map[string]state.Contact{}
	for p, d := range devices {
		contact := d.Contact
		contact.Applied = state.NewStampDifference(all, d.confirmed.applied)
		contact.Kept = state.NewStampDifference(all, d.confirmed.kept)
		st.record.Contacts[p.String()] = contact
	}
}

// saveRejoining makes the device compare its files with those of the others, as in a join. The caller holds mu.
func (st *store) saveRejoining() error {
	st.record.Joining = true
	return st.saveRecord()
}

// saveFirstReading stores whether a device that has joined or begun the folder is still reading its files.
func (st *store) saveFirstReading(joining, reading bool) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.record.Joining = joining
	st.record.Invited = st.record.Invited && joining
	st.record.Reading = reading
	st.trackChanges()
	return st.saveRecord()
}

// saveEarlyIndex is called before the first part of an early index is merged. After an error, the stored record still says that the
// device joins, so it waits for the whole index after a restart. The caller holds mu.
func (st *store) saveEarlyIndex(known index.Known) {
	if stamps := known.Beyond(nil); len(stamps) > 0 {
		st.record.EarlyStamp = stamps[0]
		st.saveRecord()
	}
}

// saveIndexComplete is called when the journals have the rest of an early index.
func (st *store) saveIndexComplete() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.record.EarlyStamp = index.Stamp{}
	st.saveRecord()
}

// noteFirstChoice records the paths that the user has chosen when joining.
func (st *store) noteFirstChoice(only map[names.Path]bool) {
	st.withLock(func() { st.record.Only = only })
}

func (st *store) saveFirstChoiceApplied() error {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.record.Only = nil
	return st.saveRecord()
}

// saveSoleFiles stores the number of files that no other device keeps.
func (st *store) saveSoleFiles(count int64) (changed bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.record.OnlyHere == count {
		return false
	}
	st.record.OnlyHere = count
	st.saveRecord()
	return true
}

func (st *store) saveRestoredAt(at int64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.record.RestoredAt != at {
		st.record.RestoredAt = at
		st.saveRecord()
	}
}

func (st *store) noteOtherSyncProgram(name string) {
	st.withLock(func() { st.record.AlsoSyncedBy = name })
}

func (st *store) noteOldVersions(old catalog.OldVersions) {
	st.withLock(func() { st.record.OldVersions = cloneOld(old) })
}

// saveOldRemoved stores when the old versions have vanished. The zero time says that they have not.
func (st *store) saveOldRemoved(at time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.record.OldRemoved = at
	st.saveRecord()
}

// saveDoubleRenames adds to the list of entries with two new names, and drops those that have lost one. The caller holds mu.
func (st *store) saveDoubleRenames(found []report.DoubleRename) {
	all := slices.Clone(st.record.RenamedTwice)
	for _, r := range found {
		if !slices.Contains(all, r) {
			all = append(all, r)
		}
	}
	all = selectDoubleRenames(st.state, all)
	all = all[:min(len(all), pathsShown)]
	if !slices.Equal(all, st.record.RenamedTwice) {
		st.record.RenamedTwice = all
		st.saveRecord()
	}
}

// saveLossesSeen stores that the user knows of the vanished old versions, of the double renames, and of the versions that were given up
// until lostAt. The caller holds mu.
func (st *store) saveLossesSeen(lostAt int64) error {
	st.record.OldRemoved = time.Time{}
	st.record.RenamedTwice = nil
	st.record.LostSeen = max(st.record.LostSeen, lostAt)
	return st.saveRecord()
}

// saveSetAside adds a damaged file to those that the status lists.
func (st *store) saveSetAside(path string, why error) {
	st.syncer.Log.Warn("a file of a synced folder can't be used", "path", path, "err", why)
	others := slices.DeleteFunc(st.listSetAside(), func(p report.SetAsideFile) bool { return p.Path == path })
	st.withLock(func() {
		st.record.SetAside = append(others, report.SetAsideFile{Path: path, Why: why.Error()})
		st.saveRecord()
	})
}

// listSetAside returns the files that were set aside, and that the user has not deleted yet.
func (st *store) listSetAside() []report.SetAsideFile {
	return slices.DeleteFunc(slices.Clone(st.getRecord().SetAside), func(p report.SetAsideFile) bool { return disk.IsGone(p.Path) })
}

func (st *store) saveAddedSince(ctime int64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.record.AddedSince != ctime {
		st.record.AddedSince = ctime
		st.saveRecord()
	}
}

func (st *store) saveQuestionPending(asked bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.record.Asked != asked {
		st.record.Asked = asked
		st.saveRecord()
	}
}

// saveLossAccepted records that the user has accepted a loss in this folder.
func (st *store) saveLossAccepted() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.record.LossAccepted = true
	st.saveRecord()
}
