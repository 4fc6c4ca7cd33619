package pinning

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// This file keeps hidden files from becoming public when everyone may read a group.

const openingHint = "unpin it with --now, and pin it with --sealed; if everyone may read its hidden files, add --force"

// CheckMayOpen returns an error if a version of an unencrypted pin has a hidden file, or may have one.
func (pn *Pinner) CheckMayOpen(ctx context.Context, cl Client) error {
	if pn.cfg.Library == nil {
		return nil
	}

	for p, err := range cl.Pins(ctx, wire.ReadFresh) {
		if err != nil {
			return err
		}
		if err := pn.checkPinMayOpen(ctx, cl, p); err != nil {
			return err
		}
	}

	for _, b := range cl.UnpinnedSince(time.Now().Add(-unpinnedFor)) {
		if IsSealed(b.Name) || (b.Kind != report.KindDir && !isHiddenPath(b.Name)) {
			continue
		}
		err := pn.checkEarlierMayOpen(ctx, cl, share.Name(b.Name), report.Pin{Kind: report.KindDir})
		if err != nil && !errors.Is(err, wire.ErrNotFound) {
			return err
		}
	}
	return nil
}

// unpinnedFor is longer than the day for which members keep and serve the versions of an unpinned name, because some were off.
const unpinnedFor = 7 * 24 * time.Hour

func (pn *Pinner) checkPinMayOpen(ctx context.Context, cl Client, p report.Pin) error {
	if slices.ContainsFunc(p.Names, IsSealed) {
		return nil
	}
	if len(p.Names) == 0 {
		return pn.checkVersionMayOpen(ctx, describeWithSource(p, ""), p.ID.Short())
	}

	for _, name := range p.Names {
		if err := pn.checkVersionMayOpen(ctx, describeWithSource(p, share.Name(name)), name); err != nil {
			return err
		}
		if err := pn.checkEarlierMayOpen(ctx, cl, share.Name(name), p); err != nil {
			return err
		}
	}
	return nil
}

// describeWithSource describes a pin whose files may still be only on the device that has pinned them.
func describeWithSource(p report.Pin, name share.Name) version {
	v := describePinned(name, name, p)
	if p.Source != nil {
		v.sources = append(slices.Clone(v.sources), p.Source.Peer)
	}
	return v
}

// checkEarlierMayOpen checks the earlier versions of a name, which every reader can get as well.
func (pn *Pinner) checkEarlierMayOpen(ctx context.Context, cl Client, name share.Name, current report.Pin) error {
	isDir := func(b report.Binding) bool { return b.Kind == report.KindDir }
	if current.Kind != report.KindDir && !slices.ContainsFunc(cl.History(string(name)), isDir) {
		return nil
	}

	versions, err := cl.Versions(ctx, name)
	if err != nil {
		return err
	}

	isChecked := map[content.ID]bool{current.ID: true}
	for _, v := range versions.List {
		if isChecked[v.ID] {
			continue
		}
		isChecked[v.ID] = true

		earlier := describeEarlier(v, version{PinOptions: PinOptions{Name: name}})
		earlier.sources = slices.Concat(v.Copies, v.Damaged)
		if err := pn.checkVersionMayOpen(ctx, earlier, string(name)+"#"+v.ID.Short()); err != nil {
			return err
		}
	}
	return nil
}

// checkVersionMayOpen calls the version label in its error.
func (pn *Pinner) checkVersionMayOpen(ctx context.Context, v version, label string) error {
	label = share.Escape(label)
	if isHiddenPath(string(v.Name)) {
		return Errorf(share.ErrRefused, "everyone could read the hidden pin %s", label).WithHint(openingHint)
	}
	if v.Kind != report.KindDir {
		return nil
	}

	example, err := pn.findHiddenEntry(ctx, v)
	switch {
	case example != "":
		return Errorf(share.ErrRefused, "everyone could read the hidden files of %s, such as %s", label, share.Escape(example)).WithHint(openingHint)
	case err != nil && v.Original.Hidden:
		return Errorf(share.ErrRefused, "%s may have hidden files, and no device that is online can list its files", label).
			WithHint("switch on a member that has a copy; if everyone may read its hidden files, add --force")
	}
	return ctx.Err()
}

// findHiddenEntry returns "" if the listing of a directory has no hidden entry.
func (pn *Pinner) findHiddenEntry(ctx context.Context, v version) (string, error) {
	for e, err := range pn.readEntries(ctx, v) {
		if err != nil {
			return "", err
		}
		if isHiddenPath(string(e.Path)) {
			return string(e.Path), nil
		}
	}
	return "", nil
}

func isHiddenPath(path string) bool { return strings.Contains("/"+path, "/.") }
