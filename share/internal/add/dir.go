package add

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// treeJob is a directory entry that the walk has found. A hasher sends its result, and then the entry is
// added to the listing. The listing gets the entries in the order of the walk.
type treeJob struct {
	entry  disk.WalkEntry
	result chan treeResult // capacity 1
	// earlier has other local paths of the same file. If there are any, the job does not go to a hasher.
	earlier     []string
	needsHasher bool
}

type treeResult struct {
	file catalog.HashedFile
	err  error

	kept  *names.Entry // entry of the previous version, if the new listing keeps it because the file can't be read now; otherwise nil
	attrs disk.Attrs
}

// parallelFrom is the size from which a file is hashed by all processors together.
const parallelFrom = 16 << 20

// lister makes the listing and the attributes of a directory. It runs the walk and the hashers, and passes their results to the
// recorder in the order of the walk. It owns the files that it writes.
type lister struct {
	listings *listing.Dir
	files    *local.Files
	progress *report.Meter

	walk          *treeWalk
	hasher        *hasher
	recorder      *recorder
	patcher       *patcher
	warner        *warner
	previousFiles *previousFiles

	path         string
	previous     *catalog.Record
	isUpdate     bool
	isComparison bool

	// drafts are the listings and attributes that it has made. Until they are recorded, only this keeps them on the disk.
	drafts []*listing.File
}

// hashDir walks, hashes and lists the directory at ls.path concurrently.
func (ls *lister) hashDir(ctx context.Context, s *report.Share) error {
	root, err := os.OpenRoot(ls.path)
	if err != nil {
		return err
	}
	defer root.Close()

	if ls.isComparison {
		return ls.compareDir(ctx, s, root)
	}

	list, err := ls.createListing()
	if err != nil {
		return err
	}
	attrs, err := ls.createListing()
	if err != nil {
		return err
	}

	if err := ls.hashTreeIntoListing(ctx, s, root, list, attrs); err != nil {
		return err
	}

	list, attrs, err = ls.patchListing(ctx, s, list, attrs)
	if err != nil {
		return err
	}

	if len(ls.walk.links) > 0 {
		plain := attrs
		attrs, err = ls.createListing()
		if err != nil {
			return err
		}
		if err := errors.Join(writeLinks(s, list, plain, attrs, ls.walk.links), attrs.Flush()); err != nil {
			return err
		}
		ls.warnOfUnlistedLinks(attrs.Links())
	}

	s.ID, err = ls.storeListing(ctx, list)
	if err == nil {
		err = ls.patcher.checkSealedID(s.ID)
	}
	if err == nil && attrs.Size() > 0 {
		s.Attrs, err = ls.storeListing(ctx, attrs)
	}
	return err
}

// createListing returns an empty file for a listing or attributes, which lasts until discardListings is called.
func (ls *lister) createListing() (*listing.File, error) {
	f, err := ls.listings.Create()
	if err == nil {
		ls.drafts = append(ls.drafts, f)
	}
	return f, err
}

func (ls *lister) discardListings() {
	for _, f := range ls.drafts {
		f.Discard()
	}
	ls.drafts = nil
}

// hashTreeIntoListing walks the directory root, hashes and records its files, and writes its listing and its attributes.
func (ls *lister) hashTreeIntoListing(ctx context.Context, s *report.Share, root *os.Root, list, attrs *listing.File) error {
	if info, err := disk.StatIn(root, "."); err == nil {
		attrs.BeginAttrs(disk.DirAttrs(disk.AttrsRoot, info.Mode()))
	}
	ls.walk.begin()

	g, working := errgroup.WithContext(ctx) // the new context ends when g.Wait returns, so use ctx after that
	queue := newTreeQueue()
	g.Go(func() error {
		defer queue.close()
		if err := ls.walk.walkAndQueueEntries(working, root, queue); err != nil {
			return err
		}
		return queue.flush(working)
	})
	for range runtime.GOMAXPROCS(0) {
		g.Go(func() error {
			ls.hashQueuedEntries(working, root, queue.toHash)
			return nil
		})
	}
	g.Go(func() error {
		files := treeOpener{root: root}
		defer files.close()
		for j := range queue.ordered {
			if len(j.earlier) > 0 {
				f, err := ls.hashRepeatedFile(working, &files, j)
				j.result <- treeResult{file: f, err: err}
			}
			if err := ls.writeListingEntry(working, s, list, attrs, j); err != nil {
				return err
			}
		}
		return working.Err()
	})

	if err := errors.Join(g.Wait(), attrs.EndAttrs()); err != nil {
		return err
	}
	return ls.walk.finish(ctx, root)
}

// hashQueuedEntries hashes files until jobs is closed. The error of a file is a part of its result.
func (ls *lister) hashQueuedEntries(ctx context.Context, root *os.Root, jobs <-chan treeJob) {
	files := treeOpener{root: root}
	defer files.close()
	for j := range jobs {
		f, err := ls.hasher.hashEntry(ctx, &files, j.entry)
		j.result <- treeResult{file: f, err: err}
	}
}

// storeListing stores a listing, or attributes, and records it with the next batch.
func (ls *lister) storeListing(ctx context.Context, f *listing.File) (content.ID, error) {
	if h, ok := ls.findStoredListing(ctx, f); ok {
		return h.Record.ID, ls.recorder.addToBatch(h)
	}

	h, err := f.Keep(ctx)
	if err != nil {
		return content.ID{}, err
	}
	return h.Record.ID, ls.recorder.addToBatch(h)
}

// treeOpener keeps the directory of the last file open, because the next file is usually in the same one.
type treeOpener struct {
	root *os.Root
	in   *os.Root // the open directory, or nil
	dir  string   // path of that directory
}

func (t *treeOpener) open(e disk.WalkEntry, flag int) (*os.File, error) {
	dir, name := filepath.Split(filepath.FromSlash(e.Local))
	if e.Link || dir == "" {
		return t.root.OpenFile(dir+name, flag, 0) // a link may lead to another directory below root, so don't use t.in
	}

	if t.in == nil || t.dir != dir {
		t.close()
		in, err := disk.OpenRootIn(t.root, dir)
		if err != nil {
			return nil, err
		}
		t.in = in
		t.dir = dir
	}
	return t.in.OpenFile(name, flag, 0)
}

func (t *treeOpener) close() {
	if t.in != nil {
		t.in.Close()
		t.in = nil
	}
}

// writeListingEntry waits for the hash of one entry and writes it to the listing. If a file can't be read, or keeps
// changing, the listing keeps the previous version of the file or leaves it out. The other files are shared.
func (ls *lister) writeListingEntry(ctx context.Context, s *report.Share, list, attrs *listing.File, j treeJob) error {
	var r treeResult
	select {
	case r = <-j.result:
	case <-ctx.Done():
		return ctx.Err()
	}
	if r.kept != nil {
		return ls.writeAndRecordFile(s, list, attrs, *r.kept, r.file, r.attrs)
	}

	if r.err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(r.err, catalog.ErrChanged) {
			return r.err
		}

		path := filepath.Join(ls.path, filepath.FromSlash(j.entry.Local))
		ls.hasher.unfinished.remove(path)
		if disk.IsGone(path) {
			return nil
		}

		if ls.patcher.isWorthSettingAside(ctx, r.err) {
			ls.patcher.backup.SetAside(j.entry, r.err)
			return nil
		}

		p := report.ProblemOf(j.entry.Local, r.err)
		r.file, p.Kept = ls.previousRecordAfterError(j, r.err)
		ls.warner.reportProblem(p)
		if !p.Kept {
			return nil
		}
	}

	e := names.Entry{Path: j.entry.Path, Kind: names.KindDir}
	if j.entry.Dir {
		if err := attrs.WriteAttrs(disk.DirAttrs(e.Path, j.entry.Info.Mode())); err != nil || j.entry.Passing {
			return err
		}
		return list.Write(e)
	}

	e.Kind = names.KindFile
	e.ID = r.file.Record.ID
	e.Size = r.file.Record.Identity.Size
	e.Executable = j.entry.Info.Mode()&0o100 != 0
	fileAttrs := disk.AttrsOf(e.Path, j.entry.Info, r.file.Record.Identity)
	return ls.writeAndRecordFile(s, list, attrs, e, r.file, fileAttrs)
}

// writeAndRecordFile writes the entry e to the listing. It also records the file h that belongs to e, unless h is
// empty.
func (ls *lister) writeAndRecordFile(s *report.Share, list, attrs *listing.File, e names.Entry, h catalog.HashedFile, more disk.Attrs) error {
	if e.Kind == names.KindFile {
		s.Size += e.Size
		s.Files++
		ls.progress.File(string(e.Path))

		if h.Path != "" {
			if err := ls.recorder.addToBatch(h); err != nil {
				return err
			}
		}
		if more.Path != "" {
			if err := attrs.WriteAttrs(more); err != nil {
				return err
			}
		}
	}
	return list.Write(e)
}
