// Package coord runs groups. The peers of a group agree, by Raft, which names stand for which files and
// directories, and store replicas of these files.
//
// Package share shares and transfers files, and does not depend on groups. The commands and the HTTP API are
// in cli.
//
// Start reading with Coord in this file, then Group in group.go and Client in client.go. The path of a pin,
// below, leads through all parts.
//
// A group is a replicated list of pins, members and roles. A pin is a file or directory that the group keeps.
// Each member has the whole list, and up to five members vote. A plan, which is computed from the list, says
// which members store the replicas of each pin. Coord has all groups of this peer, Group is its membership of
// one group, and Client sends requests to a group. A Client also works on a peer that is not a member.
//
// Most programs call Start, which runs a peer with its library and its groups:
//
//	peer, groups, err := coord.Start(ctx, node.Config{Dir: home}, share.Config{}, coord.Config{})
//	defer peer.Close()
//	g, recovery, err := groups.Create(ctx, "office", coord.MemberOptions{})
//	group := groups.Client(g.ID())
//	token, err := group.Invite(ctx, coord.AsVoter, time.Hour) // for another peer's Join
//	pinned, err := group.PinPath(ctx, "report.pdf", coord.PinPathOptions{Replicas: 1, Wait: true})
//
// The default is 3 replicas, which needs three members. Client.Pin only writes a pin to the list, and protects no version that it
// replaces.
//
// If there already is a node and a library, open the groups before the node runs. Without a Store, this peer
// stores no replicas:
//
//	c, err := coord.Open(n, coord.Config{Store: library}) // before n.Run
//	go c.Run(ctx)
//	c.Close()
//
// A peer that is not a member can follow a group: see Coord.Follow. It needs the group's Link, and a role,
// unless every peer may read. It asks any member, and caches the answers (internal/members/follower).
//
// # The path of a pin
//
//	cli/internal/commands/grouping/pin.go  the command sends the pin to this peer's daemon
//	cli/internal/control/groups/pins.go    the daemon finds what the text means
//	internal/pins/pinning/job.go           Pinner.BeginPin records the files, and protects the version that they replace
//	client_write.go                        Client.Pin creates the request
//	client.go                              Client.sendWithRetries finds the leader
//	internal/members/ask/links.go          sends the request to a member
//	serve_answer.go                        the leader receives it
//	internal/members/answer/answer.go      it checks the role, and creates the log entry
//	internal/state/raftnode/propose.go     a majority writes the entry to disk
//	internal/state/pinset/pins.go          each member applies it to its list
//	internal/state/pinset/plan.go          the plan chooses the members that store a replica
//	internal/pins/replica/replica.go       those members notice that it is missing
//	internal/pins/replica/fetch.go         they download it
//	internal/pins/replica/report.go        they report it to the leader
//	internal/members/lead/copies.go        the leader commits the report, and the replica counts
//	internal/pins/pinning/wait.go          the pinning device sees that, and asks the members for proofs
//
// # What is where
//
// Files with the same prefix belong together:
//
//	group_     one membership: its states, damage and connections
//	serve_     admitting other peers, and answering their requests
//	client_    sending requests to a group
//	pinner     forwarding to internal/pins/pinning
//	start.go   connecting the groups with a library
//	join.go    becoming a member
//	follow.go  reading a group without being a member
//	epoch_     recovery without a quorum, which begins a new epoch of the group
//	backup.go  making and restoring backups
//	replica.go replicas of all groups together: quota, leftovers
//	names.go   types, errors and functions from the packages below
//
// The work happens below internal, on four floors. Each imports only those below it, and its package comment says where to begin:
//
//	members  what a leader, a member and a follower do
//	pins     how a pin is made, and how its copy is kept
//	wire     requests, answers and errors between members and clients
//	state    what a member knows, and how members agree on it
//
// # Protocols between members
//
// cli/manual/protocols-offers.md describes what peers that are not members need: the opening of a stream and
// its answer, and the requests of readers. This section describes the other parts.
//
// In the opening, a peer with an invitation sends "join":true. From the second epoch on, a member sends
// "record":"<64 hex>", the BLAKE3 hash of the signed record that began the epoch. Present and former members
// with another epoch or record are refused, and receive the records of all epochs as "records", oldest first:
// see epoch_meet.go. A removed member also receives the peer that removed it ("by") and the log index of the
// removal ("index").
//
// After the opening, a stream of /p2pshare/raft/1 uses the network transport of hashicorp/raft, protocol
// version 3. Only members that vote, or will vote, may open such a stream, because Raft trusts every message.
// From the second epoch on, they must send "record". A member closes the stream if more than 256 KiB of
// answers arrive between two requests. A leader writes a long request in pieces of about one second, between
// which heartbeats pass. Either member closes the stream if such a request stalls for 30 seconds.
//
// Request and Answer in internal/wire define the messages of /p2pshare/group/1. A voter forwards requests to
// the leader if necessary, and names the client in "origin". Other members answer not_leader, with the leader
// and its addresses. A peer that was admitted only for its invitation may send one join request of at most 8
// KiB at a time, within 30 seconds.
package coord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/members/ask"
	"github.com/p2pshare/p2pshare/coord/internal/members/follower"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"golang.org/x/sync/errgroup"
)

// Config may be empty, because all fields have defaults.
type Config struct {
	// Dir is the parent of the directory "groups". Empty: the node's data directory.
	Dir string
	// Store stores this peer's replicas. *share.Library implements it. Nil: this peer stores no replicas.
	Store Store
	// Scrub is the time between two verifications of a replica, at least ScrubMin. 0: ScrubDefault. Each
	// verification reads the whole replica.
	Scrub time.Duration
	// FetchMax limits the downloads of replicas, for all groups together, in bytes per second. 0:
	// FetchMaxDefault. Negative: no limit.
	FetchMax int64
	// Capacity is the default for MemberOptions.Capacity, in bytes. 0: half of the disk space that is free
	// when this peer joins.
	Capacity int64
	// Log receives messages for operators. Nil: no messages.
	Log *slog.Logger
}

// simSettings has settings that only simulations change, for example to use smaller logs or another transport for
// Raft.
type simSettings struct {
	carrier func(*Group) raftnode.Carrier
	// See raftnode.Config.
	raftlog           raftlog.Config
	snapshotThreshold uint64
	trailingLogs      uint64
}

// Coord has this peer's groups. Its methods may be called concurrently.
type Coord struct {
	node     *node.Node
	me       pinset.Peer // the node's ID
	config   Config
	dir      string
	log      *slog.Logger
	links    *ask.Links
	sim      simSettings
	pinner   *Pinner
	copies   *replica.Inventory // nil: this peer stores no replicas
	followed *follower.Set      // groups that this peer follows; a group that it has just joined may still be in the set
	// streams is a context. Close cancels it to reset the streams that other peers have opened.
	streams      context.Context
	closeStreams context.CancelFunc

	added            chan struct{} // capacity 1; signals that Run has to start a group that was added
	joiners          chan struct{} // semaphore: at most wire.JoinersMax streams of peers that want to join
	strangerOpenings chan struct{} // semaphore: at most wire.OpeningsMax streams that unknown peers are opening

	homeAtStart fs.FileInfo // of the parent of dir; nil if it did not exist

	hasForgotten atomic.Bool // a group was forgotten since partial downloads were last tidied

	membershipMu sync.Mutex // held while a group is created, joined, followed or removed

	unsettled ask.UnsettledWrites
	wall      func() time.Time // this peer's clock, which can be wrong
	regret    time.Duration    // how long an unpinned replica stays; 0: replica.RegretFor

	life node.Lifetime

	mu     sync.Mutex
	groups map[GroupID]*Group // guarded by mu
	runs   map[GroupID]bool   // guarded by mu: groups that Run has started
}

// Open reads this peer's groups from disk, and registers the handlers for their streams. Call it before
// n.Run. The groups start in Coord.Run.
func Open(n *node.Node, config Config) (*Coord, error) {
	config.Dir = cmp.Or(config.Dir, n.Dir())
	if config.Dir == "" {
		return nil, errors.New("coord: Config.Dir is empty, and so is the node's: groups need a folder")
	}
	c := &Coord{node: n, me: pinset.Peer(n.ID().String()), config: config, dir: filepath.Join(config.Dir, record.Dir),
		log: cmp.Or(config.Log, slog.New(slog.DiscardHandler)), wall: time.Now,
		added:   make(chan struct{}, 1),
		joiners: make(chan struct{}, wire.JoinersMax), strangerOpenings: make(chan struct{}, wire.OpeningsMax),
		sim:    simSettings{carrier: newStreamCarrier},
		groups: map[GroupID]*Group{}, runs: map[GroupID]bool{}}
	c.homeAtStart, _ = os.Stat(config.Dir)
	c.links = ask.NewLinks(n, func(id GroupID, e *RefusedError) {
		if g, err := c.groupByID(id); err == nil {
			g.processMemberRefusal(e)
		}
	})
	c.pinner = newPinner(c)
	c.streams, c.closeStreams = context.WithCancel(context.Background())
	c.copies = replica.NewInventory(config.Store, n.ID(), config.FetchMax, c.log)
	var err error
	c.followed, err = follower.Open(follower.Config{Dir: filepath.Join(config.Dir, "followed"), Self: n.ID(), Refresh: c.refreshFollower, Log: c.log})
	if err = errors.Join(c.openGroups(), err); err != nil {
		return nil, err
	}
	n.Handle(wire.RaftProtocol, node.HandlerConfig{PerPeer: wire.RaftStreamsPerPeer, Total: wire.RaftStreams}, c.serveRaft)
	n.Handle(wire.GroupProtocol, node.HandlerConfig{PerPeer: wire.GroupPerPeer, Total: wire.GroupStreams}, c.serveGroup)
	return c, nil
}

// openGroups opens the groups on disk. A directory without group.json remains after a crash during Create or
// Join, and is ignored. A group that can't be read is stopped, and does not affect the others. One that this peer has
// left is forgotten.
func (c *Coord) openGroups() error {
	entries, err := os.ReadDir(c.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	for _, e := range entries {
		id, err := ParseGroupID(e.Name())
		if err != nil {
			continue
		}
		dir := filepath.Join(c.dir, e.Name())
		f, mended, err := record.Read(dir, id)
		if errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrUnreadable) {
			continue
		}
		if err == nil && f.WasLeftBy(c.selfPeer()) {
			if err := c.deleteGroupDir(dir); err != nil {
				c.log.Warn("the data of a group that this device has left can't be deleted", "group", f.Name, "err", err)
			}
			continue
		}
		if err != nil {
			f = record.File{ID: id, Name: id.Short(), Epoch: 1}
		}
		if mended != nil {
			c.log.Warn("the record of a group is repaired from its copy", "group", f.Name, "err", mended)
		}
		g := newGroup(c, dir, f)
		g.damage = err
		if err != nil && !errors.Is(err, ErrUnreadable) {
			g.haltOnError(err)
		}
		c.groups[id] = g
	}
	return nil
}

// Run runs all groups until ctx ends or Close is called: see Group.Run.
// Call it once.
func (c *Coord) Run(ctx context.Context) (err error) {
	ctx, end, err := c.life.Run(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	tasks, ctx := errgroup.WithContext(ctx)
	look := make(chan struct{}, 1) // capacity 1; signals that a followed group may have been added
	tasks.Go(func() error { return c.followed.Run(ctx, look) })
	tasks.Go(func() error { return c.keepDeletingPartialDownloads(ctx) })
	tasks.Go(func() error {
		for {
			for _, g := range c.takeUnstartedGroups() {
				tasks.Go(func() error { return g.Run(ctx) })
			}
			select {
			case <-c.added:
				chans.TrySend(look, struct{}{})
			case <-ctx.Done():
				return nil
			}
		}
	})
	return tasks.Wait()
}

// Failed returns a channel that never receives, because a disk that fails or hangs stops only its group: see Group.Err.
func (c *Coord) Failed() <-chan error { return nil }

func (c *Coord) takeUnstartedGroups() []*Group {
	c.mu.Lock()
	defer c.mu.Unlock()
	var list []*Group
	for id, g := range c.groups {
		if !c.runs[id] {
			c.runs[id] = true
			list = append(list, g)
		}
	}
	return list
}

// Close ends Run, all streams and all other work, and waits for them. Afterwards, methods return ErrClosed.
// Close may be called twice.
func (c *Coord) Close() error {
	return c.life.Close(func() error {
		c.closeStreams()
		c.links.Close()
		return nil
	})
}

// ErrClosed is returned by methods that are called after Close, or interrupted by it. It also matches
// net.ErrClosed and fs.ErrClosed.
var ErrClosed = node.ErrClosed

// Groups returns the groups that this peer is a member of, and former ones until Forget deletes them. They
// are sorted by local name. If two groups have the same name, the group that this peer is still a member of
// comes first.
func (c *Coord) Groups() []*Group {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Values(c.groups), func(a, b *Group) int {
		return cmp.Or(strings.Compare(a.Name(), b.Name()), boolToInt(a.isFormerMember())-boolToInt(b.isFormerMember()))
	})
}

var ErrNoGroup = errors.New("this device is not in the group")

func (c *Coord) groupByID(id GroupID) (*Group, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.groups[id]; g != nil {
		return g, nil
	}
	return nil, ErrNoGroup
}

// activeRaftNode returns the Raft node of a group in which this peer takes part now.
func (c *Coord) activeRaftNode(id GroupID) (*raftnode.Node, error) {
	g, err := c.groupByID(id)
	if err != nil {
		return nil, err
	}
	return g.activeNode()
}

// Find finds a group by its local name or its ID. Error: ErrNoGroup.
func (c *Coord) Find(what string) (*Group, error) {
	if err := c.life.Err(); err != nil {
		return nil, err
	}
	for _, g := range c.Groups() {
		if g.Name() == what || g.ID().String() == what {
			return g, nil
		}
	}
	return nil, fmt.Errorf("%w: %.80q", ErrNoGroup, what)
}

func (c *Coord) selfPeer() pinset.Peer { return c.me }

// ownAddrs returns as many addresses as the group stores. The most widely reachable ones, such as that at a relay, come first.
func (c *Coord) ownAddrs() []string {
	var list []string
	for _, a := range slices.Concat(c.node.LinkAddrs(), c.node.Addrs()) {
		s := a.String()
		fits := len(s) <= pinset.AddrBytesMax && len(list) < pinset.AddrsMax
		if fits && !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	return list
}
