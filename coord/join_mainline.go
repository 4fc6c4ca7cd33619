package coord

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"golang.org/x/sync/errgroup"
)

// The addresses in an invitation may all lie behind routers. So the leader and the invited peer also meet in the Mainline
// DHT, as the two sides of a code do.

const (
	hostedMax = 16 // the newest invitations of one group
	// meetingWait is long enough for a leader that has waited for hours, and looks seldom.
	meetingWait = 30 * time.Second
)

// meetingSecret is known to the members and to the invited peer. It admits nobody.
func meetingSecret(token pinset.Key) []byte {
	return append([]byte("p2pshare/mainline/invitation/1"), token[:]...)
}

// keepHostingInvited dials the peers that have an open invitation while this member leads, until ctx ends.
func (g *Group) keepHostingInvited(ctx context.Context, n *raftnode.Node) error {
	var hosting sync.WaitGroup
	defer hosting.Wait()
	hosted := map[pinset.Key]context.CancelFunc{}
	for chans.Await(ctx, g.pulse.Next()) == nil {
		if !g.c.node.HasMainline() {
			continue
		}
		var open []pinset.Key
		if n.Leads() {
			n.FSM.View(func(s *pinset.State) { open = s.OpenTokens(time.Now().UnixMilli()) })
		}
		open = open[:min(len(open), hostedMax)]
		for token, cancel := range hosted {
			if !slices.Contains(open, token) {
				cancel()
				delete(hosted, token)
			}
		}
		for _, token := range open {
			if hosted[token] == nil {
				ctx, cancel := context.WithCancel(ctx)
				hosted[token] = cancel
				hosting.Go(func() { g.c.node.HostInMainline(ctx, func() [][]byte { return [][]byte{meetingSecret(token)} }) })
			}
		}
	}
	return nil
}

// meetAndAskToJoin is like askToJoin, but asks again if it has reached nobody, and then meets the leader.
func (j *joiner) meetAndAskToJoin(ctx context.Context) (wire.Answer, error) {
	if !j.node.HasMainline() {
		return j.askToJoin(ctx)
	}
	var meeting errgroup.Group
	defer meeting.Wait()
	search, cancel := context.WithTimeout(ctx, meetingWait)
	defer cancel()
	meeting.Go(func() error { return j.meetLeader(search, j.token) })
	a, err := j.askToJoin(ctx)
	hasWaited := j.awaited != "" && !j.hasAnswered
	if err == nil || wire.IsFinal(err) || hasWaited {
		return a, err
	}

	stopNoting := func() {}
	if !j.hasAnswered && len(j.token.Members) > 0 {
		stopNoting = j.noteWaitIfSlow(j.token.Members[0].ID)
	}
	hasMet := meeting.Wait() == nil
	stopNoting()
	if !hasMet {
		return a, err
	}
	return j.askToJoin(ctx)
}

func (c *Coord) meetLeader(ctx context.Context, t Token) error {
	for leader := range c.node.FindInMainline(ctx, func() []byte { return meetingSecret(t.PublicKey()) }) {
		if c.node.Dial(ctx, leader) == nil {
			return nil
		}
	}
	return ctx.Err()
}
