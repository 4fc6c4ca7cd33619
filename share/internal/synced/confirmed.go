package synced

import (
	"context"
	"maps"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// A device confirms its stamps with each answer that does not say "behind". The record keeps these confirmations, so they also count
// while the device is offline, and after a restart. One that is lost in a crash only delays the words "up to date".

// confirmation is what another device has said about its disk. Both sets are nil while that is unknown.
type confirmation struct {
	applied index.Known // it has nothing left to do for these changes
	kept    index.Known // the part of applied that counts for "up to date"; see confirmChanges
}

// isUnconfirmed reports whether the folder has other devices, and none of them has confirmed one of these changes.
// The caller holds mu.
func (x *exchange) isUnconfirmed(stamps index.Known) bool {
	for run, number := range stamps {
		if !x.isKeptElsewhere(index.Stamp{Run: run, Number: number}) {
			return len(x.devices) > 0
		}
	}
	return false
}

// isKeptElsewhere reports whether another device has confirmed a change. The caller holds mu.
func (x *exchange) isKeptElsewhere(stamp index.Stamp) bool {
	for _, d := range x.devices {
		if d.confirmed.kept.Has(stamp) {
			return true
		}
	}
	return false
}

// lacksChanges reports whether the device is known not to have applied some of these changes.
func (d *device) lacksChanges(stamps index.Known) bool {
	return d.confirmed.applied != nil && !d.confirmed.applied.Covers(stamps)
}

// forgetLostChanges is called with the first answer of a stream, because the device may have been restored from a backup.
// The caller holds mu.
func (x *exchange) forgetLostChanges(d *device, known index.Known) {
	if d.confirmed.applied == nil || !known.Covers(d.confirmed.applied) {
		d.confirmed.applied = d.confirmed.applied.Intersect(known)
		d.confirmed.kept = d.confirmed.kept.Intersect(known)
		x.hasUnsavedContacts = true
	}
}

// noteConfirmation records the answer to a pull. own has the stamps of this device. The caller holds mu.
func (x *exchange) noteConfirmation(d *device, answer messages.Message, own index.Known) {
	brought := index.Known{} // changes that come from elsewhere need no confirmation
	brought.Add(answer.IndexNews.Known.Beyond(own)...)
	x.addConfirmed(&d.confirmed.applied, brought)
	x.addConfirmed(&d.confirmed.kept, brought)

	if !answer.Behind {
		x.confirmChanges(d, answer.IndexNews.Known)
	}
}

// confirmChanges records that a device has applied changes. If it leaves files out, they count only after confirmSelections.
// The caller holds mu.
func (x *exchange) confirmChanges(d *device, stamps index.Known) {
	x.addConfirmed(&d.confirmed.applied, stamps)
	if d.keepsAll() {
		x.addConfirmed(&d.confirmed.kept, stamps)
	}
}

// addConfirmed adds stamps to a set of a confirmation. The caller holds mu.
func (x *exchange) addConfirmed(set *index.Known, stamps index.Known) {
	if set.Covers(stamps) {
		return
	}
	if *set == nil {
		*set = index.Known{}
	}
	set.AddAll(stamps)
	x.hasUnsavedContacts = true
}

// keepsAll reports whether the device takes every file.
func (d *device) keepsAll() bool {
	return !d.Partial && !d.Excludes
}

// hasDeviceThatKeepsAll reports whether another device takes every file. The caller holds mu.
func (x *exchange) hasDeviceThatKeepsAll() bool {
	for _, d := range x.devices {
		if d.keepsAll() {
			return true
		}
	}
	return false
}

// selection is what a device that leaves files out has last said.
type selection struct {
	applied index.Known // before the question, so that leftOut knows these changes
	leftOut map[names.Path]bool
}

// takes reports whether the device has this version of a file.
func (s selection) takes(p names.Path, stamp index.Stamp) bool {
	return s.applied.Has(stamp) && !index.IsAtOrBelowAny(p, s.leftOut)
}

// askForSelections adds the answers of the online devices, as far as a confirmation or the count of sole files depends on them.
// It returns how many have answered.
func (x *exchange) askForSelections(ctx context.Context, selections map[peer.ID]selection) (answers int) {
	for _, online := range x.listOnline() {
		var applied index.Known
		var matters bool
		x.store.withLock(func() {
			if d := x.devices[online.ID]; d != nil && !d.keepsAll() {
				applied = maps.Clone(d.confirmed.applied)
				matters = !x.hasDeviceThatKeepsAll() || x.isUnconfirmed(applied)
			}
		})
		if !matters {
			continue
		}

		if leftOut, err := x.askWhatIsLeftOut(ctx, online.ID); err == nil { // otherwise it is asked again after the next change
			selections[online.ID] = selection{applied, leftOut}
			answers++
		}
	}
	return answers
}

// confirmSelections lets the confirmation of a device count if it leaves out no file that still needs one.
func (x *exchange) confirmSelections(selections map[peer.ID]selection) {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	for p, s := range selections {
		d := x.devices[p]
		if d == nil || x.store.state == nil {
			continue
		}

		applied := s.applied.Intersect(d.confirmed.applied)
		if !d.confirmed.kept.Covers(applied) && !x.hasUnconfirmedFile(s, selections) {
			x.addConfirmed(&d.confirmed.kept, applied)
			x.wakeUp()
			x.syncer.changed.Ring()
		}
	}
}

// needsConfirmationOf is isUnconfirmed for a caller that does not hold mu.
func (x *exchange) needsConfirmationOf(stamps index.Known) (needs bool) {
	x.store.withLock(func() { needs = x.isUnconfirmed(stamps) })
	return needs
}

// hasUnconfirmedFile reports whether one device leaves out a file that still waits for another. A file that all leave out waits for
// nobody, and is counted instead. The caller holds mu.
func (x *exchange) hasUnconfirmedFile(one selection, selections map[peer.ID]selection) bool {
	for top := range one.leftOut {
		for p, v := range x.store.state.AtAndBelow(top) {
			if index.IsFile(v.ID) && !x.isKeptElsewhere(v.Stamp) && x.waitsForDevice(p, v.Stamp, selections) {
				return true
			}
		}
	}
	return false
}

// waitsForDevice reports whether no device has taken a version of a file, although one may. The caller holds mu.
func (x *exchange) waitsForDevice(p names.Path, stamp index.Stamp, selections map[peer.ID]selection) (waits bool) {
	for id, d := range x.devices {
		s := selections[id]
		if s.takes(p, stamp) {
			return false
		}
		waits = waits || d.keepsAll() || !index.IsAtOrBelowAny(p, s.leftOut)
	}
	return waits
}

// storeUnsavedContacts is called after each update, so that one write stores the answers of many devices.
func (x *exchange) storeUnsavedContacts() {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	if x.hasUnsavedContacts {
		x.saveDevices() // after an error, storeRecordIfChanged tries again
	}
}

// loadConfirmation returns what the record has stored for a contact.
func loadConfirmation(r *state.Record, c state.Contact) confirmation {
	return confirmation{applied: c.Applied.ApplyTo(r.Confirmed), kept: c.Kept.ApplyTo(r.Confirmed)}
}
