package node

import (
	"context"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// A bootstrap peer that is configured without an ID is trusted on first use: the data directory remembers the ID that has
// answered at its address. Another ID is reported and still used, because a bootstrap peer can't forge or read files.

// BootstrapIDsFile is the file of the data directory with the remembered IDs of bootstrap peers.
const BootstrapIDsFile = "bootstrap-ids.json"

const (
	bootstrapIDsMax   = 256
	bootstrapIDsBytes = 1 << 20
)

// BootstrapChange reports that a bootstrap peer has another ID than at the first contact, or than in its configured address.
type BootstrapChange struct {
	Addr     ma.Multiaddr
	Was, Now peer.ID
}

// bootstrapIDs is the content of BootstrapIDsFile.
type bootstrapIDs struct {
	Version int                `json:"v"`
	IDs     map[string]peer.ID `json:"ids"` // by multiaddr
}

// compareBootstrapID compares p with the ID that the data directory dir has for its address. It stores p's ID if there is
// none, or if replace is true. The result is the earlier ID.
func compareBootstrapID(dir string, p peer.AddrInfo, replace bool) (was peer.ID, err error) {
	path := filepath.Join(dir, BootstrapIDsFile)
	addr := p.Addrs[0].String()
	saved, _ := osfile.LoadJSON[bootstrapIDs](path, bootstrapIDsBytes) // a damaged file is set aside, and doctor names it
	was = saved.IDs[addr]
	if was == p.ID || (was != "" && !replace) {
		return was, nil
	}
	ids := map[string]peer.ID{}
	maps.Copy(ids, saved.IDs)
	limit.MakeRoom(ids, bootstrapIDsMax)
	ids[addr] = p.ID
	data, err := json.Marshal(bootstrapIDs{1, ids})
	if err != nil {
		return was, err
	}
	return was, WriteFile(path, data)
}

// RememberBootstrapPeer makes p's ID the expected one for its first address, in the data directory dir. It returns the ID
// that was expected before, or "".
func RememberBootstrapPeer(dir string, p peer.AddrInfo) (was peer.ID, err error) {
	return compareBootstrapID(dir, p, true)
}

// BootstrapChanges returns the bootstrap peers that have answered with an unexpected ID.
func (n *Node) BootstrapChanges() []BootstrapChange { return n.bootstrapper.listChanges() }

func (b *bootstrapper) listChanges() []BootstrapChange {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.changes)
}

// checkID reports a change if p, which has answered at its first address, is not the expected peer.
func (b *bootstrapper) checkID(p peer.AddrInfo) {
	i := slices.IndexFunc(b.Peers, func(set peer.AddrInfo) bool { return haveSameFirstAddr(set, p) })
	if i < 0 || len(p.Addrs) == 0 || netaddr.Has(p.Addrs[0], ma.P_DNSADDR) { // the DNS names these peers
		return
	}
	change := BootstrapChange{Addr: p.Addrs[0], Was: b.Peers[i].ID, Now: p.ID}
	if change.Was == "" && b.Dir != "" {
		var err error
		b.remembering.Lock()
		change.Was, err = compareBootstrapID(b.Dir, p, false)
		b.remembering.Unlock()
		if err != nil {
			b.Log.Warn("the ID of a bootstrap peer can't be saved", "err", err)
		}
	}
	changed := change.Was != "" && change.Was != change.Now
	b.mu.Lock()
	b.changes = slices.DeleteFunc(b.changes, func(c BootstrapChange) bool { return c.Addr.Equal(change.Addr) })
	if changed {
		b.changes = append(b.changes, change)
	}
	b.mu.Unlock()
	if changed && b.IDChanged != nil {
		b.IDChanged(change)
	}
}

// TryBootstrapPeers connects to the bootstrap peers of cfg with a temporary identity, so that it also works beside a
// running peer. It uses only the fields Bootstrap, NetworkKey and Proxy. It returns the peers that this peer could
// use, and the others. ctx needs a deadline.
func TryBootstrapPeers(ctx context.Context, cfg Config) (usable []peer.AddrInfo, absent Absent, err error) {
	n, err := New(ctx, Config{Role: RoleVisitor, Listen: []ma.Multiaddr{}, NoMulticast: true,
		Bootstrap: cfg.Bootstrap, NetworkKey: cfg.NetworkKey, Proxy: cfg.Proxy, Machine: cfg.Machine})
	if err != nil {
		return nil, absent, err
	}
	var running sync.WaitGroup
	defer running.Wait()
	defer n.Close()
	running.Go(func() { n.Run(ctx) }) // without listeners, it ends only with ctx or Close
	absent = n.CallBootstrapPeers(ctx)
	isUnusable := func(p peer.AddrInfo) bool { return !n.rollCall.canUseBootstrapPeer(p.ID) }
	return slices.DeleteFunc(slices.Clone(n.bootstrapper.knownPeers()), isUnusable), absent, nil
}
