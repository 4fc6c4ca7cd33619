package follow

import (
	"context"
	"io/fs"
	"os"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// An update first repeats each chmod with which the publisher has taken rights from other users. It looks only at what has changed,
// so a copy that the user has opened on purpose stays open. If the earlier modes are unknown, all copies are limited to their originals.

// modeChanges compares the publisher's version with the attributes whose modes were applied last.
type modeChanges struct {
	earlier *listing.File // nil: unknown
	now     Version
}

// takeRights applies u.Modes to the directory. It must be called while u.Targets has all entries of u.Listing.
func (u *Update) takeRights(ctx context.Context) error {
	if u.Modes.now.Attrs == nil {
		return nil
	}
	problems := u.Problems.Count
	if u.System.HasModes() {
		if err := u.limitEntries(ctx); err != nil {
			return err
		}
	}
	if u.Problems.Count == problems { // otherwise the next update tries again
		u.Record.Mode = u.Modes.now.Attrs.DirMode("")
		u.Record.Attrs = u.Attrs
	}
	return nil
}

// takeRightsWithoutUpdate limits the copies in a directory that an earlier release has followed. It writes no file, not even the
// journal, because an upgrade must leave the files as they are.
func (k *followKind) takeRightsWithoutUpdate(ctx context.Context, got *download.Got) error {
	withoutJournal := *k.record
	withoutJournal.Journal = catalog.JournalMark{}
	u := k.newUpdate()
	u.Record = &withoutJournal
	u.Old = &withoutJournal.OldVersions
	u.Tree = &saving.Tree{Attrs: k.now.Attrs}
	u.Listing = k.now.List
	if err := u.Open(); err != nil {
		return err
	}
	defer u.Close()
	for _, step := range []func(context.Context) error{u.loadAllRecords, u.listTargets, u.takeRights, u.flushBatch} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	k.record.LimitedTo = withoutJournal.Attrs
	k.record.Mode = withoutJournal.Mode
	return u.reportProblems(got)
}

func (u *Update) limitEntries(ctx context.Context) error {
	if top := u.Modes.now.Attrs.DirMode(""); u.Record.Mode&^top != 0 {
		if err := u.CollectProblem(".", u.limitDir(".", top)); err != nil {
			return err
		}
	}
	renamed := u.listRenamed()
	for change, err := range listing.ListModeChanges(u.Modes.earlier, u.Modes.now.Attrs) {
		if err != nil {
			return err
		}
		if !change.IsNarrowed() {
			continue
		}

		a := disk.Attrs{Path: change.Path, Mode: change.Mode}
		local, ok := renamed[a.Path]
		if !ok {
			local = string(a.Path)
		}
		if err := u.limitEntry(a, local); err != nil {
			return err
		}
		if err := u.flushIfFull(ctx); err != nil {
			return err
		}
	}
	return nil
}

// listRenamed returns the local paths of the publisher's files and directories that have other names on this disk.
func (u *Update) listRenamed() map[names.Path]string {
	renamed := map[names.Path]string{}
	for _, t := range u.Targets {
		for p, local := string(t.Entry.Path), t.Local; p != local; p, local = path.Dir(p), path.Dir(local) {
			renamed[names.Path(p)] = local
		}
	}
	return renamed
}

// limitEntry limits the copies of one of the publisher's entries.
func (u *Update) limitEntry(a disk.Attrs, local string) error {
	if u.links.Covering(local) != nil || u.checkNoLinkInPath(path.Dir(local)) != nil {
		return nil
	}
	if !u.isFile[local] {
		if isDir, err := u.Modes.now.List.HasDir(a.Path); !isDir || err != nil {
			return err
		}
		return u.CollectProblem(local, u.limitDir(local, a.Mode))
	}
	for _, w := range u.beside[local] {
		if err := u.CollectProblem(w.Path, u.limitFile(w.Path, a.Mode)); err != nil {
			return err
		}
	}
	return u.CollectProblem(local, u.limitFile(local, a.Mode))
}

func (u *Update) limitDir(local string, original fs.FileMode) error {
	info, err := u.Root.Lstat(local)
	if err != nil || !info.IsDir() {
		return nil // it gets its mode when it is created
	}
	_, err = u.diskModes.LimitMode(u.Root, local, info, info.Mode(), original)
	return err
}

// limitFile also limits a file that the user has edited, but not one that has always been the user's own.
func (u *Update) limitFile(local string, original fs.FileMode) error {
	w := u.written[local]
	if w == nil {
		return nil
	}
	info, err := disk.LstatIn(u.Root, local)
	if err != nil || !info.Mode().IsRegular() {
		return nil // planFileWrites deals with it
	}
	mode, err := u.diskModes.LimitMode(u.Root, local, info, info.Mode(), original)
	if mode == info.Mode() || !placing.IsSame(w.Identity, disk.IdentityOf(info)) {
		return err
	}
	info, err = disk.LstatIn(u.Root, local)
	if err == nil && hasSizeAndTime(info, w) {
		w.Identity = disk.IdentityOf(info) // with the new ctime, so that the file need not be read again
		u.batch.put = append(u.batch.put, *w)
	}
	return err
}

// narrowIfEmpty removes the permissions of an empty directory that mode does not have. A directory with files of the
// user keeps its mode.
func narrowIfEmpty(root *os.Root, mode fs.FileMode) {
	info, err := root.Stat(".")
	if err == nil && !slices.ContainsFunc(disk.NamesIn(root, "."), func(name string) bool { return name != disk.OldDir }) {
		disk.Chmod(root, ".", info.Mode()&^(fs.ModePerm&^mode)) // ignore the error: the disk may have no modes, or another owner
	}
}
