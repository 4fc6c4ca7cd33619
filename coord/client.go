package coord

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/follower"
	"github.com/p2pshare/p2pshare/coord/internal/members/invite"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	sharereport "github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

const (
	callWait = 15 * time.Second // time limit for a request if the caller's context has no deadline
	hopsMax  = 3                // maximum number of redirects to a leader for one request; several, because the leader can change meanwhile
	// answerWait is how long to wait for a member's answer before asking the next member. If there is no next
	// member, the same one is asked again over a new connection. This is safe, because a write is executed
	// only once.
	answerWait = 2 * time.Second
	// retryWait is the first delay between attempts while there is no leader. It doubles up to retryMax. The
	// delays are short because a leader that stops hands over its leadership within milliseconds. An election
	// takes longer, and too many retries would slow it down.
	retryWait = 10 * time.Millisecond
	retryMax  = 50 * time.Millisecond
)

// Client sends requests to a group. Any member can answer. If this peer is a member, it is asked first.
type Client struct {
	c       *Coord
	group   GroupID
	via     []peer.AddrInfo    // members to ask if this peer is not a member
	follows *follower.Follower // set only while Coord.Follow runs, because the group is not in Coord.followed yet

	keepsMajority atomic.Bool // see KeepMajority

	id  pinset.Client // identifies this Client's writes, together with seq
	seq atomic.Uint64
}

// Client returns a Client for a group. If this peer is not a member itself, the Client asks the given
// members.
func (c *Coord) Client(g GroupID, via ...peer.AddrInfo) *Client {
	cl := &Client{c: c, group: g, via: via}
	rand.Read(cl.id[:])
	return cl
}

// sendWithRetries asks members until one answers. It follows redirects to the leader, and waits during elections.
//
// The error is an *AnswerError or a *RefusedError from a member, ErrNoLeader, ErrNoQuorum, ErrUnreachable, or
// the error of Group.Err. For a write it also matches ErrUnsure if the write may have been executed.
func (cl *Client) sendWithRetries(ctx context.Context, r wire.Request) (_ wire.Answer, err error) {
	ctx, end, err := cl.c.life.Use(ctx)
	if err != nil {
		return wire.Answer{}, err
	}
	defer end(&err)

	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callWait)
		defer cancel()
	}

	if g, err := cl.c.groupByID(cl.group); err == nil && cl.groupFollower() == nil {
		if why := g.groupFile().WhyInactive(); why != nil {
			return wire.Answer{}, why
		}
		if err := g.stopError(); err != nil && (!errors.Is(err, ErrHalted) || len(g.otherMembers()) == 0) {
			return wire.Answer{}, err // no other member can answer
		}
	}
	cl.awaitLogLoaded(ctx)

	maybeDone := false // true if r is a write that a member may have executed
	var a wire.Answer
	for range retry.Attempts(ctx, retry.Plan{Min: retryWait, Max: retryMax}) {
		a, err = cl.askEachMember(ctx, r, &maybeDone)
		if !errors.Is(err, ErrNoLeader) {
			break
		}
	}

	if r.Seq > 0 && maybeDone && !wire.IsFinal(err) {
		err = wire.Unsure(err)
	}
	return a, err
}

// startWait is how long a request waits for this peer to read the group's log after a start. If reading takes
// longer, for example with a million pins, the request goes to other members.
const startWait = 3 * time.Second

// awaitLogLoaded waits while this peer is still reading the group's log after a start, because it may be the only
// member online.
func (cl *Client) awaitLogLoaded(ctx context.Context) {
	cl.c.mu.Lock()
	g := cl.c.groups[cl.group]
	runs := cl.c.runs[cl.group]
	cl.c.mu.Unlock()
	if g == nil || !runs {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	for range retry.Attempts(ctx, retry.Plan{Min: retryWait}) {
		if _, err := g.raftNode(); err != errStarting {
			return
		}
	}
}

// askEachMember asks each member once, until one answers. It sets maybeDone if a member may have executed the
// request without confirming it.
func (cl *Client) askEachMember(ctx context.Context, r wire.Request, maybeDone *bool) (wire.Answer, error) {
	targets, o := cl.listMembersToAsk()
	var errs []error
	leaderNamed := false
	answered := false

	for hops := 0; len(targets) > 0 && ctx.Err() == nil; {
		to := targets[0]
		targets = targets[1:]
		a, err := cl.askMemberBriefly(ctx, to, len(targets) > 0, o, r, maybeDone)

		if err == nil && a.Error == wire.WordNotLeader && hops < hopsMax {
			if leader, bad := (record.KnownMember{Peer: a.Leader, Addrs: a.Addrs}).Info(); bad == nil {
				hops++
				leaderNamed = true
				targets = append([]peer.AddrInfo{leader}, targets...)
				continue
			}
		}

		if err == nil {
			err = a.Err()
			if err == nil {
				return a, nil
			}
		}

		if later := wire.EpochOf(err); later > o.Epoch && cl.groupFollower() != nil && hops < hopsMax {
			hops++
			o.Epoch = later
			targets = append([]peer.AddrInfo{to}, targets...)
			continue
		}

		answered = answered || wire.IsAnswer(err) || wire.IsRefusal(err)
		switch {
		case errors.Is(err, ErrNoLeader):
			return a, ErrNoLeader
		case wire.IsAnswer(err) && !errors.Is(err, ErrNoQuorum) && !errors.Is(err, ErrStopped):
			return a, err
		}
		if _, refused := errors.AsType[*RefusedError](err); refused {
			leaderNamed = false // do not wait for a new leader, because it would refuse this peer too
		}
		errs = append(errs, sharereport.Errorf("%s: %w", to.ID, err))
	}

	if leaderNamed && ctx.Err() == nil {
		return wire.Answer{}, ErrNoLeader // the leader does not answer: Client.sendWithRetries retries until a new one is elected
	}
	if err := errors.Join(append(errs, ctx.Err())...); err != nil {
		if !answered && !errors.Is(ctx.Err(), context.Canceled) {
			err = fmt.Errorf("%w: %w", ErrUnreachable, err)
		}
		return wire.Answer{}, err
	}
	return wire.Answer{}, fmt.Errorf("%w: no member of group %s is known", ErrNoLeader, cl.group.Short())
}

// groupFollower returns the group's Follower, or nil if this peer does not follow it.
func (cl *Client) groupFollower() *follower.Follower {
	if cl.follows != nil {
		return cl.follows
	}
	return cl.c.findGroupFollower(cl.group)
}

// listMembersToAsk returns the members to ask, in order, and the Opening for streams to them.
func (cl *Client) listMembersToAsk() ([]peer.AddrInfo, wire.Opening) {
	if f := cl.groupFollower(); f != nil {
		members, opening := f.Targets()
		return cl.c.links.SortSilentLast(members), opening
	}

	g, err := cl.c.groupByID(cl.group)
	if err != nil {
		return cl.c.links.SortSilentLast(cl.via), wire.Opening{Group: cl.group, Epoch: 1}
	}

	var list []peer.AddrInfo
	if _, err := g.activeNode(); err == nil {
		list = append(list, peer.AddrInfo{ID: cl.c.node.ID()})
	}
	return append(list, cl.c.links.SortSilentLast(g.otherMembers())...), g.newStreamOpening()
}

// askMemberBriefly asks one member, with a short timeout. If the timeout passes and no other member remains,
// the same member is asked again over a new connection, without the short timeout. The old connection may hang
// after a network outage.
func (cl *Client) askMemberBriefly(ctx context.Context, to peer.AddrInfo, othersRemain bool, o wire.Opening, r wire.Request, maybeDone *bool) (wire.Answer, error) {
	askOnce := func(ctx context.Context) (wire.Answer, error) {
		a, err := cl.askMember(ctx, to, o, r)
		*maybeDone = *maybeDone || wire.MayBeDone(a, err)
		return a, err
	}
	if to.ID == cl.c.node.ID() {
		return askOnce(ctx)
	}

	wait, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	a, err := askOnce(wait)
	if err == nil || othersRemain || ctx.Err() != nil || wait.Err() == nil {
		return a, err
	}

	cl.c.node.EndSilent(ctx, to)
	return askOnce(ctx)
}

func (cl *Client) askMember(ctx context.Context, to peer.AddrInfo, o wire.Opening, r wire.Request) (wire.Answer, error) {
	if to.ID != cl.c.node.ID() {
		return cl.c.links.Ask(ctx, to, o, r)
	}

	g, err := cl.c.groupByID(cl.group)
	if err != nil {
		return wire.Answer{}, err
	}
	return server{g}.serveRequest(ctx, pinset.Peer(to.ID.String()), wire.Nonce{}, r), nil
}

// forEachConcurrently calls do for each item, with at most atOnce calls at the same time, and waits for all calls.
func forEachConcurrently[T any](items []T, atOnce int, do func(T)) {
	var tasks errgroup.Group
	tasks.SetLimit(atOnce)
	for _, item := range items {
		tasks.Go(func() error {
			do(item)
			return nil
		})
	}
	tasks.Wait()
}

// Link returns a link for a peer that wants to follow or join the group. It needs no quorum, because a restore needs none.
func (cl *Client) Link(ctx context.Context) (Link, error) {
	fresh, cancel := context.WithTimeout(ctx, freshMax)
	defer cancel()
	members, _, err := cl.Members(fresh, ReadOptions{})
	if Unavailable(err) {
		members, _, err = cl.Members(ctx, ReadOptions{Stale: true})
	}
	if err != nil {
		return Link{}, err
	}

	status, _, err := cl.Status(ctx)
	if err != nil {
		return Link{}, err
	}

	l := Link{Group: cl.group, Epoch: status.Epoch, Name: status.Name}
	// Put voters first, because they can admit a peer.
	slices.SortStableFunc(members, func(a, b Member) int { return int(b.Vote) - int(a.Vote) })
	for _, m := range members[:min(len(members), invite.LinkPeers)] {
		info, err := (record.KnownMember{Peer: m.Peer, Addrs: m.Addrs}).Info()
		if err != nil {
			return Link{}, fmt.Errorf("member %.80q: %w", string(m.Peer), err)
		}
		l.Members = append(l.Members, info)
	}
	return l, nil
}
