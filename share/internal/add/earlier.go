package add

import (
	"context"
	"errors"
	"iter"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If a part of a watched directory can't be read at the moment, or keeps changing, its previous version stays
// in the listing. Otherwise other peers would conclude that its files were deleted. Files that still exist
// are also served.

// earlier iterates over the previous version of a directory, in the order of its listing.
type earlier struct {
	files []*listing.File
	next  func() (names.Entry, error, bool)
	stop  func()
	at    names.Entry // current entry; empty at the end
	attrs *listing.AttrsWalk
}

func (a *addJob) openPreviousListing() (*earlier, error) {
	list, err := a.adder.Listings.Open(a.previous.ID)
	if err != nil {
		return nil, err
	}
	e := &earlier{files: []*listing.File{list}, attrs: listing.WalkAttrs(nil)}
	if attrs, err := a.adder.Listings.Open(a.previous.Attrs); err == nil {
		e.files, e.attrs = append(e.files, attrs), listing.WalkAttrs(attrs)
	}
	e.next, e.stop = iter.Pull2(list.Entries())
	return e, e.readNextEntry()
}

func (e *earlier) readNextEntry() (err error) {
	e.at, err, _ = e.next()
	return err
}

func (e *earlier) close() {
	e.stop()
	e.attrs.Stop()
	for _, f := range e.files {
		f.Close()
	}
}

// entriesForUnreadablePath returns the entries that the previous listing has for l, a file or directory that can't be
// read now. The calls must be in the order of the paths.
func (e *earlier) entriesForUnreadablePath(l disk.Lost) (entries []names.Entry, err error) {
	from := string(l.Path)
	if l.Dir {
		from += "/"
	}
	for err == nil && e.at.Path != "" && string(e.at.Path) < from {
		err = e.readNextEntry()
	}
	for err == nil && (e.at.Path == l.Path && !l.Dir || l.Dir && strings.HasPrefix(string(e.at.Path), from)) {
		if !l.LeavesOut(e.at) {
			entries = append(entries, e.at)
		}
		err = e.readNextEntry()
	}
	return entries, err
}

// keepEarlierEntries handles a file or directory that can't be read now. The new listing gets its entries from the
// previous version of the share. keepEarlierEntries returns false if the previous version has none.
func (a *addJob) keepEarlierEntries(ctx context.Context, ordered chan<- treeJob, l disk.Lost) (anyKept bool, _ error) {
	if a.earlier == nil {
		var err error
		if a.earlier, err = a.openPreviousListing(); err != nil {
			return false, err
		}
	}
	entries, err := a.earlier.entriesForUnreadablePath(l)
	if err != nil {
		return false, err
	}
	for _, e := range entries {
		r := treeResult{kept: &e, attrs: a.earlier.attrs.Of(e.Path)}
		if e.Kind == names.KindFile {
			if r.file, err = a.previousFileRecord(e.Path); err != nil {
				return false, err
			}
		}
		j := treeJob{disk.Walked{Path: e.Path}, make(chan treeResult, 1)}
		j.result <- r
		select {
		case ordered <- j:
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
	return len(entries) > 0, nil
}

// previousFileRecord returns the previous record of the file p, or an empty record if there is none.
func (a *addJob) previousFileRecord(p names.Path) (catalog.HashedFile, error) {
	for _, local := range []string{names.NFC(string(p)), names.NFD(string(p))} { // disks use one of these two Unicode forms
		path := filepath.Join(a.path, filepath.FromSlash(local))
		record, ok, err := a.adder.Catalog.File(a.previous.Key, path)
		if ok || err != nil {
			return catalog.HashedFile{Path: path, Record: record, Watched: a.watch != nil}, err
		}
	}
	return catalog.HashedFile{}, nil
}

// previousRecordAfterError returns the previous record of a file that can't be hashed because of err. It returns false
// if the file must be left out instead.
func (a *addJob) previousRecordAfterError(j treeJob, err error) (catalog.HashedFile, bool) {
	path := filepath.Join(a.path, filepath.FromSlash(j.entry.Local))
	forFewer := new(forFewerError) // matches the error for a restricted file, which must be left out
	if a.only == 0 || errors.Is(err, report.ErrNotShareable) || errors.As(err, &forFewer) {
		return catalog.HashedFile{}, false
	}
	record, ok, err := a.adder.Catalog.File(a.previous.Key, path)
	return catalog.HashedFile{Path: path, Record: record, Watched: a.watch != nil}, ok && err == nil
}

// keepPreviousShare ends a scan that has found no changed file, and returns the previous share. If the scan has found other
// problems, disks or ignore files than before, keepPreviousShare saves them in the share's record.
func (a *addJob) keepPreviousShare(s report.Share) (report.Share, error) {
	a.same = true
	a.progress.Flush()
	old := a.previous
	a.news = !slices.Equal(old.Problems, s.Problems) || old.ProblemCount != s.ProblemCount
	watched := a.watch != nil && old.Watch != nil // false if this is the refresh of a share that is not watched
	if !a.news && (!watched || old.Watch.Disk == a.watch.Disk && slices.Equal(old.Watch.Mounts, a.watch.Mounts) &&
		maps.Equal(old.Watch.MountIDs, a.watch.MountIDs) && maps.Equal(old.Watch.Ignores, a.watch.Ignores)) {
		return old.Share, nil
	}
	var now report.Share // returned instead of old.Share, because the scope may have changed during the scan
	err := a.adder.Catalog.Amend(old.Key, func(r *catalog.Record) {
		r.Problems, r.ProblemCount = s.Problems, s.ProblemCount
		if watched && r.Watch != nil {
			r.Watch.Disk, r.Watch.Mounts, r.Watch.MountIDs = a.watch.Disk, a.watch.Mounts, a.watch.MountIDs
			r.Watch.Ignores = a.watch.Ignores
		}
		now = r.Share
	})
	if err != nil {
		return report.Share{}, err
	}
	a.adder.Publisher.Changed()
	return now, nil
}
