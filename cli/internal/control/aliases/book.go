// Package aliases remembers the names that other devices give themselves, so that a device has a name while it is offline.
// A [Book] learns them from the local network, and asks the members of groups (members.go). It also remembers where a
// probe has found a device (probed.go).
//
// Any device can choose any alias. So an alias is untrusted text, and proves nothing.
package aliases

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// FileName is the file in the data directory with the aliases: a JSON list, with the latest change last.
const FileName = "device-names.json"

const (
	aliasBytesMax = 64
	entriesMax    = 1000 // a stranger can make any number of identities
	fileBytesMax  = 4 << 20
	savePause     = 2 * time.Second // shortest time between two writes
)

type entry struct {
	Peer   peer.ID    `json:"peer"`
	Alias  string     `json:"alias"`
	Probed netip.Addr `json:"probed,omitzero"` // where a probe has last found the device
}

// Config has what a Book needs of its peer.
type Config struct {
	Home string // the data directory
	Node *node.Node
	// Members returns the other members of this peer's groups.
	Members func(context.Context) []peer.ID
	Log     *slog.Logger
}

// Book has the last known alias of each device. It is safe for concurrent use.
type Book struct {
	cfg     Config
	unsaved chan struct{} // has an element if entries differ from the file

	mu      sync.Mutex
	entries []entry   // guarded by mu
	members []peer.ID // guarded by mu; their entries are never dropped
}

// Open reads the book of a peer. Call it before the node runs.
func Open(cfg Config) *Book {
	entries, err := osfile.LoadJSON[[]entry](filepath.Join(cfg.Home, FileName), fileBytesMax)
	if err != nil {
		cfg.Log.Warn("reading the names of devices failed", "err", err)
	}
	b := &Book{cfg: cfg, entries: entries, unsaved: make(chan struct{}, 1)}
	cfg.Node.Handle(protocolID, node.HandlerConfig{PerPeer: 2, Total: 32}, b.answerMember)
	return b
}

// Read returns the aliases that the peer of a data directory has saved. A missing or damaged file has none.
func Read(home string) map[peer.ID]string {
	var entries []entry
	if osfile.ReadJSON(filepath.Join(home, FileName), fileBytesMax, &entries) != nil {
		return nil
	}
	return indexByPeer(entries)
}

// All returns the aliases, including this peer's own. A nil Book has none.
func (b *Book) All() map[peer.ID]string {
	if b == nil {
		return nil
	}
	b.recordNeighbors(b.cfg.Node.Neighbors())
	b.mu.Lock()
	all := indexByPeer(b.entries)
	b.mu.Unlock()
	all[b.cfg.Node.ID()] = b.cfg.Node.Alias()
	return all
}

func indexByPeer(entries []entry) map[peer.ID]string {
	all := make(map[peer.ID]string, len(entries))
	for _, e := range entries {
		all[e.Peer] = e.Alias
	}
	return all
}

// Run learns and saves aliases until ctx ends.
func (b *Book) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { b.keepAskingMembers(ctx) })
	wg.Go(func() {
		for neighbors := range b.cfg.Node.WatchNeighbors(ctx) {
			b.recordNeighbors(neighbors)
		}
	})
	for chans.Await(ctx, b.unsaved) == nil {
		b.saveEntries()
		chans.Await(ctx, time.After(savePause)) // the loop also ends with ctx
	}
	wg.Wait()
	if len(b.unsaved) > 0 {
		b.saveEntries()
	}
}

func (b *Book) recordNeighbors(neighbors []node.Neighbor) {
	for _, n := range neighbors {
		b.recordAlias(n.ID, n.Alias)
	}
}

// recordAlias ignores an invalid alias. If the book is full, it drops the oldest entry that is not a member's.
func (b *Book) recordAlias(p peer.ID, alias string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	isKnown := slices.ContainsFunc(b.entries, func(e entry) bool { return e.Peer == p && e.Alias == alias })
	if alias == "" || len(alias) > aliasBytesMax || !utf8.ValidString(alias) || isKnown {
		return
	}
	b.entries = append(slices.DeleteFunc(b.entries, func(e entry) bool { return e.Peer == p }), entry{Peer: p, Alias: alias})
	oldest := slices.IndexFunc(b.entries, func(e entry) bool { return !slices.Contains(b.members, e.Peer) })
	if len(b.entries) > entriesMax && oldest >= 0 {
		b.entries = slices.Delete(b.entries, oldest, oldest+1)
	}
	chans.TrySend(b.unsaved, struct{}{})
}

func (b *Book) saveEntries() {
	b.mu.Lock()
	data, err := json.Marshal(b.entries)
	b.mu.Unlock()
	if err == nil {
		err = osfile.WriteFile(filepath.Join(b.cfg.Home, FileName), data)
	}
	if err != nil {
		b.cfg.Log.Warn("saving the names of devices failed", "err", err)
	}
}
