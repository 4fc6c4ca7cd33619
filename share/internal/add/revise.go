package add

import (
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If the system has reported which files of a watched directory were changed, a scan visits only these, and changes
// only their records and their lines in the listing. So one changed file costs about the same in a directory of any
// size. In all unusual cases, the scan returns watch.ErrWhole, and the next one visits the whole directory.

// scanLimits are the files that a scan visits.
type scanLimits struct {
	paths []string            // absolute
	names map[string][]string // directory -> names to visit in it, such as "a/b" -> "c.txt"
	lines []names.Path        // the lines that may change in the listing and in the attributes, sorted
}

// limitScanToFiles prepares a scan that visits only the given files, and the hard links and symbolic links to these files.
func (a *addJob) limitScanToFiles(files []string) error {
	old := a.previous
	l := &scanLimits{names: map[string][]string{}, lines: []names.Path{disk.AttrsRoot}}
	if newest, err := a.adder.Catalog.NewestOf(old.Name.Digest()); err != nil || newest != old.Key || old.ProblemCount > int64(len(old.Problems)) {
		return errors.Join(err, watch.ErrWhole) // the new version must become the newest share of its name
	}
	if predatesUpgrade(&old) || a.hasRepairedLink() {
		return watch.ErrWhole
	}
	l.paths = slices.Clone(files)
	for i := 0; i < len(l.paths); i++ {
		file := l.paths[i]
		local, err := filepath.Rel(a.path, file)
		if err != nil {
			return err
		}
		local = filepath.ToSlash(local)
		p, err := names.ParsePath(local)
		if err != nil || string(p) != local || disk.IsIgnoreFile(path.Base(local)) ||
			slices.ContainsFunc(old.Problems, func(p report.Problem) bool { return strings.HasPrefix(names.Escape(local), p.Path) }) {
			return watch.ErrWhole
		}
		for at := local; at != "."; at = path.Dir(at) {
			if dir, name := path.Dir(at), path.Base(at); !slices.Contains(l.names[dir], name) {
				l.names[dir] = append(l.names[dir], name)
				l.lines = append(l.lines, names.Path(at))
			}
		}
		was, _, err := a.adder.Catalog.File(old.Key, file)
		if err != nil {
			return err
		}
		now := disk.Identity{}
		if info, err := disk.Stat(file); err == nil && info.IsDir() {
			return watch.ErrWhole
		} else if err == nil {
			now = disk.IdentityOf(info)
		}
		for _, id := range []disk.Identity{was.Identity, now} {
			if id.Ino == 0 {
				continue
			}
			same, err := a.adder.Catalog.ByInode(id)
			if err != nil {
				return err
			}
			if len(same) == catalog.InodeRecordsMax {
				return watch.ErrWhole // the file may have further links
			}
			for _, f := range same {
				if f.Share == old.Key && !slices.Contains(l.paths, f.Path) {
					l.paths = append(l.paths, f.Path)
				}
			}
		}
	}
	for file := range old.Watch.Ignores {
		if dir := path.Dir(file); l.names[dir] != nil || dir == "." {
			l.names[dir] = append(l.names[dir], path.Base(file))
		}
	}
	slices.Sort(l.lines)
	a.limits = l
	return nil
}

// hasRepairedLink reports whether a symbolic link that the previous version has left out may have a target now. The system reports
// only the new target.
func (a *addJob) hasRepairedLink() bool {
	return slices.ContainsFunc(a.previous.Problems, func(p report.Problem) bool {
		if p.Key != disk.KeyUnusableLink {
			return false
		}

		link := filepath.Join(a.path, filepath.FromSlash(p.Path))
		target := spelling.Real(link)
		mayBeEscaped := disk.IsGone(link)
		return mayBeEscaped || (!isMissing(target) && disk.IsWithin(target, spelling.Real(a.path)))
	})
}

// publishChangedFiles publishes a new version of the share, in which only the files in a.limits may have changed.
func (a *addJob) publishChangedFiles(ctx context.Context, s report.Share) (report.Share, error) {
	old := a.previous
	listings := a.adder.Listings
	a.watch.Scanned = old.Watch.Scanned // a later scan may recognise a moved file only if a whole scan has seen it
	root, err := os.OpenRoot(a.path)
	if err != nil {
		return s, err
	}
	defer root.Close()
	defer a.lister.discardListings()
	var files [4]*listing.File // the lines of the visited files in the listing and the attributes, and then the new versions of both
	for i := range files {
		files[i], err = a.lister.createListing()
		if err != nil {
			return s, err
		}
	}
	if err := a.lister.hashTreeIntoListing(ctx, &s, root, files[0], files[1]); err != nil {
		return s, err
	}
	if a.warner.problems.Count > 0 || a.walk.diskMissing || len(a.watch.Mounts) > 0 {
		return s, watch.ErrWhole
	}
	was, err := listings.Open(old.ID)
	if err != nil {
		return s, err
	}
	defer was.Close()
	replaced, err := files[2].Patch(was, files[0], a.limits.lines)
	if err != nil {
		return s, err
	}
	for _, e := range replaced {
		if e.Kind == names.KindFile {
			s.Size -= e.Size
			s.Files--
		}
	}
	s.Size = old.Size + s.Size
	s.Files = old.Files + s.Files
	attrs := listing.NewFile(nil, 0)
	if !old.Attrs.IsZero() {
		attrs, err = listings.Open(old.Attrs)
		if err != nil {
			return s, err
		}
		defer attrs.Close()
	}
	if err := files[3].PatchAttrs(attrs, files[1], a.limits.lines); err != nil {
		return s, err
	}
	s.LinkedSize = old.LinkedSize
	if links := a.walk.reviseLinks(attrs); links != nil {
		patched := files[3]
		files[3], err = a.lister.createListing()
		if err != nil {
			return s, err
		}
		if err := writeLinks(&s, files[2], patched, files[3], links); err != nil {
			return s, err
		}
	}
	s.ID, err = a.lister.storeListing(ctx, files[2])
	if err == nil && files[3].Size() > 0 {
		s.Attrs, err = a.lister.storeListing(ctx, files[3])
	}
	if err != nil {
		return s, err
	}
	r := old
	gone := append(a.limits.paths, listings.Path(old.ID), listings.Path(old.Attrs))
	if s.ID == old.ID && s.Attrs == old.Attrs {
		a.unchanged = true
		r.InsteadSeq = old.Seq
		_, err := a.adder.Catalog.Revise(r, a.recorder.batch, gone)
		return old.Share, err
	}
	if err := a.filter.storeMoreInherited(old.Key); err != nil {
		return s, err
	}
	r.ID = s.ID
	r.Attrs = s.Attrs
	r.Size = s.Size
	r.LinkedSize = s.LinkedSize
	r.Files = s.Files
	r.Unfinished = a.listUnfinished()
	r.Added = time.Now().UTC().Truncate(time.Second)
	r.Watch = a.watch
	r.WasOpen = false // the new files may come from a closed network
	return r.Share, a.adder.Publisher.Revise(old, r, a.recorder.batch, gone)
}

// scanFiles is like Scan, but visits only the given files of the share r.
func (ad *Adder) scanFiles(ctx context.Context, r catalog.Record, files []string, enter func(dir string)) (*addJob, report.Share, error) {
	t := newUpdateTask(r)
	t.enter = enter
	a := ad.newRun(t, runAnew)
	a.previous = r

	err := a.limitScanToFiles(files)
	if err != nil {
		return a, r.Share, err
	}
	s, err := a.readAndShare(ctx)
	if err != nil && !errors.Is(err, catalog.ErrReplaced) && !errors.Is(err, catalog.ErrAway) && ctx.Err() == nil {
		ad.Log.Debug("scanning single files of a watched share failed", "path", r.Path, "err", err)
		err = watch.ErrWhole
	}
	return a, s, err
}
