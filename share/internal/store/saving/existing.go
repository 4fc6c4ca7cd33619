package saving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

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
	// HasDisplaced is true if files give way to another kind, so that they are set aside.
	HasDisplaced bool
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

// Compare reads the wanted files in the existing directory, several at a time, unless they are unchanged since they were verified.
// known has the versions that earlier downloads have saved there, and found those that they have only found. force is true if the
// plan will replace all files that differ. Only Tree.Review may call it.
func (t *Tree) Compare(ctx context.Context, noted *Earlier, known, found catalog.FileVersions, force bool) (Comparison, error) {
	if t.IsUntouched() && noted != t.evidence.earlier {
		return Comparison{}, fmt.Errorf("%s has appeared during the download: %w", names.Escape(t.Target), report.ErrExists)
	}

	t.job.Meter.Begin(report.PhaseVerifying, t.Size)
	t.evidence.useEarlier(noted)
	if err := ctx.Err(); err != nil { // the scan is incomplete
		return Comparison{}, err
	}
	if t.IsUntouched() {
		return t.compareUntouched(), nil
	}

	c := &comparer{tree: t, earlier: earlierVersions{known, found}, finder: &symlinks.Finder{Root: t.root}}
	c.Outdated = map[string]disk.Identity{}
	if err := t.compareLinks(ctx, &c.Comparison, c.earlier, force); err != nil {
		return c.Comparison, err
	}

	t.links.inTheWay = map[string]bool{}
	t.localNames = map[names.Path]string{}
	g, readCtx := errgroup.WithContext(ctx)
	g.SetLimit(filesParallel)
	failed := t.forEachWantedEntry(func(e names.Entry, local string) error {
		if c.compareWithoutReading(e, local) {
			return nil
		}
		g.Go(func() error { return c.compareFile(readCtx, e, local) })
		return readCtx.Err()
	})
	if err := cmp.Or(g.Wait(), failed); err != nil { // the error in failed may only say that ctx was cancelled
		return c.Comparison, err
	}

	t.compareKinds(ctx, &c.Comparison, c.blocked, c.earlier)
	slices.Sort(c.Missing)
	slices.Sort(c.Different)
	return c.Comparison, ctx.Err()
}

// comparer is the state of Compare.
type comparer struct {
	tree    *Tree
	earlier earlierVersions
	finder  *symlinks.Finder

	mu sync.Mutex // guards the fields below
	Comparison
	blocked []blockedEntry
}

// compareWithoutReading handles all entries except the files that must be read. Call it in the order of the listing.
func (c *comparer) compareWithoutReading(e names.Entry, local string) (isDone bool) {
	t := c.tree
	relative, _ := t.pathInPart(e)
	t.recordLocalName(relative, local)
	isFile := e.Kind == names.KindFile && t.links.Covering(local) == nil

	c.mu.Lock()
	defer c.mu.Unlock()
	if version, holds := t.useProof(e, local); holds {
		if e.Kind == names.KindFile {
			t.Unread.Add(1)
		}
		if isFile {
			t.skipProvedFile(e, local)
			if string(relative) != local {
				version = catalog.NewFileVersion(relative, e.ID)
			}
			c.countEqual(e, local, version)
		}
		return true
	}

	t.evidence.addPending(e, local)
	if link, identity := t.findLinkInTheWay(c.finder, e, local, c.earlier); link != "" {
		t.links.inTheWay[link] = true
		c.Outdated[link] = identity
		c.Missing = append(c.Missing, local)
		return true
	}
	if e.Kind == names.KindDir && t.links.Covering(local) == nil {
		c.blocked = append(c.blocked, blockedEntry{local: local, kind: e.Kind})
	}
	return !isFile
}

// countEqual adds a file that has the wanted content. The caller holds c.mu.
func (c *comparer) countEqual(e names.Entry, local string, version catalog.FileVersion) {
	c.Equal++
	c.IsAlike = c.IsAlike || (e.Size > 0 && !IsHidden(local))
	if !c.earlier.known.HasVersion(version) {
		c.Found = append(c.Found, version)
	}
}

func (c *comparer) compareFile(ctx context.Context, e names.Entry, local string) error {
	t := c.tree
	relative, _ := t.pathInPart(e)
	file, err := t.readFile(ctx, local, e.ID, func(size int64) bool { return size == e.Size || c.earlier.known.HasPath(relative) })
	identity, isOutdated := c.earlier.findOutdated(relative, file.id, file.identity)

	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		c.Missing = append(c.Missing, local)
	case errors.Is(err, ErrInTheWay):
		c.blocked = append(c.blocked, blockedEntry{local, e.Kind, err})
	case err != nil && !ConcernsOneFile(Explain(local, err)):
		return err
	case file.id == e.ID:
		c.countEqual(e, local, catalog.NewFileVersion(relative, e.ID))
		t.recordRead(e, local, file)
	case isOutdated:
		c.Outdated[local] = identity
	default:
		c.Different = append(c.Different, local)
	}
	return nil
}

// readFile is the result of reading an existing file or link.
type readFile struct {
	id       content.ID
	identity disk.Identity
	settled  disk.Identity // the identity to record; zero for a link
	outboard *content.Outboard
}

// identifyFile returns the content ID of an existing file, or the version of a link. The ID is zero for a file that is unreadable
// or being written, and if isWorthReading returns false for the size.
func (t *Tree) identifyFile(ctx context.Context, local string, isWorthReading func(size int64) bool) (content.ID, disk.Identity, error) {
	file, err := t.readFile(ctx, local, content.ID{}, isWorthReading)
	return file.id, file.identity, err
}

// readFile is like identifyFile. A file that has the wanted content is synced, because its writer may not have done so.
func (t *Tree) readFile(ctx context.Context, local string, wanted content.ID, isWorthReading func(size int64) bool) (file readFile, _ error) {
	info, err := statTarget(t.root, local)
	if err != nil {
		return file, err
	}
	if info.Mode()&fs.ModeSymlink != 0 {
		file.id, file.identity = t.identifyLink(local)
		return file, nil
	}
	if !info.Mode().IsRegular() || !isWorthReading(info.Size()) {
		return file, nil
	}

	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return t.root.OpenFile(local, flag, 0) })
	if err != nil {
		return file, ctx.Err()
	}
	defer f.Close()
	file.identity = disk.IdentityOf(info)
	file.settled = file.identity.SettledInPlace(disk.HasWriter(f), time.Now())

	disk.DropFromCache(f)
	meter := t.job.Meter.Part()
	meter.Begin(report.PhaseVerifying, info.Size())
	file.id, file.outboard, err = disk.Hash(ctx, f, info.Size(), true, func(n int) { meter.Add(int64(n)) })
	if err != nil {
		return readFile{}, ctx.Err()
	}

	if file.id == wanted {
		t.disk.MarkChanged(path.Dir(local))
		if err := t.disk.Found(f); err != nil {
			return readFile{}, err
		}
	}
	return file, nil
}

// ExtraFiles yields the local paths of the files in the existing directory that are not part of the download. listed is the
// result of FileVersions, with the links. Only Tree.Review may call it, after Compare.
func (t *Tree) ExtraFiles(listed catalog.FileVersions) iter.Seq[string] {
	return func(yield func(string) bool) {
		renamed := map[string]bool{}
		for _, local := range t.localNames {
			renamed[local] = true
		}

		for _, local := range t.evidence.earlier.scan.listOthers(t.evidence.isUsed) {
			composed := names.NFC(local)
			switch {
			case listed.HasPath(names.Path(composed)) || renamed[composed]:
			case t.links.inTheWay[composed] || t.links.Covering(composed) != nil || t.isDisplaced(composed):
			case !yield(local):
				return
			}
		}
	}
}

// IsHidden reports whether a local path has a component that begins with a dot.
func IsHidden(local string) bool { return strings.Contains("/"+local, "/.") }

// isMadeByPrograms reports whether a name is that of a file which this program, a file manager or a disk adds to any directory.
func isMadeByPrograms(name string) bool {
	return disk.HasPartialName(name) || slices.Contains([]string{".ds_store", "thumbs.db", "desktop.ini", "lost+found"}, strings.ToLower(name))
}
