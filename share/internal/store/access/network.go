package access

import (
	"cmp"
	"errors"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// A share that was added or downloaded in a closed network stays in that network. A peer keeps its network while it runs. So
// the shares are judged once, before it starts, however its key has changed or gone missing.

// NetworkHistory has what only the owner of the settings can know about the networks of a peer.
type NetworkHistory struct {
	// First is the closed network of the shares of version 0.1.0, which recorded none. Zero: the network of this start.
	First report.Network `json:"first,omitempty"`
	// Replaced maps a network to the one that continues it with a new key.
	Replaced map[report.Network]report.Network `json:"replaced,omitempty"`
}

// MayServe reports whether the shares of the network home may be served in the network now.
func (h NetworkHistory) MayServe(home, now report.Network) bool {
	for range len(h.Replaced) { // the replacements may form a circle
		if home != now {
			home = cmp.Or(h.Replaced[home], home)
		}
	}
	return home == "" || home == now
}

// judgeShare returns the record of a share after its peer has moved from the network last to the network now.
func (h NetworkHistory) judgeShare(r catalog.Record, last, now report.Network) catalog.Record {
	if r.Scope.To != "" { // it is for certain devices, wherever they are
		return r
	}
	home := cmp.Or(r.HeldBack, last)
	if r.WasOpen {
		home = ""
	}
	r.WasOpen = home == "" && now != ""
	r.HeldBack = home
	if h.MayServe(home, now) {
		r.HeldBack = ""
	}
	return r
}

// EnterNetwork holds back the shares of other closed networks than now, and releases those of now.
func EnterNetwork(c *catalog.Catalog, now report.Network, h NetworkHistory) error {
	last, known, err := c.Network()
	if err != nil || (known && last == now) {
		return err
	}
	if !known {
		last = cmp.Or(h.First, now)
	}
	if !h.MayServe(last, now) { // a withdrawal has the name of its share
		if err := c.PruneWithdrawals(func([]byte) bool { return false }); err != nil {
			return err
		}
	}
	err = disk.NoSpace(c.ChangeNetwork(now, func(r catalog.Record) catalog.Record { return h.judgeShare(r, last, now) }))
	if last == "" && now == "" && errors.Is(err, report.ErrNoSpace) {
		return nil // no share needs protection
	}
	return err
}
