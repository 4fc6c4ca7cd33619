package follow

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// The rest of an update does not see the entries at and below an accepted symbolic link. So copies that earlier updates have
// saved there leave as removed files do, and the link is made after all files. A link that the user has made, changed or deleted
// stays so, and nothing is written through it.

// updateLinks are the symbolic links of one update. All paths are local ones.
type updateLinks struct {
	symlinks.Verdict
	records map[string]*catalog.FollowedFile // those that earlier updates have made
	finder  symlinks.Finder

	shared map[string]*catalog.FileRecord // the files that links lead to; nil until one has the publisher's content
}

// planLinks takes the links out of the records and the targets. Call it after listTargets.
func (u *Update) planLinks(ctx context.Context) error {
	links := &u.links
	links.records = map[string]*catalog.FollowedFile{}
	for local, w := range u.written {
		if w.IsLink() {
			links.records[local] = w
			delete(u.written, local)
		}
	}
	if u.Changed != nil {
		return nil // see findUnchangedLinks
	}

	claimed := u.listClaimedLinks()
	u.Record.LinkCopies = 0
	if len(claimed)+len(links.records) == 0 {
		return nil
	}

	var entries []names.Entry
	for _, t := range u.Targets {
		e := t.Entry
		e.Path = names.Path(t.Local)
		entries = append(entries, e)
	}
	symlinks.SortEntries(entries)
	if err := u.judgeLinks(ctx, entries, claimed); err != nil {
		return err
	}

	u.dropLinkedTargets()
	return u.removeOldLinks(ctx, func(local string) bool { return symlinks.IsListed(entries, local) })
}

// judgeLinks first finds the links that an empty directory would get, and then looks at their places.
func (u *Update) judgeLinks(ctx context.Context, entries []names.Entry, claimed []symlinks.Link) (err error) {
	links := &u.links
	d := symlinks.Disk{System: u.System, HasNone: !symlinks.CanMake(u.Root, claimed)}
	links.Verdict = symlinks.Judge(entries, claimed, d)
	if len(links.Links) == 0 {
		return nil
	}

	d.Links, err = symlinks.FindAll(ctx, u.Root)
	if err != nil {
		return err
	}
	d.Replaced = map[string]bool{}
	for local, target := range d.Links {
		l := links.At(local)
		d.Replaced[local] = u.isOwnLink(local, target) && (l == nil || l.Target != target)
	}

	d.Occupied = map[string]bool{}
	d.Edited = map[string]bool{}
	for _, l := range links.Links {
		if _, isLink := d.Links[l.Path]; isLink && !d.Replaced[l.Path] {
			continue
		}
		d.Occupied[l.Path] = links.finder.FindInPath(l.Path) == "" && !u.givesWayToLink(ctx, l.Path)
		for _, file := range l.Files {
			e, _ := symlinks.FindEntry(entries, file.Real)
			if _, isKnown := d.Edited[file.Real]; !isKnown {
				d.Edited[file.Real] = u.isEditedHere(ctx, e)
			}
		}
	}

	links.Verdict = symlinks.Judge(entries, claimed, d)
	return ctx.Err()
}

// listClaimedLinks returns the publisher's links. If its attributes have not arrived, it assumes that they are unchanged.
func (u *Update) listClaimedLinks() (claimed []symlinks.Link) {
	if u.Tree.Attrs != nil {
		return symlinks.ForDownload(u.Tree.Attrs.Links(), "")
	}
	for local, w := range u.links.records {
		claimed = append(claimed, symlinks.Link{Path: local, Target: cmp.Or(w.NextLink, w.Link)})
	}
	return claimed
}

func (u *Update) isOwnLink(local, target string) bool {
	w := u.links.records[local]
	return w != nil && w.HasTarget(target)
}

func (u *Update) isEditedHere(ctx context.Context, e names.Entry) bool {
	if u.links.finder.FindInPath(string(e.Path)) != "" {
		return false // Judge knows the links
	}
	found, err := u.examineFile(ctx, string(e.Path), e.Size, e.ID)
	return err == nil && found.exists && !found.untouched && found.id != e.ID
}

// givesWayToLink reports whether the update would remove all that is at and below a path.
func (u *Update) givesWayToLink(ctx context.Context, at string) bool {
	if _, err := u.Root.Lstat(at); err != nil {
		return true // if the path has another fault, making the link reports it
	}

	err := fs.WalkDir(u.Root.FS(), at, func(local string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		local = names.NFC(local)
		if target, isLink := symlinks.Read(u.Root, local); isLink && u.isOwnLink(local, target) {
			return nil
		}

		w := u.written[local]
		if w == nil || w.Origin == catalog.Users {
			return fs.ErrExist
		}
		found, err := u.examineFile(ctx, local, -1, w.ID)
		if err != nil || !found.untouched {
			return fs.ErrExist
		}
		return nil
	})
	return err == nil
}

// dropLinkedTargets leaves only the files and directories that are saved as such.
func (u *Update) dropLinkedTargets() {
	links := &u.links
	links.shared = map[string]*catalog.FileRecord{}
	for _, l := range links.Links {
		for _, file := range l.Files {
			links.shared[file.Real] = nil
			delete(u.isFile, file.Path)
			if w := u.written[file.Path]; w != nil && !w.Dir && !w.Orphaned {
				u.had-- // a copy that becomes a link is no loss
			}
		}
	}

	u.Targets = slices.DeleteFunc(u.Targets, func(t *placing.Target) bool { return links.Covering(t.Local) != nil })
	maps.DeleteFunc(u.modes, func(dir string, _ fs.FileMode) bool { return links.Covering(dir) != nil })
	u.has = len(u.isFile)
	u.Tree.SetLinkedSize(links.Size)
	u.Record.LinkCopies = int64(len(links.Copies))
}

// removeOldLinks removes the links that the publisher no longer has, if isDue returns true for their paths.
func (u *Update) removeOldLinks(ctx context.Context, isDue func(local string) bool) error {
	links := &u.links
	if len(links.records) == 0 {
		return nil
	}

	for _, local := range slices.Sorted(maps.Keys(links.records)) {
		if links.At(local) != nil || !isDue(local) {
			continue
		}

		dir := path.Dir(local)
		target, isLink := symlinks.Read(u.Root, local)
		if isLink && u.isOwnLink(local, target) && links.finder.FindInPath(dir) == "" {
			if err := disk.Remove(u.Root, local); err != nil {
				return saving.Explain(local, err) // the update must not take the link for the user's
			}
			u.MarkChanged(dir)
			u.RemoveEmptyDirs(dir)
		}
		delete(links.records, local)
		u.batch.gone = append(u.batch.gone, local)
	}

	links.finder = symlinks.Finder{Root: u.Root}
	return u.flushBatch(ctx)
}

// checkNoLinkInPath returns an error if dir is a link, or is below one.
func (u *Update) checkNoLinkInPath(dir string) error {
	if link := u.links.finder.FindInPath(dir); link != "" {
		return saving.LinkInTheWay(link)
	}
	return nil
}

// dropTargetsBehindLinks turns the files that would be written through a link into problems.
func (u *Update) dropTargetsBehindLinks(context.Context) (fatal error) {
	u.Targets = slices.DeleteFunc(u.Targets, func(t *placing.Target) bool {
		err := u.checkNoLinkInPath(path.Dir(t.Local))
		if err != nil {
			delete(u.Leaving, t.Local)
			fatal = cmp.Or(fatal, u.CollectProblem(t.Local, err))
		}
		return err != nil
	})
	return fatal
}

// makeLinks makes the links whose files have arrived. Until then, a path keeps its earlier link. wanted has the files that the
// update had to write. The records must be flushed, because a link may have the path of a removed file.
func (u *Update) makeLinks(ctx context.Context, wanted []*placing.Target) error {
	if len(u.links.Links) == 0 {
		return nil
	}

	due := u.listDueLinks(wanted)
	for _, l := range due {
		next := catalog.FollowedFile{Path: l.Path, Dir: true, NextLink: l.Target}
		next.Link, _ = symlinks.Read(u.Root, l.Path)
		u.links.records[l.Path] = &next
		u.batch.put = append(u.batch.put, next)
	}
	if err := u.flushBatch(ctx); err != nil {
		return err
	}

	for _, l := range due {
		if err := u.CollectProblem(l.Path, cmp.Or(ctx.Err(), u.makeLink(l))); err != nil {
			return err
		}
	}
	for _, l := range u.links.Links {
		u.recordLink(l)
		if err := u.flushIfFull(ctx); err != nil {
			return err
		}
	}
	return u.flushBatch(ctx)
}

func (u *Update) listDueLinks(wanted []*placing.Target) (due []*symlinks.Accepted) {
	isAwaited := map[string]bool{}
	for _, t := range wanted {
		isAwaited[t.Local] = !isSaved(t)
	}
	hasOldFile := map[*symlinks.Accepted]bool{} // it waits for an answer, or for its successor
	for local, w := range u.written {
		if l := u.links.Covering(local); l != nil && !w.Dir {
			_, err := u.Root.Lstat(local)
			hasOldFile[l] = hasOldFile[l] || err == nil
		}
	}

	for _, l := range u.links.Links {
		w := u.links.records[l.Path]
		target, isLink := symlinks.Read(u.Root, l.Path)
		wasMade := w != nil && w.Link == l.Target && w.NextLink == ""
		switch {
		case isLink && (target == l.Target || !u.isOwnLink(l.Path, target)):
		case wasMade && !u.refetchesLinks: // the user has deleted it
		case !isLink && hasOldFile[l]:
		case slices.ContainsFunc(l.Files, func(file symlinks.Alias) bool { return isAwaited[file.Real] }):
		default:
			due = append(due, l)
		}
	}
	return due
}

func (u *Update) makeLink(l *symlinks.Accepted) error {
	dir := path.Dir(l.Path)
	for _, needed := range []string{dir, l.Real} { // a directory may have nothing but links
		if u.modes[needed] == 0 {
			continue
		}
		if err := u.checkNoLinkInPath(needed); err != nil {
			return err
		}
		if err := u.MakeDir(needed); err != nil {
			return err
		}
	}

	if symlinks.CheckTarget(u.Root, l) != nil {
		return nil // the user has deleted the target, so the link counts as missing as well
	}
	u.MarkNewLink(dir)
	if target, isLink := symlinks.Read(u.Root, l.Path); isLink && u.isOwnLink(l.Path, target) {
		return symlinks.Replace(u.Root, l)
	}
	return symlinks.Make(u.Root, l)
}

// recordLink records a link that is in place, or that the user has changed. It shares the files of one that is in place.
func (u *Update) recordLink(l *symlinks.Accepted) {
	target, isLink := symlinks.Read(u.Root, l.Path)
	if !isLink || (target != l.Target && u.isOwnLink(l.Path, target)) {
		return
	}

	w := catalog.FollowedFile{Path: l.Path, Dir: true, Link: l.Target}
	if old := u.links.records[l.Path]; old == nil || *old != w {
		u.batch.put = append(u.batch.put, w)
	}

	for _, file := range l.Files {
		if record := u.links.shared[file.Real]; record != nil && target == l.Target {
			u.batch.shared = append(u.batch.shared, catalog.HashedFile{Path: u.absolutePath(file.Path), Record: *record})
		}
	}
}

// findUnchangedLinks returns the links of the publisher's version. It returns errWhole unless all are in place, and the changed
// paths concern none of them.
func (k *followKind) findUnchangedLinks(changed []names.Path) (v symlinks.Verdict, _ error) {
	claimed := k.now.Attrs.Links()
	if !slices.Equal(claimed, k.saved.Attrs.Links()) {
		return v, errWhole
	}
	if len(claimed) == 0 {
		return v, nil
	}

	entries, err := k.now.List.LoadEntries()
	if err != nil {
		return v, err
	}
	v = symlinks.Judge(entries, claimed, symlinks.Disk{HasNone: !symlinks.CanMake(k.root, claimed)})

	for _, l := range claimed {
		w, _, err := k.follower.Catalog.FollowedFile(k.record.Key, l.Path)
		isInPlace := w.Link == l.Target && w.NextLink == ""
		isAccepted := v.At(l.Path) != nil
		if err != nil || w.IsLink() != isAccepted || (isAccepted && !isInPlace) {
			return v, errWhole
		}
	}
	if slices.ContainsFunc(changed, func(p names.Path) bool { return v.Covering(string(p)) != nil }) {
		return v, errWhole
	}
	return v, nil
}

// countLink counts a link that is not as an update has made it.
func (s *survey) countLink(w catalog.FollowedFile) {
	_, err := s.stat(w.Path)
	if errors.Is(err, fs.ErrNotExist) {
		countFile(&s.found.Missing, &s.found.MissingPaths, w.Path)
	}
	if err != nil {
		return
	}
	if target, isLink := symlinks.Read(s.root, w.Path); !isLink || !w.HasTarget(target) {
		countFile(&s.found.Edited, &s.found.EditedPaths, w.Path)
	}
}
