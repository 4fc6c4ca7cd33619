package coord

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/ask"
	"github.com/p2pshare/p2pshare/coord/internal/members/invite"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// ErrJoinUnanswered is returned by Join if no member has answered for the group.
var ErrJoinUnanswered = errors.New("the group does not answer")

// joinWaitNoticed is how long a member may take before the user is told.
const joinWaitNoticed = 2 * time.Second

// joiner asks the members of an invitation to add this peer. Each call of Join has its own.
type joiner struct {
	*Coord
	token   Token
	options MemberOptions
	waiting func(member peer.ID, predicate string)
	until   time.Time // when the user's timeout lets the attempts end; zero: there is none
	noted   sync.Map  // peer.ID → the last predicate for waiting

	awaited     peer.ID // the last member that has accepted a connection, or the leader that it has named; empty: none has
	hasAnswered bool    // in the last round, a member has answered for the group
	maybeDone   bool    // a member may have accepted the request without confirming that
}

// askToJoin joins a group, or detects that this peer has already joined with the token.
func (j *joiner) askToJoin(ctx context.Context) (wire.Answer, error) {
	self := j.selfPeer()
	a, err := j.joinWithRetries(ctx, j.token.Joiner(self))
	// Only a learner may continue an earlier join. A voter that has lost its log must be removed from the
	// group first.
	joined := func(m Member) bool { return m.Peer == self && m.Vote == Learner }
	if (err == nil && slices.ContainsFunc(a.Members, joined)) || (err != nil && !wire.IsFinal(err)) {
		return a, err
	}

	// The answer was about an earlier attempt, and may be outdated. Ask again with a new client ID.
	var id pinset.Client
	rand.Read(id[:])
	return j.joinWithRetries(ctx, id)
}

// joinWithRetries sends a join request until a member answers it. The group executes it only once.
func (j *joiner) joinWithRetries(ctx context.Context, id pinset.Client) (a wire.Answer, err error) {
	o := j.options
	r := wire.Request{Op: wire.OpJoin, Client: id, Seq: 1, Capacity: o.Capacity, Zone: o.Zone, NoStore: o.NoStore, Addrs: j.ownAddrs()}
	outage := retry.Outage{Until: j.until, Waiting: func(string) { j.noteWait(j.awaited, true) }}

	j.maybeDone = false
	for range outage.Attempts(ctx) {
		a, err = j.askDuringElection(ctx, r)
		if j.hasAnswered || j.awaited == "" {
			break
		}
	}

	if err == nil || isJoinRefused(err) {
		return a, err
	}
	if !j.hasAnswered && ctx.Err() == nil {
		err = fmt.Errorf("%w: %w", ErrJoinUnanswered, err)
	}
	if j.maybeDone {
		err = wire.Unsure(err)
	}
	return wire.Answer{}, fmt.Errorf("join group %s: %w", j.token.Group.Short(), err)
}

// noteWait tells the user for whom Join waits, and for how long. A member that was not reached has the time of a dial, or of a
// meeting in the Mainline DHT.
func (j *joiner) noteWait(member peer.ID, wasReached bool) {
	limit := wire.OpeningWait
	if j.node.HasMainline() {
		limit = meetingWait
	}
	endsEarlier := !j.until.IsZero() && time.Until(j.until) < limit-joinWaitNoticed

	predicate := fmt.Sprintf("does not respond: waiting up to %d seconds", limit/time.Second)
	if wasReached || endsEarlier {
		_, predicate = retry.Outage{Until: j.until}.Limit(time.Now())
	}
	if last, _ := j.noted.Swap(member, predicate); last != predicate {
		j.waiting(member, predicate)
	}
}

// noteWaitIfSlow calls noteWait, unless stop is called within joinWaitNoticed. Once a member has been reached, the outage reports the wait.
func (j *joiner) noteWaitIfSlow(member peer.ID) (stop func()) {
	if j.awaited != "" {
		return func() {}
	}

	noted := make(chan struct{})
	timer := time.AfterFunc(joinWaitNoticed, func() {
		defer close(noted)
		j.noteWait(member, j.node.Connected(member))
	})
	return func() {
		if !timer.Stop() {
			<-noted
		}
	}
}

func isJoinRefused(err error) bool {
	return errors.Is(err, ErrToken) || errors.Is(err, ErrExists) || errors.Is(err, ErrDenied)
}

// askDuringElection asks the members. Like Client.sendWithRetries, it waits while they have no leader.
func (j *joiner) askDuringElection(ctx context.Context, r wire.Request) (a wire.Answer, err error) {
	election, cancel := context.WithTimeout(ctx, callWait)
	defer cancel()

	for range retry.Attempts(election, retry.Plan{Min: retryWait, Max: retryMax}) {
		a, err = j.askEachToJoin(ctx, r)
		if !errors.Is(err, ErrNoLeader) {
			break
		}
	}
	return a, err
}

// askEachToJoin asks each member of the invitation once, until one accepts or refuses the request.
func (j *joiner) askEachToJoin(ctx context.Context, r wire.Request) (wire.Answer, error) {
	targets := slices.Clone(j.token.Members)
	hops := 0
	var errs []error
	j.hasAnswered = false
	for len(targets) > 0 {
		to := targets[0]
		targets = targets[1:]

		var a wire.Answer
		ending, err := j.node.WatchExchange(to.ID, func() (err error) {
			defer j.noteWaitIfSlow(to.ID)()
			a, err = j.askMemberToJoin(ctx, j.token, to, r)
			return err
		})
		j.maybeDone = j.maybeDone || wire.MayBeDone(a, err)

		if err == nil && a.Error == wire.WordNotLeader && hops < hopsMax {
			if leader, bad := (record.KnownMember{Peer: a.Leader, Addrs: a.Addrs}).Info(); bad == nil {
				hops++
				j.awaited = leader.ID
				targets = append([]peer.AddrInfo{leader}, targets...)
				continue
			}
		}

		if ending == node.Answered || wire.IsRefusal(err) {
			j.hasAnswered = true
		} else if ending == node.Interrupted {
			j.awaited = to.ID
		}

		err = cmp.Or(err, a.Err())
		if err == nil && (a.Record == nil || record.IDOf(*a.Record) != j.token.Group) {
			err = errors.New("the member's answer has not the group's founding record")
		}
		if err == nil {
			return a, nil
		}
		if isJoinRefused(err) {
			return wire.Answer{}, err
		}
		errs = append(errs, sharereport.Errorf("%s: %w", to.ID, err))
	}
	return wire.Answer{}, errors.Join(errs...)
}

func (c *Coord) askMemberToJoin(ctx context.Context, t Token, to peer.AddrInfo, r wire.Request) (wire.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, callWait)
	defer cancel()
	s, a, err := wire.DialGroup(ctx, c.links.Node, to, wire.GroupProtocol, wire.Opening{Group: t.Group, Epoch: t.Epoch, Join: true})
	if err != nil {
		return wire.Answer{}, err
	}
	defer s.Reset()
	rand.Read(r.Nonce[:])
	statement := invite.JoinStatement(t.Group, a.Epoch, c.selfPeer(), pinset.Peer(to.ID.String()), r.Nonce, a.Nonce)
	r.Token, r.Signature = new(t.PublicKey()), new(pinset.Signature(ed25519.Sign(t.Key(), statement)))
	k := ask.NewConn(s, a.Nonce)
	reading := make(chan struct{})
	go func() { defer close(reading); k.Read() }()
	defer func() { s.Reset(); <-reading }()
	done, err := k.Ask(ctx, r)
	if err != nil {
		err = raftnode.HandedOnError{Err: err}
	}
	return done, err
}
