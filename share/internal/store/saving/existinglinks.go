package saving

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// In an existing directory, a symbolic link counts as a file whose content is its target: it is equal, outdated or different. A
// wanted link takes the place of files only if earlier downloads have saved all of them. Otherwise its path stays a copy.

// earlierVersions are the arguments of Tree.Compare.
type earlierVersions struct{ known, found catalog.FileVersions }

// findOutdated reports whether a download has saved this content at a path, and returns the value for Comparison.Outdated.
func (v earlierVersions) findOutdated(p names.Path, id content.ID, now disk.Identity) (disk.Identity, bool) {
	if v.found.Has(p, id) {
		return disk.Identity{}, true
	}
	return now, v.known.Has(p, id)
}

// findOutdatedLink is like findOutdated for the link at local.
func (t *Tree) findOutdatedLink(local string, earlier earlierVersions) (disk.Identity, bool) {
	id, identity := t.identifyLink(local)
	return earlier.findOutdated(names.Path(local), id, identity)
}

// identifyLink returns the version of the link at local. It is zero if there is no readable link.
func (t *Tree) identifyLink(local string) (content.ID, disk.Identity) {
	info, err := disk.LstatIn(t.root, local)
	target, isLink := symlinks.Read(t.root, local)
	if err != nil || !isLink {
		return content.ID{}, disk.Identity{}
	}
	return symlinks.VersionOf(target), disk.IdentityOf(info)
}

// oldFile is a file or link that gives way to a link, or to a directory.
type oldFile struct {
	local        string
	identity     disk.Identity // see Comparison.Outdated
	isUsers      bool          // no download has saved it
	isCopy       bool          // the link will give the same content at this path
	hasSuccessor bool          // this is an update of its path, and not a deletion
}

// compareLinks refuses the links for which the directory has no place, and adds the others to c.
func (t *Tree) compareLinks(ctx context.Context, c *Comparison, earlier earlierVersions, force bool) (err error) {
	links := &t.links
	if len(links.Links) == 0 {
		return nil
	}

	links.disk.Links, err = symlinks.FindAll(ctx, t.root)
	if err != nil {
		return err
	}
	links.disk.Replaced = map[string]bool{}
	for local, target := range links.disk.Links {
		isOurs := earlier.known.Has(names.Path(local), symlinks.VersionOf(target))
		if l := links.At(local); l != nil {
			links.disk.Replaced[local] = target != l.Target && (isOurs || force)
		} else {
			links.disk.Replaced[local] = isOurs && symlinks.IsListed(links.entries, local)
		}
	}

	links.disk.Occupied = map[string]bool{}
	links.old = map[string][]oldFile{}
	finder := symlinks.Finder{Root: t.root}
	for _, l := range links.Links {
		if finder.FindInPath(l.Path) == "" {
			old, givesWay := t.listOldFiles(ctx, l.Path, earlier, force)
			links.old[l.Path] = old
			links.disk.Occupied[l.Path] = !givesWay
		}
	}

	t.judgeLinks()
	for _, l := range links.Links {
		t.compareLink(c, l, earlier)
	}
	return ctx.Err()
}

// listOldFiles returns what is at and below the path of a wanted link, and whether all of it gives way.
func (t *Tree) listOldFiles(ctx context.Context, at string, earlier earlierVersions, force bool) (old []oldFile, givesWay bool) {
	info, err := t.root.Lstat(at)
	if err != nil {
		return nil, errors.Is(err, fs.ErrNotExist)
	}
	if info.IsDir() && len(earlier.known) == 0 && !force {
		return nil, false
	}

	err = fs.WalkDir(t.root.FS(), at, func(local string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		p := names.Path(names.NFC(local))
		id, identity, err := t.identifyFile(ctx, local, func(int64) bool { return earlier.known.HasPath(p) })
		if err != nil {
			return err
		}

		wanted, isWanted := symlinks.FindEntry(t.links.entries, string(p))
		identity, isKnown := earlier.findOutdated(p, id, identity)
		isOurs := isKnown && identity != disk.Identity{}
		isForced := force && (isKnown || local == at)
		if !isOurs && !isForced {
			return fs.ErrExist
		}
		old = append(old, oldFile{
			local:        local,
			identity:     identity,
			isUsers:      !isKnown,
			isCopy:       isOurs && isWanted && wanted.ID == id,
			hasSuccessor: isWanted || local == at,
		})
		return nil
	})
	return old, err == nil
}

func (t *Tree) compareLink(c *Comparison, l *symlinks.Accepted, earlier earlierVersions) {
	target, isLink := t.links.disk.Links[l.Path]
	if !isLink {
		c.Missing = append(c.Missing, l.Path)
		c.addOldFiles(t.links.old[l.Path])
		return
	}

	p := names.Path(l.Path)
	id := symlinks.VersionOf(target)
	identity, isOutdated := t.findOutdatedLink(l.Path, earlier)
	switch {
	case target == l.Target:
		c.Equal++
		if !earlier.known.Has(p, id) {
			c.Found = append(c.Found, catalog.NewFileVersion(p, id))
		}
	case isOutdated:
		c.Outdated[l.Path] = identity
	default:
		c.Different = append(c.Different, l.Path)
	}
}

func (c *Comparison) addOldFiles(old []oldFile) {
	for _, file := range old {
		switch {
		case file.isCopy:
			c.Equal++
		case file.isUsers:
			c.Different = append(c.Different, file.local)
		default:
			c.Outdated[file.local] = file.identity
		}
	}
}

// findLinkInTheWay returns the link of an earlier version that is where an entry needs a directory, or "".
func (t *Tree) findLinkInTheWay(finder *symlinks.Finder, e names.Entry, local string, earlier earlierVersions) (string, disk.Identity) {
	link := finder.FindInPath(dirOfEntry(e, local))
	if link == "" || t.links.At(link) != nil {
		return "", disk.Identity{}
	}

	identity, isOutdated := t.findOutdatedLink(link, earlier)
	target, _ := symlinks.Read(t.root, link)
	servesOtherFiles := len(t.include) > 0 && slices.Contains(t.links.claimed, symlinks.Link{Path: link, Target: target})
	if !isOutdated || servesOtherFiles {
		return "", disk.Identity{}
	}
	return link, identity
}

// dirOfEntry returns the innermost directory that an entry needs.
func dirOfEntry(e names.Entry, local string) string {
	if e.Kind == names.KindDir {
		return local
	}
	return path.Dir(local)
}

// applyPlanToLinks refuses the new links that would lead to edited files, and removes the links that are in the way of directories.
func (t *Tree) applyPlanToLinks() error {
	links := &t.links
	if len(links.Links) > 0 && len(t.plan.Edited) > 0 {
		links.disk.Edited = map[string]bool{}
		for _, local := range t.plan.Edited {
			links.disk.Edited[local] = true
		}
		t.judgeLinks()
	}

	finder := symlinks.Finder{Root: t.root}
	for _, e := range links.entries {
		link := finder.FindInPath(dirOfEntry(e, string(e.Path)))
		if links.disk.Replaced[link] && links.At(link) == nil {
			links.inTheWay[link] = true
		}
	}

	for link := range links.inTheWay {
		if _, isOutdated := t.plan.Outdated[link]; !isOutdated {
			continue
		}
		if err := t.removeOldFile(oldFile{local: link, hasSuccessor: true}); err != nil {
			return Explain(link, err)
		}
		t.written++
	}
	return nil
}
