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
	other := nameOtherPin(o, old)
	if other == "" {
		return ""
	}

	switch before := old.Expiry(); {
	case expiresLater(before, o.Expires):
		return fmt.Sprintf("the same content is also pinned as %s, %s, so this name does not expire earlier; to remove it: p2pshare unpin", other, describeEnd(before))
	case expiresLater(o.Expires, before):
		return fmt.Sprintf("the same content is also pinned as %s, %s: that pin now also stays %s", other, describeEnd(before), describeEnd(o.Expires))
	}
	return ""
}

// ExplainUnchanged returns a note for the user if a request has fewer replicas or an earlier end than the pin keeps. It leaves
// the end of a content with several names to ExplainExpiry.
func ExplainUnchanged(o PinOptions, old report.Pin, replace bool) string {
	asksFewer := o.Replicas != 0 && o.Replicas < old.Replicas
	asksShorter := expiresLater(old.Expiry(), o.Expires)
	copies := fmt.Sprintf("%d copies", old.Replicas)
	if old.Replicas == report.ReplicasAll {
		copies = "a copy on every member"
	}

	const remedy = "run the same command with --replace"
	other := nameOtherPin(o, old)
	switch {
	case other != "" && asksFewer:
		return fmt.Sprintf("the same content is also pinned as %s, so it still asks for %s; for fewer, unpin that, and %s", other, copies, remedy)
	case other != "" || replace:
		return ""
	case asksFewer && asksShorter:
		return fmt.Sprintf("the pin still asks for %s, and stays %s; to lower both, %s", copies, describeEnd(old.Expiry()), remedy)
	case asksFewer:
		return fmt.Sprintf("the pin still asks for %s; for only %d, %s", copies, o.Replicas, remedy)
	case asksShorter:
		return fmt.Sprintf("the pin still stays %s; for the shorter time, %s", describeEnd(old.Expiry()), remedy)
	}
	return ""
}

// nameOtherPin returns for messages under what else than o.Name a content is pinned, or "".
func nameOtherPin(o PinOptions, old report.Pin) string {
	if len(old.Names) == 0 && o.Name != "" {
		return "its ID"
	}

	for _, name := range old.Names {
		form, err := share.LookupForm(name)
		if err != nil || form != o.Name.Lookup() {
			return share.Escape(name)
		}
	}
	return ""
}

func describeEnd(at time.Time) string {
	if at.IsZero() {
		return "permanently"
	}
	return "until " + at.Local().Format("2006-01-02 15:04:05")
}
