package groups

import (
	"cmp"
	"context"
	"errors"

	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share/content"
)

// pinName pins the content o.ID under the name o.Name. If the name already refers to this content, pinName only updates the
// existing pin. If the name refers to another content, pinName fails, except in two cases: seen is the log
// index at which that content was bound, or seen is ExpectAny and replace is true. isSharedHere is true if this peer shares the
// content. protect is called before the name moves, and may refuse that. previous is the content to which the name referred
// before, or zero.
func pinName(ctx context.Context, cl *coord.Client, o coord.PinOptions, seen coord.Expect, isSharedHere, replace bool, protect protectFunc) (index uint64, previous content.ID, err error) {
	for try := 1; ; try++ {
		index, previous, err = tryPinName(ctx, cl, o, seen, isSharedHere, replace, protect)
		hasLostRace := seen == coord.ExpectAny && replace && errors.Is(err, coord.ErrConflict)
		if !hasLostRace || try == replaceTries {
			return index, previous, err
		}
	}
}

// replaceTries allows for the nightly jobs of several devices, which replace the same name at the same time.
const replaceTries = 3

type protectFunc func(context.Context, coord.Binding) error

func tryPinName(ctx context.Context, cl *coord.Client, o coord.PinOptions, seen coord.Expect, isSharedHere, replace bool, protect protectFunc) (index uint64, previous content.ID, err error) {
	index, err = cl.Pin(ctx, o)
	var conflict *coord.AnswerError
	taken := errors.Is(err, coord.ErrConflict) && errors.As(err, &conflict)
	switch {
	case taken && conflict.Binding != nil && conflict.Binding.ID == o.ID:
		index, err = updateExistingPin(ctx, cl, o, *conflict.Binding, isSharedHere, replace)
		return index, o.ID, err
	case taken && (seen == coord.ExpectAny && replace || seen == coord.Expect(conflict.Current)):
		if conflict.Binding != nil {
			previous = conflict.Binding.ID
			if err := protect(ctx, *conflict.Binding); err != nil {
				return 0, previous, err
			}
		}
		o.Expect = coord.Expect(conflict.Current) // Pin fails if another client has changed the name in the meantime
		index, err = pinNewVersion(ctx, cl, o, previous)
	}
	return index, previous, err
}

// pinNewVersion gives a new version as many replicas as the previous one has, unless o has a number, and on the same members.
func pinNewVersion(ctx context.Context, cl *coord.Client, o coord.PinOptions, previous content.ID) (index uint64, err error) {
	if !previous.IsZero() {
		pins, _, err := cl.PinsOf(ctx, []content.ID{previous}, coord.ReadOptions{}, false)
		if err != nil {
			return 0, err
		}
		if len(pins) > 0 {
			o.Replicas = cmp.Or(o.Replicas, pins[0].Replicas)
			o.Source = cl.PlaceBeside(ctx, o, pins[0])
		}
	}
	return cl.Pin(ctx, o)
}

// updateExistingPin updates a pin whose name already refers to the requested content, if pinning.PinAgain finds a need.
func updateExistingPin(ctx context.Context, cl *coord.Client, o coord.PinOptions, old coord.Binding, isSharedHere, replace bool) (index uint64, err error) {
	pins, _, err := cl.PinsOf(ctx, []content.ID{o.ID}, coord.ReadOptions{}, false)
	if err != nil || len(pins) == 0 {
		return old.Index, err
	}
	existing := pinning.Existing{Pin: pins[0], Binding: old, History: cl.History(old.Name)}
	o, isNeeded := pinning.PinAgain(o, existing, isSharedHere, replace)
	if !isNeeded {
		return old.Index, nil
	}
	return cl.Pin(ctx, o)
}
