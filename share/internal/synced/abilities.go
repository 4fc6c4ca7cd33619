package synced

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Devices run different releases. Each says in its greeting what it can do, and what it needs from the other one.

// The abilities of this release, by their names in the protocol. The first release has none.
const (
	canPassFields  = "unknown_fields" // see unknown.go
	canReadNeeds   = "needs"          // see memberChange.Needs
	canManyChanges = "many_changes"   // accepts more than firstChangesMax changes of the members
	canManyRuns    = "many_runs"      // accepts more than firstRunsMax runs
)

var abilities = []string{canPassFields, canReadNeeds, canManyChanges, canManyRuns}

const (
	// firstChangesMax and firstRunsMax are the limits of the first release.
	firstChangesMax = 1024
	firstRunsMax    = 200_000

	abilitiesMax = 64 // in one list
)

var (
	errOutdated     = errors.New("it needs an update of p2pshare")
	errOutdatedHere = errors.New("this device needs an update of p2pshare to sync with it")
	errNeedsUpdate  = report.WithKey(refusal("this device needs an update of p2pshare for this folder"), "sync.needs_update", nil)
)

func hasAll(can, needs []string) bool {
	return !slices.ContainsFunc(needs, func(name string) bool { return !slices.Contains(can, name) })
}

func isValidAbilityList(list []string) bool {
	return len(list) <= abilitiesMax && !slices.ContainsFunc(list, func(name string) bool { return len(name) > nameBytesMax })
}

// noteAbilities records the greeting of a member. It returns errOutdatedHere if the member needs more than this release can do.
func (f *folder) noteAbilities(p peer.ID, hello summary) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if d := f.devices[p]; d != nil {
		if d.greeted = true; !slices.Equal(d.Can, hello.Can) {
			d.Can = hello.Can
			f.saveRecord()
		}
	}
	if !hasAll(abilities, hello.Needs) {
		return errOutdatedHere
	}
	return nil
}

// lacks reports whether the device is known to lack an ability.
func (d *device) lacks(ability string) bool {
	return (d.greeted || !d.Seen.IsZero()) && !slices.Contains(d.Can, ability)
}

// isOutdated reports whether the folder has grown beyond what a device can do. The caller holds mu.
func (f *folder) isOutdated(d *device) bool {
	return len(f.members.changes) > firstChangesMax && d.lacks(canManyChanges) ||
		f.state != nil && len(f.state.Known) > firstRunsMax && d.lacks(canManyRuns) ||
		len(f.members.unclear) > 0 && d.lacks(canReadNeeds)
}

// fitsFirstRelease reports whether the first release would accept one more device, and then the removal of each device.
func (m members) fitsFirstRelease() bool { return len(m.changes)+len(m.byPeer)+2 <= firstChangesMax }

// checkRoomForDevice returns ErrRefused if this device or another one would not accept a further addition.
func (f *folder) checkRoomForDevice() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.members.changes) >= changesMax || f.members.signed[f.syncer.Node.ID()] >= signedMax {
		return newRefusal("sync.too_many_changes", "%s has had too many devices: make the code on another device, or stop syncing it on all devices and begin again", names.Escape(f.dir))
	}
	for p, d := range f.devices {
		if name := f.nameDevice(p); d.lacks(canManyChanges) && !f.members.fitsFirstRelease() {
			err := refusal(fmt.Sprintf("%s needs an update of p2pshare before %s can have further devices", name, names.Escape(f.dir)))
			return report.WithKey(err, "sync.device_needs_update", report.Values{"device": name})
		}
	}
	return nil
}

// explainRefusals adds to s which devices need an update, and which removal has ended this device's membership. The caller holds mu.
func (f *folder) explainRefusals(s *report.Synced) {
	for i, shown := range s.Devices {
		switch d := f.devices[shown.Peer]; {
		case f.isOutdated(d):
			s.Devices[i].Problem = errOutdated.Error()
		case errors.Is(d.refusal, errMalformed) && !hasAll(abilities, d.Can):
			s.Devices[i].Problem = errOutdatedHere.Error()
		case d.refusal == errRemoved && d.ending.Inviter != "" && s.Err == errRemovedHere:
			s.Err = d.ending.explain()
		}
	}
	for _, p := range slices.Sorted(maps.Keys(f.members.unclear)) {
		if p == f.syncer.Node.ID() {
			s.State, s.Err = report.FollowWaiting, errNeedsUpdate
		} else {
			s.Devices = append(s.Devices, report.SyncedDevice{Peer: p, Name: names.Escape(f.members.unclear[p].Name), Problem: errOutdatedHere.Error()})
		}
	}
}
