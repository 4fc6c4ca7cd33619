package synced

import (
	"cmp"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/synced/members"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A device that leaves a folder stays in the status until the user has seen that, because its copy is no longer kept up to date.

// noteFormerDevices records the other devices that only the set before has. The caller holds mu.
func (x *exchange) noteFormerDevices(before, now members.Set) {
	var left []report.FormerDevice
	for p, addition := range before.ByPeer {
		if !now.IncludesDevice(p) && p != x.syncer.Node.ID() {
			left = append(left, report.FormerDevice{Peer: p, Name: addition.Name})
		}
	}
	slices.SortFunc(left, func(a, b report.FormerDevice) int { return cmp.Compare(a.Peer, b.Peer) })

	isBack := func(d report.FormerDevice) bool { return now.IncludesDevice(d.Peer) }
	all := slices.DeleteFunc(slices.Concat(x.store.record.Former, left), isBack)
	x.store.record.Former = all[max(0, len(all)-members.DevicesMax):]
}

// describeFormerDevices returns the former devices with the names by which the user knows them. The caller holds mu.
func (x *exchange) describeFormerDevices() (shown []report.FormerDevice) {
	for _, d := range x.store.record.Former {
		d.Name = cmp.Or(string(x.syncer.Book.Petname(d.Peer)), names.Escape(d.Name), names.ShortPeer(d.Peer))
		shown = append(shown, d)
	}
	return shown
}

// DismissFormerDevice takes p off the list of the former devices of the folder at dir, if it is there.
func (s *Syncer) DismissFormerDevice(dir string, p peer.ID) error {
	f, err := s.findByDir(dir)
	if err != nil {
		return err
	}

	defer s.changed.Ring()
	f.store.mu.Lock()
	defer f.store.mu.Unlock()
	others := slices.Clone(f.store.record.Former) // copies of the record share the list
	f.store.record.Former = slices.DeleteFunc(others, func(d report.FormerDevice) bool { return d.Peer == p })
	return f.store.saveRecord()
}
