package follow

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A survey compares the files of a followed directory with their records, and changes neither. It runs only when somebody asks for
// the state, so an idle peer leaves the disk alone.

const (
	// The result of a survey is reused for reusePerStep for each filesPerStep files. So that of a small directory never is.
	filesPerStep = 10_000
	reusePerStep = 3 * time.Second
	// pathsShown is the length of the lists of paths in report.Followed.
	pathsShown = 20
)

// surveys is what the surveys of one directory have found. Follower.mu guards all fields except readings.
type surveys struct {
	result   report.FollowedHere
	resultOf time.Time // when the survey with this result began
	reusable time.Time // until when the result needs no new survey

	running chan struct{} // closed when the survey that Survey has started ends; nil: there is none
	started time.Time

	readings sync.Map // local path → catalog.FileRecord: what was found in a file that differs from its record
}

// forgetAge makes the next call of Survey look at the disk.
func (s *surveys) forgetAge() { s.reusable = time.Time{} }

// Survey looks at the disk, so that List reports what is missing, edited or damaged now. It gives up on a disk that does not respond.
func (fo *Follower) Survey(ctx context.Context) {
	fo.mu.Lock()
	awaited := map[chan struct{}]time.Time{}
	for _, j := range fo.jobs {
		if time.Now().After(j.surveys.reusable) || j.record.Files < filesPerStep {
			fo.startSurvey(context.WithoutCancel(ctx), j) // the next caller gets the result of a slow one
			awaited[j.surveys.running] = j.surveys.started.Add(disk.OwnerPatience)
		}
	}
	fo.mu.Unlock()
	for ended, deadline := range awaited {
		select {
		case <-ended:
		case <-time.After(time.Until(deadline)):
		case <-ctx.Done():
		}
	}
}

// startSurvey does nothing if a survey runs already. The caller holds mu.
func (fo *Follower) startSurvey(ctx context.Context, j *job) {
	if j.surveys.running != nil {
		return
	}
	ended := make(chan struct{})
	j.surveys.running = ended
	j.surveys.started = time.Now()
	go func() { // it ends at the latest when the catalog is closed
		defer close(ended)
		fo.surveyDir(ctx, j)
		fo.mu.Lock()
		defer fo.mu.Unlock()
		j.surveys.running = nil
	}()
}

// surveyDir makes one survey, and stores its result in j.
func (fo *Follower) surveyDir(ctx context.Context, j *job) report.FollowedHere {
	began := time.Now()
	f := fo.readRecord(j)
	s := &survey{catalog: fo.Catalog, key: f.Key, readings: &j.surveys.readings}
	err := s.run(ctx, f.Dir, func() bool { return fo.hasUnfinishedUpdate(j) })
	if err != nil {
		fo.Log.Debug("looking at a followed directory failed", "dir", f.Dir, "err", err)
		return report.FollowedHere{}
	}
	fo.countKept(j, f.Dir)
	fo.mu.Lock()
	defer fo.mu.Unlock()
	if began.Before(j.surveys.resultOf) {
		return s.found
	}
	if !reflect.DeepEqual(j.surveys.result, s.found) {
		fo.changed.Ring()
	}
	j.surveys.result = s.found
	j.surveys.resultOf = began
	j.surveys.reusable = time.Now().Add(time.Duration(f.Files/filesPerStep) * reusePerStep)
	return s.found
}

// keptCount is the last result of placing.KeptFiles.List for one directory.
type keptCount struct {
	counting sync.Mutex // so that an older result can't replace a newer one
	files    placing.KeptFiles
	count    int64    // guarded by Follower.mu
	first    []string // guarded by Follower.mu
}

func (fo *Follower) countKept(j *job, dir string) {
	j.kept.counting.Lock()
	defer j.kept.counting.Unlock()
	count, first := j.kept.files.List(dir, pathsShown)
	fo.mu.Lock()
	defer fo.mu.Unlock()
	j.kept.count = count
	j.kept.first = first
}

func (fo *Follower) hasUnfinishedUpdate(j *job) bool {
	fo.mu.Lock()
	defer fo.mu.Unlock()
	return j.record.Unfinished || j.status.State == report.FollowUpdating
}

// survey is one look at all files of a directory.
type survey struct {
	catalog  *catalog.Catalog
	key      catalog.Key
	readings *sync.Map // see surveys.readings

	root   *os.Root // nil: the directory is gone
	parent disk.OpenDir
	beside map[string][]catalog.FollowedFile // the publisher's versions beside edited files, by the paths of these
	found  report.FollowedHere
}

func (s *survey) run(ctx context.Context, dir string, isUnfinished func() bool) (err error) {
	s.root, err = os.OpenRoot(dir)
	if err == nil {
		defer s.root.Close()
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	defer s.parent.Close()
	unusual, err := s.listUnusual(ctx)
	if err != nil {
		return err
	}
	unfinished := isUnfinished()
	for _, local := range unusual {
		w, isRecorded, err := s.catalog.FollowedFile(s.key, local) // again, because an update may have changed it meanwhile
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		w.Path = local
		if isRecorded || s.beside[local] != nil {
			s.countUnusual(ctx, w, unfinished)
		}
	}
	if s.found.Missing+s.found.Awaited == 0 {
		s.found.SizeHere = 0
	}
	return nil
}

// listUnusual counts the copies and the files that are as they were saved. It returns the sorted paths of the others.
func (s *survey) listUnusual(ctx context.Context) (unusual []string, _ error) {
	s.beside = map[string][]catalog.FollowedFile{}
	for w, err := range s.catalog.FollowedFiles(s.key) {
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		if w.IsLink() {
			s.countLink(w)
		}
		if w.Dir {
			continue
		}
		info, err := s.stat(w.Path)
		switch {
		case w.Beside != "":
			s.beside[w.Beside], unusual = append(s.beside[w.Beside], w), append(unusual, w.Beside)
			if err == nil {
				countFile(&s.found.Copies, &s.found.CopyPaths, w.Path)
			}
		case err == nil && s.isAsSaved(info, &w):
			s.found.SizeHere += info.Size()
		default:
			unusual = append(unusual, w.Path)
		}
	}
	slices.Sort(unusual)
	return slices.Compact(unusual), nil
}

func (s *survey) isAsSaved(info fs.FileInfo, w *catalog.FollowedFile) bool {
	_, wasRead := s.readings.Load(w.Path)
	isSuspect := !w.Damaged.IsZero() || w.Orphaned || wasRead
	return hasSizeAndTime(info, w) && w.Next.IsZero() && !isSuspect
}

func hasSizeAndTime(info fs.FileInfo, w *catalog.FollowedFile) bool {
	now := disk.IdentityOf(info)
	return info.Mode().IsRegular() && now.Size == w.Identity.Size && now.Mtime == w.Identity.Mtime
}

// countUnusual counts a file that may differ from its record. unfinished is true if an update has not saved all its files.
func (s *survey) countUnusual(ctx context.Context, w catalog.FollowedFile, unfinished bool) {
	info, err := s.stat(w.Path)
	isGone := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	isPlanned := unfinished && !w.Next.IsZero()
	if err == nil {
		s.found.SizeHere += info.Size()
	}
	switch {
	case isGone && (w.Asked != "" || w.Orphaned): // the publisher does not have it either
	case isGone && isPlanned:
		s.found.Awaited++
	case isGone:
		countFile(&s.found.Missing, &s.found.MissingPaths, w.Path)
	case err != nil: // it is behind a link or in a closed directory, which the update of this file reports
	case !w.Damaged.IsZero() && hasSizeAndTime(info, &w):
		countFile(&s.found.Damaged, &s.found.DamagedPaths, w.Path)
	case w.Orphaned || !s.hasPublishersContent(ctx, info, w):
		countFile(&s.found.Edited, &s.found.EditedPaths, w.Path)
	case isPlanned && w.Next != w.ID:
		s.found.Awaited++
	}
}

// hasPublishersContent reports whether a file has the content that was saved there, or that of a version beside it.
func (s *survey) hasPublishersContent(ctx context.Context, info fs.FileInfo, w catalog.FollowedFile) bool {
	versions := append([]catalog.FollowedFile{w}, s.beside[w.Path]...)
	id, isKnown := s.recallContent(w.Path, info)
	if !isKnown && slices.ContainsFunc(versions, func(v catalog.FollowedFile) bool { return hasSizeAndTime(info, &v) }) {
		return true
	}
	hasKnownSize := slices.ContainsFunc(versions, func(v catalog.FollowedFile) bool { return v.Identity.Size == info.Size() })
	if !isKnown && (hasKnownSize || !w.Next.IsZero()) {
		id, isKnown = s.readContent(ctx, w.Path, info)
	}
	return isKnown && slices.ContainsFunc(versions, func(v catalog.FollowedFile) bool { return id == v.ID || id == v.Next })
}

// recallContent returns the content of a file that has not changed since it was read.
func (s *survey) recallContent(local string, info fs.FileInfo) (id content.ID, ok bool) {
	stored, ok := s.readings.Load(local)
	if ok && placing.IsSame(stored.(catalog.FileRecord).Identity, disk.IdentityOf(info)) {
		return stored.(catalog.FileRecord).ID, true
	}
	s.readings.Delete(local)
	return id, false
}

func (s *survey) readContent(ctx context.Context, local string, info fs.FileInfo) (id content.ID, ok bool) {
	if !info.Mode().IsRegular() {
		return id, false
	}
	found, err := readFile(ctx, s.root, local, func(*os.File) {}, func(int) {})
	if err == nil {
		s.readings.Store(local, found)
	}
	return found.ID, err == nil
}

func (s *survey) stat(local string) (fs.FileInfo, error) {
	if s.root == nil {
		return nil, fs.ErrNotExist
	}
	in, name, err := s.parent.Enter(s.root, local)
	if err != nil {
		return nil, err
	}
	return disk.LstatIn(in, name)
}

func countFile(count *int64, first *[]string, local string) {
	*count++
	if len(*first) < pathsShown {
		*first = append(*first, names.Escape(local))
	}
}

// readFile hashes a file, after it has called prepare with it.
func readFile(ctx context.Context, root *os.Root, local string, prepare func(*os.File), read func(n int)) (found catalog.FileRecord, err error) {
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return root.OpenFile(local, flag, 0) })
	if err != nil {
		return found, err
	}
	defer f.Close()
	prepare(f)
	start := time.Now()
	written := disk.HasWriter(f)
	found.ID, _, err = disk.Hash(ctx, f, info.Size(), true, read)
	if err != nil {
		return found, err
	}
	after, err := disk.IdentifyOpen(f) // so that an edit during the reading shows
	found.Identity = after.SettledInPlace(written, start)
	return found, err
}
