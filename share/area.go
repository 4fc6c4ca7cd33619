package share

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/retry"
	"github.com/p2pshare/p2pshare/share/internal/access"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// These types are aliases; see package share/report.
type (
	Area          = report.Area          // the local networks in which a share is served
	Bounds        = report.Bounds        // where and until when a download is passed on
	Extension     = report.Extension     // a way in which the area of shares can grow
	ReachCause    = report.ReachCause    // why shares wait for an extension
	TakenOut      = report.TakenOut      // a download that a shared directory has lost
	ReachQuestion = report.ReachQuestion // asks whether some shares may be served farther
)

// The values of Extension.
const (
	ExtendHere     = report.ExtendHere
	ExtendAnywhere = report.ExtendAnywhere
)

// The values of ReachCause.
const (
	CauseMoved         = report.CauseMoved
	CauseUnknownRouter = report.CauseUnknownRouter
	CauseSecondNetwork = report.CauseSecondNetwork
	CauseJoined        = report.CauseJoined
)

// ErrOutdatedQuestion is returned for the answer to a ReachQuestion whose shares or networks have changed.
var ErrOutdatedQuestion = errors.New("the shares or the network have changed since the question")

// AreaHere returns the local networks and the tunnels that this machine is on, for AddOptions.Area. Without a local network,
// the result stands for the first one that the machine joins.
func (l *Library) AreaHere() Area {
	return access.AddTunnels(l.terms.Now().AreaHere(), l.node.Tunnels())
}

// HasLeft reports whether this machine is on a local network outside an area, and on none of the area.
//
// It is for p2pshare itself, and may change.
func (l *Library) HasLeft(a Area) bool { return l.terms.Now().HasLeft(a) }

// AmbiguousSubnets returns the subnets that stand for a network of the area, because its router was unknown. The area
// includes every network that has one of them.
//
// It is for p2pshare itself, and may change.
func AmbiguousSubnets(a Area) []netip.Prefix { return access.AmbiguousSubnets(a) }

// TunnelsOf returns the subnets of the tunnels in which a share with Scope.LANOnly and this area is served.
//
// It is for p2pshare itself, and may change.
func TunnelsOf(a Area) []netip.Prefix { return access.TunnelsOf(a) }

// ReachesFar reports whether a new share with this term could be downloaded from other networks, now or as soon as the
// servers that the user has chosen answer.
//
// It is for p2pshare itself, and may change.
func (l *Library) ReachesFar(t Term) bool {
	if l.StandingOf(Share{Term: t}) == StandingNearby {
		return false
	}
	return l.sharesGoFar() || node.Anywhere(l.node.LinkAddrs())
}

// sharesGoFar reports whether the user has chosen to make shares available to other networks. Unlike GoesFar, it is false
// for a peer that has entered a public network only to send or to download.
func (l *Library) sharesGoFar() bool {
	if l.node.HasIPFS() && l.SharesInIPFS() {
		return true
	}
	return l.hasWayInFromAfar() || l.node.AsksRouter() && !l.node.HasIPFS()
}

func (l *Library) hasWayInFromAfar() bool {
	return l.node.BootstrapPeers() > 0 || l.node.Role() == node.RoleHelper || l.node.AnnouncesPublicAddr()
}

// OpenReachQuestions returns what the user must be asked, because this peer is on another local network than some of its
// shares, or reaches farther than they do.
//
// It is for p2pshare itself, and may change.
func (l *Library) OpenReachQuestions() (open []ReachQuestion, _ error) {
	if err := l.life.Err(); err != nil || l.SharesPaused() {
		return nil, err
	}
	now := l.terms.Now()
	state := reachState{fmt.Sprint(now.Networks), l.sharesGoFar(), now.Resumes, now.Changes, len(now.Commands)}
	if last := l.withoutQuestions.Load(); last != nil && *last == state {
		return nil, nil
	}
	for _, to := range []Extension{ExtendHere, ExtendAnywhere} {
		if to == ExtendAnywhere && !state.goesFar {
			continue
		}
		q, err := l.ReachQuestionAbout(to, false)
		if err != nil {
			return nil, err
		}
		if q.Count > 0 {
			open = append(open, q)
		}
	}
	if open == nil {
		l.withoutQuestions.Store(&state)
	}
	return open, nil
}

// ListReachLimits is like OpenReachQuestions, but for reports. The suspended shares come first, in an entry of their own,
// also if the user has declined to extend them.
//
// It is for p2pshare itself, and may change.
func (l *Library) ListReachLimits() ([]ReachQuestion, error) {
	open, err := l.OpenReachQuestions()
	if err != nil {
		return nil, err
	}
	now := l.terms.Now()
	isSuspended := func(r catalog.Record, _ Extension) bool { return now.IsSuspended(r) }
	waitsOtherwise := func(r catalog.Record, to Extension) bool { return now.AwaitsAnswer(r, to) && !now.IsSuspended(r) }
	suspended, err := now.Ask(ExtendHere, l.catalog.Shares(), isSuspended)
	if err != nil || suspended.Count == 0 {
		return open, err
	}
	all := []ReachQuestion{suspended}
	for _, q := range open {
		others, err := now.Ask(q.To, l.catalog.Shares(), waitsOtherwise)
		if err != nil {
			return nil, err
		}
		if others.Count > 0 {
			all = append(all, others)
		}
	}
	return all, nil
}

// reachState has all that can open a ReachQuestion. A new share opens none, so the catalog need not be read after each Add.
type reachState struct {
	networks          string
	goesFar, resumes  bool
	changes, commands int
}

// ReachQuestionAbout returns the question about the shares that an extension would take farther. It includes those for
// which the user has declined that only if withDeclined is true.
//
// It is for p2pshare itself, and may change.
func (l *Library) ReachQuestionAbout(to Extension, withDeclined bool) (ReachQuestion, error) {
	return returnResultIfOpen(l, func() (ReachQuestion, error) {
		now := l.terms.Now()
		if withDeclined {
			return now.Ask(to, l.catalog.Shares(), now.CanExtend)
		}
		return now.Ask(to, l.catalog.Shares(), now.AwaitsAnswer)
	})
}

// AnswerReachQuestion extends the areas of a question's shares, or records that the user has declined that. It returns
// ErrOutdatedQuestion, and changes nothing, if the question would be another one now. The first result is always empty.
//
// It is for p2pshare itself, and may change.
func (l *Library) AnswerReachQuestion(ctx context.Context, q ReachQuestion, agrees bool) ([]TakenOut, error) {
	return returnResultIfOpen(l, func() ([]TakenOut, error) {
		now := l.terms.Now()
		for _, concerns := range []func(catalog.Record, Extension) bool{now.AwaitsAnswer, now.CanExtend} {
			present, err := now.Ask(q.To, l.catalog.Shares(), concerns)
			if err != nil {
				return nil, err
			}
			if present.Token != q.Token {
				continue
			}
			if agrees {
				return nil, l.extendAreas(now, q.To, concerns)
			}
			return nil, l.declineExtension(now, q.To, concerns)
		}
		return nil, ErrOutdatedQuestion
	})
}

func (l *Library) declineExtension(now access.Situation, to Extension, concerns func(catalog.Record, Extension) bool) error {
	defer l.publisher.NotifyChange()
	return l.catalog.ChangeAreas(func(r catalog.Record) Area {
		if concerns(r, to) {
			return now.Decline(r.Area, to)
		}
		return r.Area
	})
}

func (l *Library) extendAreas(now access.Situation, to Extension, concerns func(catalog.Record, Extension) bool) error {
	defer l.reconsiderShares()
	var commands []string // of the shares that may go anywhere now
	err := l.catalog.ChangeAreas(func(r catalog.Record) Area {
		if !concerns(r, to) {
			return r.Area
		}
		if to == ExtendAnywhere {
			commands = append(commands, r.Term.Commands...)
		}
		return now.Extend(r.Area, to)
	})
	for _, command := range commands {
		if err == nil {
			err = l.RecordFarReach(command)
		}
	}
	return err
}

// reconsiderShares must be called when the standing of any share may have changed.
func (l *Library) reconsiderShares() {
	l.terms.Reconsider()
	l.publisher.NotifyChange()
}

// followLocalNetworks stops and resumes uploads and announcements when the machine moves, until ctx ends.
func (l *Library) followLocalNetworks(ctx context.Context) error {
	isFirst := true
	for range l.node.WatchLocalNetworks(ctx) {
		if !isFirst {
			l.reconsiderShares()
		}
		isFirst = false
	}
	return nil
}

// keepSettlingAreas binds each share with Scope.LANOnly that has no area to the network in which it is first served. Earlier
// versions recorded such shares, and so does a peer that serves nothing. It also binds the shares that were added offline.
func (l *Library) keepSettlingAreas(ctx context.Context) error {
	for range retry.OnChange(ctx, l.terms.Widened.Next) {
		if err := l.settleAreas(l.terms.Now()); err != nil && ctx.Err() == nil {
			l.log.Warn("recording the network of shares failed", "err", err)
		}
	}
	return nil
}

// scheduleSettling must be called after a share is stored, because its first network may have appeared while it was hashed.
func (l *Library) scheduleSettling(a Area) {
	if access.AwaitsFirstNetwork(a) && len(l.node.LocalNetworks()) > 0 {
		l.terms.Widened.Ring()
	}
}

func (l *Library) settleAreas(now access.Situation) error {
	if now.ServesNothing() {
		return nil
	}
	for r, err := range l.catalog.Shares() { // usually nothing needs to be written
		if err != nil {
			return err
		}
		if now.SettleRecord(r) != r.Area {
			defer l.reconsiderShares()
			return l.catalog.ChangeAreas(now.SettleRecord)
		}
	}
	return nil
}
