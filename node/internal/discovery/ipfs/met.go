package ipfs

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

const (
	metFile  = "ipfs-peers.json"
	metMax   = 16             // number of stored peers; all are dialled at the next start
	metAddrs = 4              // stored addresses of each peer
	metDelay = time.Minute    // time until the first write of the file
	metEvery = 12 * time.Hour // time between two writes; long, so that the disk can sleep
	metBytes = 64 << 10
)

// metPeers is the content of metFile: servers of the DHT to which this peer was connected. The next run
// enters the DHT through them, instead of the few bootstrap peers that all programs use.
type metPeers struct {
	Entries []string `json:"entries"` // IDs of the DHT's bootstrap peers in the run that wrote the file
	Peers   []string `json:"peers"`   // the servers, as multiaddrs with /p2p/ID
	// Private is true if that run was in a private network. Earlier versions don't write it.
	Private bool `json:"private,omitempty"`
}

// loadSavedPeers returns the peers that the last run of this program has stored. It returns none if the last run
// used other bootstrap peers, and one of the two runs is in a private network. Public bootstrap peers come and go, but
// all lead to the same network.
func (p *Client) loadSavedPeers() []peer.AddrInfo {
	if p.Dir == "" {
		return nil
	}
	kept, err := readSavedPeers(filepath.Join(p.Dir, metFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.Log.Warn("read the peers that were met", "err", err)
	}
	if err != nil || ((p.private || kept.Private) && !slices.Equal(kept.Entries, bootstrapIDs(p.Entries))) {
		return nil
	}
	var addrs []ma.Multiaddr
	for _, text := range kept.Peers[:min(len(kept.Peers), metMax*metAddrs)] {
		if a, err := ma.NewMultiaddr(text); err == nil && len(p.allowedAddrs([]ma.Multiaddr{a})) == 1 {
			addrs = append(addrs, a)
		}
	}
	peers, err := peer.AddrInfosFromP2pAddrs(addrs...)
	if err != nil { // an address has no peer ID
		return nil
	}
	return peers[:min(len(peers), metMax)]
}

func readSavedPeers(path string) (kept metPeers, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return kept, err
	}
	if info.Size() > metBytes {
		return kept, errors.New(path + " is too long")
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return kept, err
	}
	return kept, json.Unmarshal(data, &kept)
}

func bootstrapIDs(entries []peer.AddrInfo) []string {
	var ids []string
	for _, e := range entries {
		ids = append(ids, e.ID.String())
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// keepSavingPeers stores peers of the routing table for the next start, at intervals and when ctx ends.
func (p *Client) keepSavingPeers(ctx context.Context) {
	if p.Dir == "" || chans.Await(ctx, p.entered) != nil {
		return
	}
	for wait := metDelay; ctx.Err() == nil; wait = metEvery {
		lifecycle.Sleep(ctx, wait)
		if err := p.savePeers(); err != nil {
			p.Log.Warn("keep the peers that were met", "err", err)
		}
	}
}

// savePeers stores a random selection of the peers in the routing table.
func (p *Client) savePeers() error {
	kept := metPeers{Entries: bootstrapIDs(p.Entries), Private: p.private}
	table := p.dht.RoutingTable().ListPeers()
	rand.Shuffle(len(table), func(i, j int) { table[i], table[j] = table[j], table[i] })
	count := 0
	for _, q := range table {
		if count == metMax {
			break
		}
		addrs := slices.DeleteFunc(p.allowedAddrs(p.Host.Peerstore().Addrs(q)), netaddr.Relayed)
		if len(addrs) == 0 {
			continue
		}
		full, err := peer.AddrInfoToP2pAddrs(&peer.AddrInfo{ID: q, Addrs: addrs[:min(len(addrs), metAddrs)]})
		if err != nil {
			return err
		}
		for _, a := range full {
			kept.Peers = append(kept.Peers, a.String())
		}
		count++
	}
	if count == 0 {
		return nil
	}
	data, err := json.MarshalIndent(kept, "", "  ")
	if err != nil {
		return err
	}
	return osfile.WriteFile(filepath.Join(p.Dir, metFile), append(data, '\n'))
}
