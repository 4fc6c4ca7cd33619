package coord

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/pins/pinning"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Start is like share.Start, for a peer that also takes part in groups. The node, the library and the groups
// are running when it returns. The library also looks up names in the groups, and stores their replicas
// unless c.Store is set. n.Dir or c.Dir must be set, because groups are stored on disk.
//
// The peer's Close also closes the Coord. If the peer stops because of an error, the peer's Wait returns that error.
func Start(ctx context.Context, n node.Config, l share.Config, c Config) (*share.Peer, *Coord, error) {
	var groups *Coord
	open := Connect(&l, c, false)
	openGroups := func(n *node.Node, library *share.Library) (_ share.Part, err error) {
		groups, err = open(n, library)
		return groups, err
	}
	openPinner := func(*node.Node, *share.Library) (share.Part, error) { return pinnerPart{groups.pinner}, nil }
	p, err := share.Start(ctx, n, l, openGroups, openPinner)
	if err != nil {
		return nil, nil, err
	}
	return p, groups, nil
}

// pinnerPart implements share.Part.
type pinnerPart struct{ pinner *Pinner }

func (p pinnerPart) Run(ctx context.Context) error {
	p.pinner.Run(ctx)
	return nil
}

func (pinnerPart) Close() error { return nil }

// Connect connects groups and a library, for Start and for the daemon. It sets the callbacks of l that ask the groups, unless
// they are set. The caller opens the library with l, and passes it to the returned function before the node runs. Without that
// call, the peer is in no group. The library of an offline peer looks up no names in the groups.
func Connect(l *share.Config, config Config, offline bool) (open func(*node.Node, *share.Library) (*Coord, error)) {
	var callbacks libraryCallbacks
	callbacks.addTo(l)
	return func(n *node.Node, library *share.Library) (*Coord, error) {
		if config.Store == nil {
			config.Store = library
		}
		c, err := Open(n, config)
		if err != nil {
			return nil, err
		}
		callbacks.c = c
		c.ConfigurePinner(PinnerConfig{Library: library})
		if !offline {
			library.SetIndex(c.Resolve, func() bool { return len(c.Known()) > 0 })
			library.SetVersionIndex(c.ResolveVersions)
			library.SetSearchIndex(c.Search)
		}
		return c, nil
	}
}

// libraryCallbacks answers the questions of a library about groups.
type libraryCallbacks struct {
	c *Coord // nil until the groups are open
}

func (b *libraryCallbacks) addTo(l *share.Config) {
	if l.IsMember == nil {
		l.IsMember = b.isInGroupWith
	}
	if l.MayLeave == nil {
		l.MayLeave = b.isInGroupWith
	}
	if l.IsPinnedWith == nil {
		l.IsPinnedWith = b.isPinnedWith
	}
	if l.FindPinGroup == nil {
		l.FindPinGroup = b.findPinGroup
	}
	if l.PinSources == nil {
		l.PinSources = b.listPinSources
	}
	if l.HasCopyElsewhere == nil {
		l.HasCopyElsewhere = b.hasCopyElsewhere
	}
	if l.IsKey == nil {
		l.IsKey = b.isRecoveryKey
	}
}

func (b *libraryCallbacks) isInGroupWith(p peer.ID) bool {
	return b.c != nil && slices.Contains(b.c.OtherMembers(context.Background()), p)
}

func (b *libraryCallbacks) isPinnedWith(p peer.ID, id content.ID) bool {
	return b.c != nil && b.c.IsPinnedWith(p, id)
}

func (b *libraryCallbacks) findPinGroup(p peer.ID, id content.ID) (group string, ok bool) {
	if b.c == nil {
		return "", false
	}
	return b.c.FindPinGroup(p, id)
}

func (b *libraryCallbacks) listPinSources(id content.ID) []peer.AddrInfo {
	if b.c == nil {
		return nil
	}
	return b.c.PinSources(id)
}

// elsewhereWait is how long the groups may take to say who has a copy.
const elsewhereWait = 2 * time.Second

// hasCopyElsewhere reports whether a content is pinned, and has a replica on another device in each of its groups.
func (b *libraryCallbacks) hasCopyElsewhere(id content.ID) (isCopied bool) {
	if b.c == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), elsewhereWait)
	defer cancel()
	for _, g := range b.c.Known() {
		pins, _, _ := b.c.Client(g.ID).PinsOf(ctx, []content.ID{id}, ReadOptions{}, false) // empty after an error
		for _, pin := range pins {
			isCopied = pinning.HasCopyElsewhere(pin, b.c.me)
			if !isCopied {
				return false
			}
		}
	}
	return isCopied
}

func (b *libraryCallbacks) isRecoveryKey(seed [32]byte) bool {
	return b.c != nil && b.c.IsRecoveryKey(seed)
}

// membersWait limits the time for reading the members of all groups. A running member answers from its own state.
const membersWait = 2 * time.Second

// OtherMembers returns the other members of the groups that this peer is a member of, as far as it knows.
func (c *Coord) OtherMembers(ctx context.Context) (all []peer.ID) {
	ctx, cancel := context.WithTimeout(ctx, membersWait)
	defer cancel()
	for _, k := range c.Known() {
		if k.Follows {
			continue
		}
		members, _, err := c.Client(k.ID).Members(ctx, ReadOptions{Stale: true})
		if err != nil { // the group has stopped, or this peer has left it
			continue
		}
		for _, m := range members {
			if p, err := peer.Decode(string(m.Peer)); err == nil && p != c.node.ID() && !slices.Contains(all, p) {
				all = append(all, p)
			}
		}
	}
	return all
}
