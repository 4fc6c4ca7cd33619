package coord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
)

// Standing describes a member's log.
type Standing struct {
	Peer     Peer   `json:"peer"`
	Vote     Vote   `json:"vote"`
	Self     bool   `json:"self,omitempty"`    // true: this member has made the survey
	Answers  bool   `json:"answers"`           // true: the member has answered
	LastTerm uint64 `json:"last_term"`         // Raft term of the last log entry
	Last     uint64 `json:"last"`              // index of the last log entry
	Leader   Peer   `json:"leader,omitempty"`  // leader that the member knows; left out if it knows none
	Problem  string `json:"problem,omitempty"` // reason why the member does not answer
	// true: a recovery would remove the member, which would have to join again
	Excluded bool `json:"excluded,omitempty"`

	awaitsVote bool // the learner will become a voter, so its answer counts like a voter's
}

// isBehind reports whether the log of s is older than that of o, by the rule of Raft's elections (Ongaro's
// dissertation, §3.6.1).
func (s Standing) isBehind(o Standing) bool {
	return s.LastTerm < o.LastTerm || (s.LastTerm == o.LastTerm && s.Last < o.Last)
}

// Survey describes the members and logs of a group that may have lost its quorum, as far as one member can
// find out.
type Survey struct {
	Epoch   uint64 // the group's present epoch
	Admin   bool   // this peer is an admin, and needs no recovery key
	NoAdmin bool   // no admin of the group answers
	Split   error  // ErrSplit if two recoveries began the same epoch; Members is empty then
	// Diverged is ErrDiverged if the group lacks changes that this member has. Members is empty then.
	Diverged error
	Members  []Standing    // this member comes first
	Age      time.Duration // time since this member heard from a leader; negative: never
}

// Leader returns the leader that this member or any voter knows, "" if there is none.
func (s Survey) Leader() Peer {
	for _, m := range s.Members {
		if m.Leader != "" && (m.Self || m.Vote == Voter) {
			return m.Leader
		}
	}
	return ""
}

// Ahead returns the member with the longest log, or "" if this member has the longest log. It only considers
// voters and future voters. Other members could lie about their log to make the user enter the recovery key
// on them.
func (s Survey) Ahead() Peer {
	if len(s.Members) == 0 {
		return ""
	}
	best := s.Members[0]
	for _, m := range s.Members[1:] {
		if m.Answers && (m.Vote == Voter || m.awaitsVote) && best.isBehind(m) {
			best = m
		}
	}
	if best.Self {
		return ""
	}
	return best.Peer
}

const surveyWait = 5 * time.Second

// Survey asks all members about their logs. It needs no quorum.
func (c *Coord) Survey(ctx context.Context, id GroupID) (_ Survey, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return Survey{}, err
	}
	defer end(&err)
	g, err := c.groupByID(id)
	if err != nil {
		return Survey{}, err
	}
	f := g.groupFile()
	if f.Split != nil {
		return Survey{Epoch: f.Epoch, Admin: slices.Contains(f.Admins, c.selfPeer()), Split: f.Split.Err()}, nil
	}
	if why := g.stopError(); errors.Is(why, ErrDiverged) {
		return Survey{Epoch: f.Epoch, Admin: slices.Contains(f.Admins, c.selfPeer()), Diverged: why}, nil
	}
	n, err := g.activeNode()
	if err != nil {
		return Survey{}, err
	}
	s := Survey{Epoch: f.Epoch, Age: n.Age()}
	self := c.selfPeer()
	var admins []pinset.Peer
	n.FSM.View(func(state *pinset.State) {
		s.Admin = state.Roles(self).Has(pinset.RoleAdmin)
		admins = state.Admins()
		for _, x := range state.Members() {
			s.Members = append(s.Members, Standing{Peer: x.Peer, Vote: x.Vote, Self: x.Peer == self, awaitsVote: x.MayVote})
		}
	})
	slices.SortStableFunc(s.Members, func(a, b Standing) int {
		return cmp.Or(boolToInt(b.Self)-boolToInt(a.Self), int(b.Vote)-int(a.Vote))
	})
	if len(s.Members) == 0 || !s.Members[0].Self {
		return Survey{}, fmt.Errorf("%w: it does not know the members of the group yet", ErrStopped)
	}
	ctx, cancel := context.WithTimeout(ctx, surveyWait)
	defer cancel()
	var wg sync.WaitGroup
	for i := range s.Members {
		wg.Go(func() { g.askLogPosition(ctx, &s.Members[i]) })
	}
	wg.Wait()
	s.NoAdmin = !slices.ContainsFunc(admins, s.mayBeReachable)

	hasMajority := s.Leader() != "" // then no member can have changes that the recovered group lacks
	for i, m := range s.Members {
		s.Members[i].Excluded = !m.Self && !m.Answers && (!hasMajority || slices.Contains(admins, m.Peer))
	}
	return s, nil
}

// mayBeReachable returns false if a peer was asked and did not answer. Admins that are not members were not asked,
// and may be online.
func (s Survey) mayBeReachable(p pinset.Peer) bool {
	i := slices.IndexFunc(s.Members, func(m Standing) bool { return m.Peer == p })
	return i < 0 || s.Members[i].Self || s.Members[i].Answers
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

func (g *Group) askLogPosition(ctx context.Context, s *Standing) {
	id, err := peer.Decode(string(s.Peer))
	var st Status
	if err == nil {
		st, err = g.c.Client(g.id).StatusOf(ctx, id)
	}
	if err != nil {
		s.Problem = err.Error()
		return
	}
	s.Answers = true
	s.LastTerm = st.LastTerm
	s.Last = st.Last
	s.Leader = st.Leader
}
