package synced

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"iter"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
)

// A journal stores the state of a folder. There is one in the data directory and one in the folder itself. If they differ, the
// one in the folder is right, because it is as old as the files beside it. So a device whose folder or data directory was restored
// from a backup is only a device that was offline. The other journal is used if the folder has none, for example because its
// disk is missing. Then all files have vanished, and the user is asked.
//
// A journal has one journalLine per line: a head, and then the changes, which are only appended. Changes count if a commit
// follows them, so a crash never leaves a part of another device's news. A journal with many outdated lines is rewritten with
// another ID. Each commit has a checksum. A journal that is damaged, or that only a later release can read, is set aside.
type journal struct {
	name    string      // path in its root
	mark    journalMark // as this process has last seen the file
	current bool        // the file has the state as it was last saved, so that changes can be appended
	lines   int
	stamps  index.News // the stamps that the file has
	failed  time.Time  // when the file could not be written
	fault   error      // why the file can't be used; nil after it was set aside
}

// journalMark identifies a state of a journal. It is zero if there is none for this folder.
type journalMark struct {
	id   string
	size int64
}

type journalLine struct {
	V       int    `json:"v,omitempty"`       // in the head: journalVersion; the first release writes none
	Journal string `json:"journal,omitempty"` // in the head: a random ID
	Folder  string `json:"folder,omitempty"`  // in the head

	Path    names.Path    `json:"path,omitempty"`
	Version index.Version `json:"version,omitzero"`
	Here    localFile     `json:"here,omitzero"`

	Known  []index.Stamp `json:"known,omitempty"`
	Forgot []index.Stamp `json:"forgot,omitempty"`
	Commit int64         `json:"commit,omitempty"` // counts the changes of the state, from 1
	// CRC is the CRC-32 of the lines since the previous commit, followed by Commit in decimal. The first release writes none.
	CRC *uint32 `json:"crc,omitempty"`
}

var (
	journalInFolder = path.Join(disk.OldDir, ".sync")
	// gitIgnoreFile keeps git away from the journal and the old versions, if the folder is in a repository.
	gitIgnoreFile = path.Join(disk.OldDir, ".gitignore")
)

const (
	// journalVersion rises only with a change that earlier releases must not ignore.
	journalVersion = 1
	// outdatedMax is the number of outdated lines that a journal may have in addition to one for each path.
	outdatedMax = 2000
	// journalRest is how long a journal is left alone after an error, if the other one works.
	journalRest = time.Minute
)

// readHead returns the first line of the file, and the size of the file. The line is zero if it is damaged.
func (j *journal) readHead(root *os.Root) (head journalLine, size int64, err error) {
	f, info, err := openFile(root, j.name)
	if err != nil {
		return head, 0, err
	}
	defer f.Close()
	json.NewDecoder(io.LimitReader(f, 1<<10)).Decode(&head) // after an error, head has the fields that could be read
	return head, info.Size(), nil
}

// readMark returns the present state of the file.
func (j *journal) readMark(root *os.Root, folder string) journalMark {
	head, size, err := j.readHead(root)
	if err != nil || head.Folder != folder && head.Folder != "" {
		return journalMark{}
	}
	return journalMark{cmp.Or(head.Journal, "damaged"), size}
}

// checkFile returns the offset after the last commit. It returns 0 if the file is missing, belongs to another folder, or can't be
// used. In the last case it sets j.fault.
func (j *journal) checkFile(root *os.Root, folder string) (committed int64) {
	head, _, err := j.readHead(root)
	switch j.fault = nil; {
	case err != nil:
	case head.V > journalVersion:
		j.fault = errTooNew
	default:
		if f, _, err := openFile(root, j.name); err == nil {
			defer f.Close()
			committed = verifyCommits(f)
		}
		if committed == 0 || head.Folder == "" {
			j.fault = errDamaged
		}
		if head.Folder != folder {
			return 0
		}
	}
	return committed
}

// verifyCommits returns the offset after the last commit, or 0 if a checksum is wrong. It decodes only the commits.
func verifyCommits(r io.Reader) (committed int64) {
	var offset int64
	var sum uint32
	for in := wire.NewLineReader(r); ; {
		text, err := in.ReadSlice('\n')
		if err == io.EOF {
			return committed
		} else if err != nil {
			return 0
		}
		if offset += int64(len(text)); !bytes.HasPrefix(text, []byte(`{"commit":`)) {
			sum = crc32.Update(sum, crc32.IEEETable, text)
			continue
		}
		var l journalLine
		if json.Unmarshal(text, &l) != nil || l.CRC != nil && *l.CRC != *newCommitLine(l.Commit, sum).CRC {
			return 0
		}
		committed, sum = offset, 0
	}
}

// newCommitLine returns the line that commits the lines with this checksum.
func newCommitLine(commit int64, sum uint32) journalLine {
	return journalLine{Commit: commit, CRC: new(crc32.Update(sum, crc32.IEEETable, strconv.AppendInt(nil, commit, 10)))}
}

// loadState returns the state after the last commit, or nil if the journal is missing or can't be used; see checkFile.
func (j *journal) loadState(root *os.Root, folder string) *state {
	j.mark, j.current, j.lines = j.readMark(root, folder), false, 0
	committed := j.checkFile(root, folder)
	if committed == 0 {
		return nil
	}
	f, _, err := openFile(root, j.name)
	if err != nil {
		return nil
	}
	defer f.Close()
	s, in := newState(), wire.NewLineReader(f)
	for offset := int64(0); ; j.lines++ {
		text, err := wire.ReadLine(in)
		if offset >= committed && (errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)) {
			j.current, j.stamps = err == io.EOF && offset == committed, s.copyStamps()
			s.unsaved = map[names.Path]bool{}
			return s
		}
		offset += int64(len(text)) + 1
		l, valid := decodeJournalLine(text)
		if !valid || offset > committed && l.CRC != nil {
			j.fault = errDamaged
			return nil
		}
		if offset <= committed {
			s.applyLine(l)
		}
	}
}

func decodeJournalLine(text []byte) (l journalLine, valid bool) {
	err := json.Unmarshal(text, &l)
	if err == nil && l.Version != (index.Version{}) {
		l.Version.Unknown, err = findUnknownFields(text)
	}
	return l, err == nil && (l.Path == "" || isValidJournalLine(l))
}

// readLastCommit returns the number of the commit with which the file ends, or 0.
func (j *journal) readLastCommit(root *os.Root) int64 {
	f, info, err := openFile(root, j.name)
	if err != nil {
		return 0
	}
	defer f.Close()
	tail := make([]byte, min(info.Size(), 64))
	f.ReadAt(tail, info.Size()-int64(len(tail))) // after an error, there is no commit in it
	var last journalLine
	json.Unmarshal(tail[max(0, bytes.LastIndexByte(tail, '{')):], &last)
	return last.Commit
}

// isValidJournalLine checks a line, because anybody may have written the journal on a removable disk.
func isValidJournalLine(l journalLine) bool {
	_, badName := names.ParseName(l.Here.Name)
	return isValidPath(l.Path) && (l.Version == index.Version{} || isValidEntry(l.Path, l.Version)) &&
		(l.Here.Name == "" || badName == nil && !disk.HasPartialName(l.Here.Name))
}

func (s *state) applyLine(l journalLine) {
	s.Known.Add(l.Known...)
	s.Forgot.Add(l.Forgot...)
	if l.Path != "" {
		s.Put(l.Path, l.Version)
		s.setLocalFile(l.Path, l.Here)
	}
	s.commit = cmp.Or(l.Commit, s.commit)
}

func (s *state) copyStamps() index.News {
	return index.News{Known: maps.Clone(s.Known), Forgot: maps.Clone(s.Forgot)}
}

// listAllPaths yields each path that has a record.
func (s *state) listAllPaths(yield func(names.Path) bool) {
	for p := range s.All() {
		if !yield(p) {
			return
		}
	}
	for p := range s.here {
		if s.Get(p) == (index.Version{}) && !yield(p) {
			return
		}
	}
}

// storeState brings the journal up to date, and waits until it is on the disk.
func (j *journal) storeState(root *os.Root, folder string, s *state) error {
	if !j.current || j.lines > 2*s.Len()+outdatedMax && time.Since(j.failed) > journalRest {
		err := j.rewriteFile(root, folder, s)
		if err == nil {
			return nil
		}
		if j.failed = time.Now(); !j.current {
			return err
		}
	}
	if len(s.unsaved) == 0 && j.stamps.Known.Covers(s.Known) {
		return nil
	}
	f, err := root.OpenFile(j.name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err = f.Seek(j.mark.size, io.SeekStart); err == nil {
		err = j.appendCommit(f, s, maps.Keys(s.unsaved))
	}
	if err != nil && f.Truncate(j.mark.size) != nil {
		j.current = false
	}
	return err
}

// rewriteFile writes the whole state to a new file, which then replaces the journal.
func (j *journal) rewriteFile(root *os.Root, folder string, s *state) error {
	next, temp := journal{name: j.name, mark: journalMark{id: rand.Text()}, current: true}, j.name+".new"
	if err := root.MkdirAll(path.Dir(j.name), 0o700); err != nil {
		return err
	}
	disk.SetHidden(root, disk.OldDir, true)
	if info, err := root.Lstat(gitIgnoreFile); j.name == journalInFolder && (err != nil || info.Size() == 0) {
		root.WriteFile(gitIgnoreFile, []byte("*\n"), 0o600) // the journal works without it
	}
	f, err := root.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer root.Remove(temp) // after an error
	err = next.appendCommit(f, s, s.listAllPaths, journalLine{V: journalVersion, Journal: next.mark.id, Folder: folder})
	if err = errors.Join(err, f.Close()); err == nil {
		err = osfile.RenameIn(root, temp, j.name)
	}
	if err != nil {
		return err
	}
	*j = next
	return disk.SyncRoot(root, path.Dir(j.name))
}

// appendCommit writes the head if there is one, the records of these paths, the new stamps and a commit.
func (j *journal) appendCommit(f *os.File, s *state, paths iter.Seq[names.Path], head ...journalLine) (err error) {
	out, sum, lines := bufio.NewWriterSize(f, 64<<10), crc32.NewIEEE(), 0
	summed := io.MultiWriter(out, sum)
	write := func(l journalLine) {
		lines++
		err = cmp.Or(err, writeLine(summed, l, l.Version.Unknown))
	}
	for _, l := range head {
		write(l)
	}
	for p := range paths {
		if write(journalLine{Path: p, Version: s.Get(p), Here: s.here[p]}); err != nil {
			return err
		}
	}
	for stamps := range slices.Chunk(s.Known.Beyond(j.stamps.Known), stampsPerLine) {
		write(journalLine{Known: stamps})
	}
	for stamps := range slices.Chunk(s.Forgot.Beyond(j.stamps.Forgot), stampsPerLine) {
		write(journalLine{Forgot: stamps})
	}
	write(newCommitLine(max(s.commit, 1), sum.Sum32()))
	if err := cmp.Or(err, out.Flush(), disk.SyncOpen(f)); err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err == nil {
		j.mark.size, j.lines, j.stamps = size, j.lines+lines, s.copyStamps()
	}
	return err
}

// saveState writes the changes to both journals. It returns an error only if both fail. If the journal in the folder falls behind,
// it is removed, because it would look like a restored backup. The other one stays: even if it is outdated, it tells a folder whose
// disk is missing from that of a new device.
func (f *folder) saveState(root *os.Root) error {
	journals, roots := [...]*journal{&f.inFolder, &f.inHome}, [...]*os.Root{root, f.home}
	f.setAsideJournal(&f.inFolder, root)
	f.setAsideJournal(&f.inHome, f.home)
	if len(f.state.unsaved) > 0 {
		f.state.commit++
	}
	var stored [2]bool
	var failure error
	for i, j := range journals {
		if j.current || time.Since(j.failed) > journalRest || !journals[1-i].current {
			err := j.storeState(roots[i], f.id, f.state)
			stored[i], failure = err == nil, cmp.Or(failure, err)
		}
	}
	if !stored[0] && !stored[1] {
		return disk.NoSpace(failure)
	}
	if !stored[0] {
		root.Remove(f.inFolder.name) // ignore the error: the mark makes this process ignore the file
	}
	for i, j := range journals {
		if !stored[i] {
			j.mark, j.current = j.readMark(roots[i], f.id), false
		}
	}
	f.state.unsaved = map[names.Path]bool{}
	return nil
}

// loadStateIfNeeded loads the state at the start. It loads the state again if the journal in the folder is not the one that this
// process last wrote. root is nil if the folder can't be opened.
func (f *folder) loadStateIfNeeded(root *os.Root) error {
	if f.inHome.current && f.inHome.readMark(f.home, f.id) != f.inHome.mark {
		f.inHome.current = false
	}
	var loaded *state
	if root != nil && f.inFolder.readMark(root, f.id) != f.inFolder.mark {
		loaded, f.rescan["."] = f.inFolder.loadState(root, f.id), false
		if loaded == nil && f.inFolder.fault == nil {
			f.inFolder.failed, f.journalGone = time.Now(), true // the user may be deleting the folder, which a new file would prevent
		} else if loaded != nil {
			f.inHome.checkFile(f.home, f.id)
			last := f.inHome.readLastCommit(f.home)
			f.restored, f.inHome.current = loaded.commit < last, false
			loaded.commit = max(loaded.commit, last)
		}
	}
	if loaded == nil && f.state != nil {
		return nil
	}
	if loaded == nil && root != nil && f.inFolder.mark.id == "" {
		f.inFolder.checkFile(root, f.id) // the damage may be in the ID of the folder
	}
	if loaded == nil {
		loaded = f.inHome.loadState(f.home, f.id)
	}
	if loaded == nil && errors.Is(f.inHome.fault, errTooNew) {
		return errStoredByLater
	}
	return f.replaceState(loaded)
}
