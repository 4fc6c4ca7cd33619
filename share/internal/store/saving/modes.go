package saving

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"

	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
)

// An update repeats each chmod with which the publisher has taken rights from other users, or has changed whether a file is a program.
// It looks only at what the publisher has changed, so the user's own modes stay.

// followModes applies the changed modes to the entries that earlier downloads have saved.
func (t *Tree) followModes(ctx context.Context) error {
	if t.plan.IsSaved == nil || t.Attrs == nil || !t.system.HasModes() {
		return nil
	}

	finder := &symlinks.Finder{Root: t.root}
	for change, err := range listing.ListModeChanges(t.evidence.earlier.Attrs, t.Attrs) {
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}

		if err := t.followMode(change, finder); err != nil {
			if !t.hasModeProblem {
				t.job.Note("warning: the mode of %s could not be changed: %s", names.Escape(string(change.Path)), names.Escape(err.Error()))
			}
			t.hasModeProblem = true
		}
	}
	return nil
}

func (t *Tree) followMode(change listing.ModeChange, finder *symlinks.Finder) error {
	isTop := change.Path == t.sub || (change.Path == disk.AttrsRoot && t.sub == "")
	relative, inside := t.pathInPart(names.Entry{Path: change.Path})
	switch {
	case isTop && !change.IsKnown: // the user may have made this directory
		return nil
	case isTop:
		relative = "."
	case !inside:
		return nil
	}

	local := t.findLocalName(relative)
	if t.links.Covering(local) != nil || finder.FindInPath(path.Dir(local)) != "" {
		return nil
	}
	info, err := disk.LstatIn(t.root, local)
	if err != nil {
		return nil // it gets its mode when it is saved
	}

	own := info.Mode().Perm()
	if info.Mode().IsRegular() && !t.plan.isEdited(local) && t.mayChangeExecutable(change) {
		own = withExecutable(own, isExecutable(change.Mode))
	}
	limit := change.Mode
	if change.IsKnown && !change.IsNarrowed() {
		limit |= info.Mode().Perm()
	}
	if own&(limit|0o700) == info.Mode().Perm() {
		return nil
	}

	if isCopy, err := t.isCopyOfEntry(change.Path, relative, info); !isCopy && !isTop {
		return err
	}
	if disk.HasOtherNames(info) {
		t.planOwnCopy(local)
		return nil
	}
	return t.changeMode(local, info, own, limit)
}

// planOwnCopy makes Save replace a file with a copy that has the new mode. A chmod would also change its hard links.
func (t *Tree) planOwnCopy(local string) {
	if t.plan.isEdited(local) || t.diskModes.Probe(t.root).Fixed {
		return
	}

	if t.ownCopies == nil {
		t.ownCopies = map[string]bool{}
	}
	t.ownCopies[local] = true
	t.evidence.visitsAll = true
}

// needsOwnCopy reports whether the file at local must be written even if it has the wanted content. t may be nil.
func (t *Tree) needsOwnCopy(local string) bool { return t != nil && t.ownCopies[local] }

// mayReplace reports whether Save may write a file at local although one exists.
func (t *Tree) mayReplace(local string) bool {
	return t.plan.mayReplace(local) || t.needsOwnCopy(local)
}

// keepOwnExecutable lets the new version of a file be executable if the old one is, unless the publisher has changed that.
func (t *Tree) keepOwnExecutable(file *fetch.SmallFile) {
	earlier := t.evidence.earlier
	if earlier == nil || t.plan.ReplaceAll || !t.mayReplace(file.Local) || !t.system.HasModes() {
		return
	}

	info, err := disk.LstatIn(t.root, file.Local)
	if err != nil || !info.Mode().IsRegular() || isExecutable(info.Mode()) == file.Entry.Executable {
		return
	}

	was := listing.SearchAttrs(earlier.Attrs).Of(file.Entry.Path)
	if was.Path != "" && file.Attrs.Path != "" && isExecutable(was.Mode) == file.Entry.Executable {
		file.Entry.Executable = isExecutable(info.Mode())
		file.Attrs.Mode = withExecutable(file.Attrs.Mode, file.Entry.Executable)
	}
}

func isExecutable(mode fs.FileMode) bool { return mode&0o100 != 0 }

// mayChangeExecutable is false if the difference may be the user's, because the earlier mode is unknown.
func (t *Tree) mayChangeExecutable(change listing.ModeChange) bool {
	return (change.IsKnown && (change.Was^change.Mode)&0o100 != 0) || t.plan.ReplaceAll
}

// withExecutable lets those run a file who may read it, or nobody.
func withExecutable(mode fs.FileMode, executable bool) fs.FileMode {
	if !executable {
		return mode &^ 0o111
	}
	return mode | 0o100 | (mode&0o044)>>2
}

// isCopyOfEntry reports whether the wanted part has an entry at p, and info describes a download's copy of it.
func (t *Tree) isCopyOfEntry(p, relative names.Path, info fs.FileInfo) (bool, error) {
	if info.IsDir() {
		isListed, err := t.listing.HasDir(p)
		return isListed && t.include.matchPath(relative, true), err
	}

	e, isListed, err := t.listing.Entry(p)
	_, isWanted := t.wantedPath(e)
	return isListed && isWanted && e.Kind == names.KindFile && info.Mode().IsRegular() && t.plan.IsSaved(relative), err
}

// changeMode is DiskModes.LimitMode. The new ctime does not make the file count as touched.
func (t *Tree) changeMode(local string, info fs.FileInfo, own, limit fs.FileMode) error {
	mode, err := t.diskModes.LimitMode(t.root, local, info, own, limit)
	if mode == info.Mode() {
		return err
	}
	t.written++
	if err := t.syncMode(local, info.IsDir()); err != nil {
		return err
	}

	changed, err := disk.LstatIn(t.root, local)
	if err != nil {
		return nil // it has gone meanwhile
	}
	before, after := disk.IdentityOf(info), disk.IdentityOf(changed)
	onlyCtimeDiffers := before
	onlyCtimeDiffers.Ctime = after.Ctime
	if after != onlyCtimeDiffers {
		return nil
	}

	t.evidence.renewIdentity(local, before, after)
	if t.plan.Outdated[local] == before {
		t.plan.Outdated[local] = after
	}
	return nil
}

// syncMode makes a new mode durable, because no later update would repeat the change.
func (t *Tree) syncMode(local string, isDir bool) error {
	if isDir {
		t.disk.MarkChanged(local)
		return nil
	}

	f, _, err := disk.OpenShared(func(flag int) (*os.File, error) { return t.root.OpenFile(local, flag, 0) })
	if err != nil {
		return nil // the user may not read it, and the system writes the mode within seconds
	}
	defer f.Close()
	return t.disk.Found(f)
}

// findLocalName returns the local path of a file or directory of the wanted part. Call it after Compare.
func (t *Tree) findLocalName(relative names.Path) string {
	if local, isRenamed := t.localNames[relative]; isRenamed {
		return local
	}
	return string(relative)
}

// recordLocalName records the names of an entry, and of the directories above it, if this disk has other ones.
func (t *Tree) recordLocalName(relative names.Path, local string) {
	for p := string(relative); p != local; p, local = path.Dir(p), path.Dir(local) {
		t.localNames[names.Path(p)] = local
	}
}
