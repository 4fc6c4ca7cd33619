package add

import (
	"context"
	"errors"
	"iter"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If a part of a watched directory can't be read at the moment, or keeps changing, its previous version stays
// in the listing. Otherwise other peers would conclude that its files were deleted. Files that still exist
// are also served.

// previousListing iterates over the previous version of a directory, in the order of its listing.
type previousListing struct {
	files []*listing.File
	next  func() (names.Entry, error, bool)
	stop  func()
	at    names.Entry // current entry; empty at the end
	attrs *listing.AttrsWalk
	links []symlinks.Link
}

func (tw *treeWalk) openPreviousListing() (*previousListing, error) {
	list, err := tw.listings.Open(tw.previous.ID)
	if err != nil {
		return nil, err
	}
	e := &previousListing{files: []*listing.File{list}, attrs: listing.WalkAttrs(nil)}
	if attrs, err := tw.listings.Open(tw.previous.Attrs); err == nil {
		e.files, e.attrs = append(e.files, attrs), listing.WalkAttrs(attrs)
		e.links = attrs.Links()
	}
	e.next, e.stop = iter.Pull2(list.Entries())
	return e, e.readNextEntry()
}

func (p *previousListing) readNextEntry() (err error) {
	p.at, err, _ = p.next()
	return err
}

func (p *previousListing) close() {
	p.stop()
	p.attrs.Stop()
	for _, f := range p.files {
		f.Close()
	}
}

// entriesForUnreadablePath returns the entries that the previous listing has for l, a file or directory that can't be
// read now. The calls must be in the order of the paths.
func (p *previousListing) entriesForUnreadablePath(l disk.UnreadableEntry) (entries []names.Entry, err error) {
	from := string(l.Path)
	if l.Dir {
		from += "/"
	}
	for err == nil && p.at.Path != "" && string(p.at.Path) < from {
		err = p.readNextEntry()
	}
	for err == nil && ((p.at.Path == l.Path && !l.Dir) || (l.Dir && strings.HasPrefix(string(p.at.Path), from))) {
		if !l.LeavesOut(p.at) {
			entries = append(entries, p.at)
		}
		err = p.readNextEntry()
	}
	return entries, err
}

// keepPreviousEntries handles a file or directory that can't be read now. The new listing gets its entries from the
// previous version of the share. keepPreviousEntries returns false if the previous version has none.
func (tw *treeWalk) keepPreviousEntries(ctx context.Context, queue *treeQueue, l disk.UnreadableEntry) (anyKept bool, _ error) {
	if tw.previousListing == nil {
		var err error
		tw.previousListing, err = tw.openPreviousListing()
		if err != nil {
			return false, err
		}
	}
	entries, err := tw.previousListing.entriesForUnreadablePath(l)
	if err != nil {
		return false, err
	}
	if len(entries) > 0 {
		tw.keepPreviousLinks(l)
	}
	for _, e := range entries {
		r := treeResult{kept: &e, attrs: tw.previousListing.attrs.Of(e.Path)}
		if e.Kind == names.KindFile {
			r.file, err = tw.previousFiles.previousFileRecord(tw.path, e.Path)
			if err != nil {
				return false, err
			}
		}
		j := treeJob{entry: disk.WalkEntry{Path: e.Path}, result: make(chan treeResult, 1)}
		j.result <- r
		if err := queue.add(ctx, j); err != nil {
			return false, err
		}
	}
	return len(entries) > 0, nil
}

// previousRecordAfterError returns the previous record of a file that can't be hashed because of err. It returns false
// if the file must be left out instead.
func (ls *lister) previousRecordAfterError(j treeJob, err error) (catalog.HashedFile, bool) {
	path := filepath.Join(ls.path, filepath.FromSlash(j.entry.Local))
	restricted := new(restrictedError) // matches the error for a restricted file, which must be left out
	if !ls.isUpdate || errors.Is(err, report.ErrNotShareable) || errors.As(err, &restricted) {
		return catalog.HashedFile{}, false
	}
	record, ok, err := ls.previousFiles.find(path)
	return catalog.HashedFile{Path: path, Record: record, Watched: ls.previousFiles.isWatched}, ok && err == nil
}
