package pinning

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Existing is a pin whose name already refers to the content that a request pins.
type Existing struct {
	Pin     report.Pin
	Binding report.Binding   // of the name
	History []report.Binding // of the name, newest first
}

// PinAgain returns the options that update an existing pin. isNeeded is false if the pin is as requested and this peer has
// pinned it before. If only other peers have pinned it, the pin is repeated, so that the history of the name shows that this
// peer also needs the content.
func PinAgain(o PinOptions, old Existing, isSharedHere, replace bool) (_ PinOptions, isNeeded bool) {
	pinners := append(ListPinners(old.History, o.ID), old.Binding.By)
	isNewPinner := o.Source != nil && !slices.Contains(pinners, o.Source.Peer)
	stored := old.Pin.Source.OriginalOf(o.Name)
	o.Original = cmp.Or(o.Original, stored)
	pinChanges := adaptToOldPin(&o, old.Pin, replace)
	if !isSharedHere {
		o.Source = nil // nil keeps the existing source
	}
	o.Expect = report.Expect(old.Binding.Index)
	return o, pinChanges || isNewPinner || o.Original != stored
}

// ListPinners returns the peers that have pinned a content under a name, and have not unpinned it since. It reads the
// history of the name only back to the last time when the name referred to another content.
func ListPinners(history []report.Binding, id content.ID) (list []report.Peer) {
	unpinned := map[report.Peer]bool{}
	for _, b := range history {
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

// ChangesTerms reports whether a request that replaces a pin gives it another number of replicas or another end.
func ChangesTerms(o PinOptions, old report.Pin) bool { return adaptToOldPin(&o, old, true) }

// adaptToOldPin adapts o to an existing pin, and reports whether that pin would change. Unless replace is true, a pin
// never gets fewer replicas or an earlier expiry.
func adaptToOldPin(o *PinOptions, old report.Pin, replace bool) (pinChanges bool) {
	expires := old.Expiry()
	if o.Replicas == 0 || !replace {
		o.Replicas = max(o.Replicas, old.Replicas)
	}
	if !replace && expiresLater(expires, o.Expires) {
		o.Expires = expires
	}
	return o.Replicas != old.Replicas || !o.Expires.Equal(expires)
}

// expiresLater reports whether the expiry a comes after b. The zero time means never.
func expiresLater(a, b time.Time) bool { return !b.IsZero() && (a.IsZero() || a.After(b)) }

// ExplainExpiry returns a note for the user if a pin lasts longer than its user has requested. This happens if a
// content is pinned under several names, because all of them end at the latest expiry time.
func ExplainExpiry(o PinOptions, old report.Pin) string {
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
	switch before := old.Expiry(); {
	case expiresLater(before, o.Expires):
		return fmt.Sprintf("the same content is also pinned as %s, %s, so this name does not expire earlier; to remove it: p2pshare unpin", other, until(before))
	case expiresLater(o.Expires, before):
		return fmt.Sprintf("the same content is also pinned as %s, %s: that pin now also stays %s", other, until(before), until(o.Expires))
	}
	return ""
}
