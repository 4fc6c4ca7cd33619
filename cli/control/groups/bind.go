package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// pinName pins the content o.ID under the name o.Name. If the name already refers to this content, pinName only updates the
// existing pin. If the name refers to another content, pinName fails, except in two cases: seen is the log
// index at which that content was bound, or seen is ExpectAny and replace is true. isSharedHere is true if this peer shares the
// content. previous is the content to which the name referred before, or zero.
func pinName(ctx context.Context, cl *coord.Client, o coord.PinOptions, seen coord.Expect, isSharedHere, replace bool) (index uint64, previous content.ID, err error) {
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
		}
		o.Expect = coord.Expect(conflict.Current) // Pin fails if another client has changed the name in the meantime
		index, err = pinNewVersion(ctx, cl, o, previous)
	}
	return index, previous, err
}

// pinNewVersion gives a new version as many replicas as the previous one has, unless o has a number.
func pinNewVersion(ctx context.Context, cl *coord.Client, o coord.PinOptions, previous content.ID) (index uint64, err error) {
	if o.Replicas == 0 && !previous.IsZero() {
		pins, _, err := cl.PinsOf(ctx, []content.ID{previous}, coord.ReadOptions{}, false)
		if err != nil {
			return 0, err
		}
		if len(pins) > 0 {
			o.Replicas = pins[0].Replicas
		}
	}
	return cl.Pin(ctx, o)
}

// updateExistingPin updates a pin whose name already refers to the requested content. It does nothing if the pin is as requested
// and this peer has pinned it before. If only other peers have pinned it, the pin is repeated, so that the history of the name
// shows that this peer needs the content, too.
func updateExistingPin(ctx context.Context, cl *coord.Client, o coord.PinOptions, old coord.Binding, isSharedHere, replace bool) (index uint64, err error) {
	pins, _, err := cl.PinsOf(ctx, []content.ID{o.ID}, coord.ReadOptions{}, false)
	if err != nil || len(pins) == 0 {
		return old.Index, err
	}
	known := o.Source == nil || o.Source.Peer == old.By || slices.Contains(listPinningPeers(cl, old.Name, o.ID), o.Source.Peer)
	stored := pins[0].Source.OriginalOf(o.Name)
	o.Original = cmp.Or(o.Original, stored)
	if !adaptToOldPin(&o, pins[0], replace) && known && o.Original == stored {
		return old.Index, nil
	}
	if !isSharedHere {
		o.Source = nil // nil keeps the existing source
	}
	o.Expect = coord.Expect(old.Index)
	return cl.Pin(ctx, o)
}

// listPinningPeers returns the peers that have pinned a content under a name, and have not unpinned it since. It reads the
// history of the name only back to the last time when the name referred to another content.
func listPinningPeers(cl *coord.Client, name string, id content.ID) (list []coord.Peer) {
	unpinned := map[coord.Peer]bool{}
	for _, b := range cl.History(name) {
		switch {
		case b.ID.IsZero():
			unpinned[b.By] = true
		case b.ID != id:
			return list
		case !unpinned[b.By] && !slices.Contains(list, b.By):
			list = append(list, b.By)
		}
	}
	return list
}

// adaptToOldPin adapts o to an existing pin, and reports whether that pin would change. Unless replace is true, a pin
// never gets fewer replicas or an earlier expiry.
func adaptToOldPin(o *coord.PinOptions, old coord.Pin, replace bool) (pinChanges bool) {
	expires := pinExpiry(old)
	if o.Replicas == 0 || !replace {
		o.Replicas = max(o.Replicas, old.Replicas)
	}
	if !replace && expiresLater(expires, o.Expires) {
		o.Expires = expires
	}
	return o.Replicas != old.Replicas || !o.Expires.Equal(expires)
}

// pinExpiry returns the time at which a pin ends. The zero time means never.
func pinExpiry(p coord.Pin) time.Time {
	if p.Expires == 0 {
		return time.Time{}
	}
	return time.UnixMilli(p.Expires)
}

// expiresLater reports whether the expiry a comes after b. The zero time means never.
func expiresLater(a, b time.Time) bool { return !b.IsZero() && (a.IsZero() || a.After(b)) }

// expiryNote returns a note for the user if a pin lasts longer than its user has requested. This happens if a
// content is pinned under several names, because all of them end at the latest expiry time.
func expiryNote(o coord.PinOptions, old coord.Pin) string {
	others := slices.DeleteFunc(slices.Clone(old.Names), func(name string) bool {
		form, err := share.LookupForm(name)
		return err == nil && form == o.Name.Lookup()
	})
	if len(others) == 0 && len(old.Names) > 0 {
		return ""
	}
	other := "its ID"
	if len(others) > 0 {
		other = share.Escape(others[0])
	}
	until := func(at time.Time) string {
		if at.IsZero() {
			return "permanently"
		}
		return "until " + at.Local().Format("2006-01-02 15:04:05")
	}
	switch before := pinExpiry(old); {
	case expiresLater(before, o.Expires):
		return fmt.Sprintf("the same content is also pinned as %s, %s, so this name does not expire earlier; to remove it: p2pshare unpin", other, until(before))
	case expiresLater(o.Expires, before):
		return fmt.Sprintf("the same content is also pinned as %s, %s: that pin now also stays %s", other, until(before), until(o.Expires))
	}
	return ""
}
