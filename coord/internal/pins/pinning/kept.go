package pinning

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// This file gives versions their second names, and removes those that are not needed any more. secondname.go explains them.

// keptPin is the last version of a device under its second name.
type keptPin struct {
	name share.Name
	version
}

// findKept returns false if no version of name is kept for a device. It looks at all such names, because each has the alias of its
// device, which may have changed.
func findKept(ctx context.Context, cl Client, name share.Name, device report.Peer) (_ keptPin, found bool, _ error) {
	for p, err := range cl.PinsWithPrefix(ctx, keptPrefix(name)) {
		if err != nil {
			return keptPin{}, false, err
		}
		for _, text := range p.Names {
			second, ok := ParseSecondName(text)
			if ok && second.IsKeptFor(device) && second.BelongsTo(name) {
				return keptPin{share.Name(text), describePinned(name, share.Name(text), p)}, true, nil
			}
		}
	}
	return keptPin{}, false, nil
}

// listKept yields the second names under which the versions of devices are kept, as far as this member knows.
func listKept(cl Client, name share.Name) iter.Seq2[SecondName, report.Binding] {
	return func(yield func(SecondName, report.Binding) bool) {
		for _, b := range cl.NamesWithPrefix(keptPrefix(name)) {
			second, _ := ParseSecondName(b.Name)
			if second.IsKept() && second.BelongsTo(name) && !yield(second, b) {
				return
			}
		}
	}
}

// isKeptForSelf reports whether text is the second name of this device's last version of name.
func (pn *Pinner) isKeptForSelf(text string, name share.Name) bool {
	second, _ := ParseSecondName(text)
	return second.IsKeptFor(pn.self) && second.BelongsTo(name)
}

// listOtherPinners is ListOtherPinners, except that a kept version is never that of the device that has bound it.
func (pn *Pinner) listOtherPinners(ctx context.Context, cl Client, b report.Binding) (others []report.Peer, isOwn bool) {
	if second, _ := ParseSecondName(b.Name); second.IsKept() {
		return nil, second.IsOwnedBy(pn.self)
	}
	return ListOtherPinners(b, readPinnersHistory(ctx, cl, b.Name, b.ID), pn.self)
}

// keepForDevice pins v as the last version of a device, in place of an earlier such version.
func (pn *Pinner) keepForDevice(ctx context.Context, cl Client, v version, device report.Peer) (report.KeptVersion, error) {
	kept, found, err := findKept(ctx, cl, v.Name, device)
	if err != nil {
		return report.KeptVersion{}, err
	}
	if !found {
		kept.name = NameKept(v.Name, device, pn.aliasOf(device))
	}
	return report.KeptVersion{Name: string(kept.name), ID: v.ID, Device: device}, pinUnderSecondName(ctx, cl, v, kept.name)
}

// keepFirstForDevice pins v as the first version of a device. One from an earlier history of the name stays beside it.
func (pn *Pinner) keepFirstForDevice(ctx context.Context, cl Client, v version, device report.Peer) (report.KeptVersion, error) {
	kept := report.KeptVersion{ID: v.ID, Device: device, IsFirst: true}
	for n := 1; ; n++ {
		second := NameFirst(v.Name, device, pn.aliasOf(device), n)
		kept.Name = string(second)

		b, err := cl.Resolve(ctx, kept.Name, wire.ReadFresh)
		if errors.Is(err, wire.ErrNotFound) {
			return kept, pinUnderSecondName(ctx, cl, v, second)
		}
		if err != nil || b.ID == v.ID {
			return kept, err
		}
	}
}

func (pn *Pinner) aliasOf(device report.Peer) string {
	if pn.cfg.Aliases == nil {
		return ""
	}
	id, _ := peer.Decode(string(device)) // an invalid ID has no alias
	return pn.cfg.Aliases()[id]
}

func pinUnderSecondName(ctx context.Context, cl Client, v version, second share.Name) error {
	o := v.PinOptions
	o.Name = second
	o.Expect = report.ExpectAny
	_, err := cl.Pin(ctx, o)
	return err
}

// listHeld returns the versions of a name that release 0.3.0 has kept pinned because of a loss of files.
func listHeld(ctx context.Context, cl Client, name share.Name) (held []report.KeptVersion, _ error) {
	for _, second := range ListLossNames(name) {
		b, err := cl.Resolve(ctx, string(second), wire.ReadStale)
		switch {
		case err == nil:
			held = append(held, report.KeptVersion{Name: string(second), ID: b.ID})
		case !errors.Is(err, wire.ErrNotFound):
			return nil, err
		}
	}
	return held, nil
}

// releaseIfCurrent removes the name for a loss that the version id has undone. It returns the versions that are still held.
func releaseIfCurrent(ctx context.Context, cl Client, name share.Name, id content.ID) (rest []report.KeptVersion) {
	held, _ := listHeld(ctx, cl, name) // after an error, the next version reports them
	for _, k := range held {
		if k.ID != id || unpinIfBoundTo(ctx, cl, k.Name, id) != nil {
			rest = append(rest, k)
		}
	}
	return rest
}

func unpinIfBoundTo(ctx context.Context, cl Client, name string, id content.ID) error {
	b, err := cl.Resolve(ctx, name, wire.ReadFresh)
	if err == nil && b.ID == id {
		_, err = cl.Unpin(ctx, name, report.Expect(b.Index))
	}
	return err
}

// hasOwnKept reports whether a version of this device is kept under a second name, as far as this member knows.
func (pn *Pinner) hasOwnKept(cl Client, name share.Name) bool {
	for second := range listKept(cl, name) {
		if second.IsKeptFor(pn.self) {
			return true
		}
	}
	return false
}

// releaseOwnKept removes this device's second name, because its new version p has copies.
func (pn *Pinner) releaseOwnKept(ctx context.Context, cl Client, name share.Name, p report.Pin) error {
	kept, found, err := findKept(ctx, cl, name, pn.self)
	if !found {
		return err
	}
	current, err := cl.Resolve(ctx, string(name), wire.ReadFresh) // after findKept, because another device first keeps and then replaces
	isBeingReplaced := kept.ID == p.ID && isBoundAfter(ctx, cl, kept.name, current.Index)
	if err != nil || current.ID != p.ID || isBeingReplaced {
		return err
	}

	if kept.ID != p.ID && pn.isOnlyOfEndedHistory(cl, name) {
		if _, err := pn.keepFirstForDevice(ctx, cl, kept.version, pn.self); err != nil {
			return err
		}
	}
	return unpinIfBoundTo(ctx, cl, string(kept.name), kept.ID)
}

// isOnlyOfEndedHistory reports whether this device's last version has outlasted another device's unpin, and is also its first one.
// The name no longer has it as an earlier version then.
func (pn *Pinner) isOnlyOfEndedHistory(cl Client, name share.Name) bool {
	var last, first uint64
	for second, b := range listKept(cl, name) {
		switch {
		case second.IsKeptFor(pn.self):
			last = b.Index
		case second.IsFirstOf(pn.self):
			first = max(first, b.Index)
		}
	}

	end := replica.FindEnd(cl.History(string(name)))
	return first < last && last < end.Index && !pn.isSelf(end.By)
}

// releaseKeptOfLeavers removes the second names of name that are kept for devices that have left. After an error, the next
// version tries again.
func releaseKeptOfLeavers(ctx context.Context, cl Client, name share.Name) {
	for second, b := range listKept(cl, name) {
		if slices.ContainsFunc(cl.ListLeavers(), second.IsKeptFor) {
			unpinIfBoundTo(ctx, cl, b.Name, b.ID)
		}
	}
}

// isBoundAfter reports whether a name was bound after a log index. After an error it was.
func isBoundAfter(ctx context.Context, cl Client, name share.Name, index uint64) bool {
	b, err := cl.Resolve(ctx, string(name), wire.ReadFresh)
	return err != nil || b.Index > index
}

// underMainName turns the options of a pin with a second name into those that give the main name back to that version.
func underMainName(ctx context.Context, cl Client, o PinOptions) PinOptions {
	second, _ := ParseSecondName(string(o.Name))
	if main, ok := second.MainName(); ok {
		o.Name, o.Original = main, cl.OriginalOf(ctx, o.Name)
	}
	return o
}
