package saving

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// Comparison says how an existing directory differs from the wanted files. Its paths are local ones.
type Comparison struct {
	Equal     int      // number of files that have the wanted content
	IsAlike   bool     // one of them is neither hidden nor empty, and so is not there by chance
	Missing   []string // sorted
	Different []string // sorted; files whose content is neither the wanted one nor a known version
	// Outdated has the files with a known version, and their identities at the time of the comparison. The identity is zero
	// for a file that no download has written, so that it is set aside.
	Outdated map[string]disk.Identity
	// Found has the files with the wanted content that no earlier download has saved.
	Found []catalog.FileVersion
	// Obstacle is an ErrInTheWay for one of the files that can't be saved even on request; nil: there is none.
	Obstacle error
}

// FileVersions returns the files of the wanted part, including those that the patterns leave out. It may run beside Save.
func (t *Tree) FileVersions() (catalog.FileVersions, error) {
	all := make([]catalog.FileVersion, 0, t.Files)
	for e, err := range t.listing.Entries() {
		if err != nil {
			return nil, err
		}
		if relative, inside := t.pathInPart(e); inside && e.Kind == names.KindFile {
			all = append(all, catalog.NewFileVersion(relative, e.ID))
		}
	}
	return catalog.MergeVersions(all), nil
}

// LinkVersions is like FileVersions for the links, but unsorted. Set Attrs first.
func (t *Tree) LinkVersions() (all []catalog.FileVersion) {
	for _, l := range t.listClaimedLinks() {
		all = append(all, catalog.NewFileVersion(names.Path(l.Path), symlinks.VersionOf(l.Target)))
	}
	return all
}

// Compare reads the files in the existing directory that are wanted, several at a time. known has the versions that earlier
// downloads have saved there, and found those that they have only found. force is true if the plan will replace all files
// that differ. Only Tree.Review may call it.
func (t *Tree) Compare(ctx context.Context, known, found catalog.FileVersions, force bool) (Comparison, error) {
	c := Comparison{Outdated: map[string]disk.Identity{}}
	earlier := earlierVersions{known, found}
	if err := t.compareLinks(ctx, &c, earlier, force); err != nil {
		return c, err
	}

	t.job.Meter.Begin(report.PhaseVerifying, t.Size)
	t.links.inTheWay = map[string]bool{}
	finder := &symlinks.Finder{Root: t.root}
	var mu sync.Mutex // guards c
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(filesParallel)
	failed := t.forEachWantedEntry(func(e names.Entry, local string) error {
		if link, identity := t.findLinkInTheWay(finder, e, local, earlier); link != "" {
			mu.Lock()
			defer mu.Unlock()
			t.links.inTheWay[link] = true
			c.Outdated[link] = identity
			c.Missing = append(c.Missing, local)
			return nil
		}
		if e.Kind != names.KindFile || t.links.Covering(local) != nil {
			return nil
		}
		g.Go(func() error {
			relative, _ := t.pathInPart(e)
			id, identity, err := t.identifyFile(ctx, local, func(size int64) bool { return size == e.Size || known.HasPath(relative) })
			identity, isOutdated := earlier.findOutdated(relative, id, identity)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case errors.Is(err, fs.ErrNotExist):
				c.Missing = append(c.Missing, local)
			case errors.Is(err, ErrInTheWay):
				c.Obstacle = cmp.Or(c.Obstacle, err)
			case err != nil && !ConcernsOneFile(Explain(local, err)):
				return err
			case id == e.ID:
				c.Equal++
				c.IsAlike = c.IsAlike || (e.Size > 0 && !IsHidden(local))
				if !known.Has(relative, id) {
					c.Found = append(c.Found, catalog.NewFileVersion(relative, id))
				}
			case isOutdated:
				c.Outdated[local] = identity
			default:
				c.Different = append(c.Different, local)
			}
			return nil
		})
		return ctx.Err()
	})
	err := cmp.Or(g.Wait(), failed) // the error in failed may only say that ctx was cancelled
	slices.Sort(c.Missing)
	slices.Sort(c.Different)
	return c, err
}

// identifyFile returns the content ID of an existing file, or the version of a link. The ID is zero for a file that is unreadable
// or being written, and if isWorthReading returns false for the size.
func (t *Tree) identifyFile(ctx context.Context, local string, isWorthReading func(size int64) bool) (id content.ID, _ disk.Identity, _ error) {
	info, err := statTarget(t.root, local)
	if err != nil {
		return id, disk.Identity{}, err
	}
	if info.Mode()&fs.ModeSymlink != 0 {
		id, identity := t.identifyLink(local)
		return id, identity, nil
	}
	if !info.Mode().IsRegular() || !isWorthReading(info.Size()) {
		return id, disk.Identity{}, nil
	}
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return t.root.OpenFile(local, flag, 0) })
	if err != nil {
		return id, disk.Identity{}, ctx.Err()
	}
	defer f.Close()
	disk.DropFromCache(f)
	meter := t.job.Meter.Part()
	meter.Begin(report.PhaseVerifying, info.Size())
	id, _, err = disk.Hash(ctx, f, info.Size(), true, func(n int) { meter.Add(int64(n)) })
	if err != nil {
		return content.ID{}, disk.Identity{}, ctx.Err()
	}
	return id, disk.IdentityOf(info), nil
}

// ExtraFiles yields the local paths of the files in the existing directory that are not part of the download. listed is the
// result of FileVersions, with the links. Only Tree.Review may call it, after Compare.
func (t *Tree) ExtraFiles(ctx context.Context, listed catalog.FileVersions) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		renamed := map[string]bool{}
		err := t.forEachWantedEntry(func(e names.Entry, local string) error {
			if relative, _ := t.pathInPart(e); string(relative) != local {
				renamed[local] = true
			}
			return ctx.Err()
		})
		if err == nil {
			err = fs.WalkDir(t.root.FS(), ".", func(local string, d fs.DirEntry, unreadable error) error {
				composed := names.NFC(local)
				switch {
				case isMadeByPrograms(path.Base(local)) && d.IsDir():
					return fs.SkipDir
				case isMadeByPrograms(path.Base(local)):
				case unreadable == nil && d.IsDir():
				case listed.HasPath(names.Path(composed)) || renamed[composed]:
				case t.links.inTheWay[composed] || t.links.Covering(composed) != nil:
				case !yield(local, nil):
					return fs.SkipAll
				}
				return ctx.Err()
			})
		}
		if err != nil {
			yield("", err)
		}
	}
}

// IsHidden reports whether a local path has a component that begins with a dot.
func IsHidden(local string) bool { return strings.Contains("/"+local, "/.") }

// isMadeByPrograms reports whether a name is that of a file which this program, a file manager or a disk adds to any directory.
func isMadeByPrograms(name string) bool {
	return disk.HasPartialName(name) || slices.Contains([]string{".ds_store", "thumbs.db", "desktop.ini", "lost+found"}, strings.ToLower(name))
}
