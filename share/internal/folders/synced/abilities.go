package synced

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/folders/synced/members"
	"github.com/p2pshare/p2pshare/share/internal/folders/synced/messages"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Devices run different releases. Each says in its greeting what it can do, and what it needs from the other one.

var (
	errNeedsUpdate = report.WithKey(refusal("this device needs an update of p2pshare for this folder"), "sync.needs_update", nil)
)

// noteAbilities records the greeting of a member. It returns messages.ErrOutdatedHere if the member needs more than this release can do.
func (x *exchange) noteAbilities(p peer.ID, hello messages.Summary) error {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	if d := x.devices[p]; d != nil {
		if hello.Reading {
			d.Seen = time.Now().UTC()
		}
		d.greeted = true
		d.paused = hello.Paused
		if hello.Op != messages.OpHello { // only an answer says it
			d.reading = hello.Reading
		}
		if !slices.Equal(d.Can, hello.Can) {
			d.Can = hello.Can
			x.saveDevices()
		}
	}
	if !members.HasAll(members.Abilities, hello.Needs) {
		return messages.ErrOutdatedHere
	}
	return nil
}

// lacks reports whether the device is known to lack an ability.
func (d *device) lacks(ability string) bool {
	return (d.greeted || !d.Seen.IsZero()) && !slices.Contains(d.Can, ability)
}

// isOutdated reports whether the folder has grown beyond what a device can do. The caller holds mu.
func (x *exchange) isOutdated(d *device) bool {
	return (len(x.members.Changes) > members.FirstChangesMax && d.lacks(members.CanManyChanges)) ||
		(x.store.state != nil && len(x.store.state.Known) > members.FirstRunsMax && d.lacks(members.CanManyRuns)) ||
		(len(x.members.Unclear) > 0 && d.lacks(members.CanReadNeeds))
}

// checkRoomForDevice returns ErrRefused if this device or another one would not accept a further addition.
func (x *exchange) checkRoomForDevice() error {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	if len(x.members.Changes) >= members.ChangesMax || x.members.Signed[x.syncer.Node.ID()] >= members.SignedMax {
		return newRefusal("sync.too_many_changes", "%s has had too many devices: make the code on another device, or stop syncing it on all devices and begin again", names.Escape(x.dir))
	}
	for p, d := range x.devices {
		if name := x.nameDevice(p); d.lacks(members.CanManyChanges) && !x.members.FitsFirstRelease() {
			err := refusal(fmt.Sprintf("%s needs an update of p2pshare before %s can have further devices", name, names.Escape(x.dir)))
			return report.WithKey(err, "sync.device_needs_update", report.Values{"device": name})
		}
	}
	return nil
}

// explainRefusals adds to s which devices need an update, and which removal has ended this device's membership. The caller holds mu.
func (x *exchange) explainRefusals(s *report.Synced) {
	for i, shown := range s.Devices {
		switch d := x.devices[shown.Peer]; {
		case x.isOutdated(d):
			s.Devices[i].Problem = messages.ErrOutdated.Error()
		case errors.Is(d.refusal, messages.ErrMalformed) && !members.HasAll(members.Abilities, d.Can):
			s.Devices[i].Problem = messages.ErrOutdatedHere.Error()
		case d.refusal == messages.ErrRemoved && d.ending.Inviter != "" && s.Err == errRemovedHere:
			s.Err = explainEnding(d.ending)
		}
	}
	for _, p := range slices.Sorted(maps.Keys(x.members.Unclear)) {
		if p == x.syncer.Node.ID() {
			s.State = report.FollowWaiting
			s.Err = errNeedsUpdate
		} else {
			s.Devices = append(s.Devices, report.SyncedDevice{Peer: p, Name: names.Escape(x.members.Unclear[p].Name), Problem: messages.ErrOutdatedHere.Error()})
		}
	}
}

// explainEnding tells the user why this device is no member, although nobody has removed it.
func explainEnding(e members.Ending) error {
	inviter := names.EscapeCut(e.Inviter, members.NameBytesMax)
	by := names.EscapeCut(e.By, members.NameBytesMax)
	text := fmt.Sprintf("%s has removed %s without knowing that this device had joined through it; this device needs a new code to join again", by, inviter)
	return report.WithKey(refusal(text), "sync.inviter_removed", report.Values{"device": by, "inviter": inviter})
}
