package pinning

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

// This file collects the facts for JudgeHidden, and carries out its refusals.

// chooseHiddenOfPath returns the zero value for a file, and for encrypted files. shared is the share or download of path, if any.
func (pn *Pinner) chooseHiddenOfPath(ctx context.Context, g report.Known, order Order, path string, shared share.Share) (HiddenChoice, error) {
	base, _ := share.ParseName(filepath.Base(path)) // an invalid name is refused later
	name := cmp.Or(order.renewedName, order.Target.Name, shared.Name, base)
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() || name == "" || IsSealed(string(name)) {
		return HiddenChoice{}, nil // the recording reports the error
	}

	cl := pn.groups.Client(g.ID)
	f := HiddenFacts{IsAskedFor: order.Hidden, Repetition: order.Repetition, HasHomeFolder: HasHomeFolder(path, pn.cfg.UserHome)}
	f.IsShared = shared.Path != "" && pn.cfg.Library.IsPublisherOf(shared)
	f.ShareHasHidden = f.IsShared && pn.records.OptionsOf(shared).Hidden

	if order.renewedName != "" {
		f.Repetition = RepetitionRuns
		f.Earlier = &order.renewedOriginal
	} else if f.Earlier, err = pn.findEarlierOriginal(ctx, cl, name, path); err != nil {
		return HiddenChoice{}, err
	}
	f.IsGroupOpen, err = cl.IsOpen(ctx)
	if err != nil {
		return HiddenChoice{}, err
	}

	c := JudgeHidden(f)
	switch {
	case !c.NeedsFlag:
		return c, nil
	case c.Reason == HiddenInHomeFolder:
		return c, c.explainRefusal(path, "")
	}

	example, _, _ := pn.records.FindHidden(ctx, path, 0) // after an error they stay out, and the recording reports it
	if example != "" {
		return c, c.explainRefusal(path, example)
	}
	return c, nil
}

// chooseHiddenOfContent is for a target whose files are fixed: an earlier version, or a share that is named by its ID. It only
// stores the choice for later versions, or refuses the target.
func (pn *Pinner) chooseHiddenOfContent(ctx context.Context, g report.Known, order Order, t *Target) error {
	o := &t.Content.Original
	keepsVersion := t.IsInGroup && !order.Replace
	if o.Attrs.IsZero() || t.Content.Name == "" || keepsVersion {
		return nil
	}

	cl := pn.groups.Client(g.ID)
	earlier, err := pn.findEarlierOriginal(ctx, cl, t.Content.Name, "")
	if err != nil {
		return err
	}
	if t.IsInGroup {
		if earlier != nil && isHiddenOn(*earlier) {
			o.Hidden, o.HiddenRule = earlier.Hidden, earlier.HiddenRule
		}
		return nil
	}

	f := HiddenFacts{IsAskedFor: order.Hidden, Earlier: earlier, IsShared: true, ShareHasHidden: o.Hidden}
	f.IsGroupOpen, err = cl.IsOpen(ctx)
	if err != nil {
		return err
	}

	c := JudgeHidden(f)
	if c.Reason == HiddenInOpenGroup && o.Hidden { // they can't stay out of this content
		example, _ := pn.findHiddenEntry(ctx, version{PinOptions: t.Content, sources: []report.Peer{pn.self}}) // members could not read it either
		if example != "" {
			return c.explainRefusal(string(t.Content.Name), example)
		}
	}
	t.Content = c.storeIn(t.Content)
	return nil
}

// findEarlierOriginal returns the Original of this device's last version of a name, or nil if it has none. Another device's choice
// says nothing about the files here, and neither does that for another folder. path may be empty.
func (pn *Pinner) findEarlierOriginal(ctx context.Context, cl Client, name share.Name, path string) (*share.Original, error) {
	last, found, err := pn.findOwnLastVersion(ctx, cl, name)
	if !found {
		return nil, err
	}

	origins := pn.origins.read(ownedKey{cl.GroupID(), name.Lookup()})
	lastPath := origins.PathOf(last.ID)
	isOtherFolder := path != "" && lastPath != "" && !isMissing(lastPath) && !share.IsSamePlace(path, lastPath)
	if !isOtherFolder {
		return &last.Original, nil
	}

	kept := cl.OriginalOf(ctx, origins.NameKept(name, origins.Respell(path)))
	if kept == (share.Original{}) {
		return nil, nil
	}
	return &kept, nil
}

// findOwnLastVersion finds only directories.
func (pn *Pinner) findOwnLastVersion(ctx context.Context, cl Client, name share.Name) (_ version, found bool, _ error) {
	current, err := cl.Resolve(ctx, string(name), wire.ReadFresh)
	if errors.Is(err, wire.ErrNotFound) {
		return version{}, false, nil
	}
	if err != nil {
		return version{}, false, err
	}

	origins := pn.origins.read(ownedKey{cl.GroupID(), name.Lookup()})
	others, isOwn := pn.listOtherPinners(ctx, cl, current)
	if isOwn && (len(others) == 0 || origins.PathOf(current.ID) != "") { // otherwise it has only asked for more copies, for example
		v, err := readBoundVersion(ctx, cl, name, current)
		return v, err == nil && v.Kind == report.KindDir, err
	}

	kept, found, err := findKept(ctx, cl, name, pn.self)
	if found || err != nil {
		return kept.version, found && kept.Kind == report.KindDir, err
	}

	if origins.LastPath() == "" {
		return version{}, false, nil
	}
	versions, err := cl.Versions(ctx, name) // another device has pinned its edited download, which keeps no second name
	for _, v := range versions.List {
		if pn.isSelf(v.By) && !v.IsRemoved {
			return describeEarlier(v, version{}), v.Kind == report.KindDir, nil
		}
	}
	return version{}, false, err
}

// HasHomeFolder reports whether dir is or contains the user's home directory own, or that of another user.
func HasHomeFolder(dir, own string) bool {
	if own == "" {
		own, _ = os.UserHomeDir() // a service may have none
	}

	parents := []string{"/home", "/Users"} // each directory in them is a home directory
	if parent := filepath.Dir(own); slices.Contains([]string{"home", "homes", "Users"}, filepath.Base(parent)) {
		parents = append(parents, parent)
	}

	isAtOrBelow := func(path string) bool { return filepath.IsAbs(path) && share.Contains(dir, path) }
	if slices.ContainsFunc(append([]string{own, "/root"}, parents...), isAtOrBelow) {
		return true
	}

	real, _ := filepath.EvalSymlinks(dir) // empty after an error
	return slices.ContainsFunc(parents, func(parent string) bool {
		return share.IsSamePlace(parent, filepath.Dir(dir)) || (real != "" && share.IsSamePlace(parent, filepath.Dir(real)))
	})
}

// ListWithoutHidden returns the directories of which this device has pinned the last version without hidden files, unless they
// follow their share. It also returns all sealed ones, of which it knows nothing. It needs no network.
func (pn *Pinner) ListWithoutHidden(group report.GroupID) (list []report.OwnFolder) {
	if isMissing(pn.origins.dir) { // this device only stores copies
		return nil
	}

	for _, f := range pn.groups.Client(group).ListFolders() {
		f.Original = f.Pin.Source.OriginalOf(f.Name)
		if f.Original.Hidden || f.Original.HiddenRule == names.HiddenUnshared {
			continue
		}

		if second, isSecond := ParseSecondName(string(f.Name)); isSecond && second.IsKeptFor(pn.self) {
			f.Name, _ = second.MainName() // a shortened name has no origins
		}
		f.Path = pn.origins.read(ownedKey{group, f.Name.Lookup()}).PathOf(f.Pin.ID)
		if f.Path != "" {
			f.HasHome = HasHomeFolder(f.Path, pn.cfg.UserHome)
			list = append(list, f)
		}
	}
	return list
}
