package pinning

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// PinName pins the content o.ID under the name o.Name. If the name already refers to this content, PinName only updates the
// existing pin. If the name refers to another content, PinName fails, except in two cases: seen is the log
// index at which that content was bound, or seen is ExpectAny and replace is true. isSharedHere is true if this peer shares the
// content. protect is called before the name moves, and may refuse that. previous is the content to which the name referred
// before, or zero.
func PinName(ctx context.Context, cl Client, o PinOptions, seen report.Expect, isSharedHere, replace bool, protect protectFunc) (index uint64, previous content.ID, err error) {
	for try := 1; ; try++ {
		index, previous, err = tryPinName(ctx, cl, o, seen, isSharedHere, replace, protect)
		hasLostRace := seen == report.ExpectAny && replace && errors.Is(err, wire.ErrConflict)
		if !hasLostRace || try == replaceTries {
			return index, previous, err
		}
	}
}

// replaceTries allows for the nightly jobs of several devices, which replace the same name at the same time.
const replaceTries = 3

type protectFunc func(context.Context, report.Binding) error

func tryPinName(ctx context.Context, cl Client, o PinOptions, seen report.Expect, isSharedHere, replace bool, protect protectFunc) (index uint64, previous content.ID, err error) {
	index, err = cl.Pin(ctx, o)
	var conflict *wire.AnswerError
	isTaken := errors.Is(err, wire.ErrConflict) && errors.As(err, &conflict)
	if !isTaken {
		return index, previous, err
	}

	if conflict.Binding != nil && conflict.Binding.ID == o.ID {
		index, err = updateExistingPin(ctx, cl, o, *conflict.Binding, isSharedHere, replace)
		return index, o.ID, err
	}

	mayReplace := (seen == report.ExpectAny && replace) || seen == report.Expect(conflict.Current)
	if !mayReplace {
		return index, previous, err
	}
	if conflict.Binding != nil {
		previous = conflict.Binding.ID
		if err := protect(ctx, *conflict.Binding); err != nil {
			return 0, previous, err
		}
	}

	o.Expect = report.Expect(conflict.Current) // Pin fails if another client has changed the name in the meantime
	index, err = pinNewVersion(ctx, cl, o, previous)
	return index, previous, err
}

// pinNewVersion gives a new version as many replicas as the previous one has, unless o has a number, and on the same members.
func pinNewVersion(ctx context.Context, cl Client, o PinOptions, previous content.ID) (index uint64, err error) {
	if !previous.IsZero() {
		pins, err := cl.PinsOf(ctx, []content.ID{previous}, wire.ReadFresh)
		if err != nil {
			return 0, err
		}
		if len(pins) > 0 {
			o.Replicas = cmp.Or(o.Replicas, pins[0].Replicas)
			o.Source = cl.PlaceBeside(o, pins[0])
		}
	}
	return cl.Pin(ctx, o)
}

// updateExistingPin updates a pin whose name already refers to the requested content, if PinAgain finds a need.
func updateExistingPin(ctx context.Context, cl Client, o PinOptions, old report.Binding, isSharedHere, replace bool) (index uint64, err error) {
	pins, err := cl.PinsOf(ctx, []content.ID{o.ID}, wire.ReadFresh)
	if err != nil || len(pins) == 0 {
		return old.Index, err
	}

	existing := Existing{Pin: pins[0], Binding: old, History: cl.History(old.Name)}
	again, isNeeded := PinAgain(o, existing, isSharedHere, replace)
	if !isNeeded {
		return old.Index, nil
	}
	return cl.Pin(ctx, again)
}

func (r *replacer) explainConflict(err error) error {
	pn := r.pinner
	var conflict *wire.AnswerError
	if !errors.Is(err, wire.ErrConflict) || !errors.As(err, &conflict) || conflict.Binding == nil {
		return err
	}

	b := conflict.Binding
	hint := "pin the new version with --replace; to keep both pinned, give this one another --name"
	var owner share.Values
	if !pn.isSelf(b.By) {
		hint = "to keep both, pin yours with another --name; --replace takes the name"
		if !r.client.HasLeft(b.By) && r.here.downloaded != b.ID {
			hint += ", and the other one stays pinned under a second name"
		}
		owner = pn.ownerValues(b.By)
	}

	pinnedAt := time.UnixMilli(b.At).Local().Format("2006-01-02 15:04")
	return Errorf(wire.ErrConflict, "%q already refers to %s in the group (since log index %d): %s pinned it on %s",
		share.Escape(string(r.new.Name)), b.ID.Short(), b.Index, pn.peerDisplayName(b.By), pinnedAt).
		WithHint("%s", hint).OfKind(kindPinConflict).WithKey("", owner)
}
