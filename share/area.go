package share

import (
	"context"
	"net/netip"

	"github.com/p2pshare/p2pshare/share/internal/shares/reach"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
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
var ErrOutdatedQuestion = reach.ErrOutdatedQuestion

// AreaHere returns the local networks and the tunnels that this machine is on, for AddOptions.Area. Without a local network,
// the result stands for the first one that the machine joins.
func (l *Library) AreaHere() Area {
	return access.AddTunnels(l.terms.Now().AreaHere(), l.node.Tunnels())
}

// HasLeft reports whether this machine is on a local network outside an area, and on none of the area.
func (l *Library) HasLeft(a Area) bool { return l.terms.Now().HasLeft(a) }

// AmbiguousSubnets returns the subnets that stand for a network of the area, because its router was unknown. The area
// includes every network that has one of them.
func AmbiguousSubnets(a Area) []netip.Prefix { return access.AmbiguousSubnets(a) }

// TunnelsOf returns the subnets of the tunnels that count as local in an area. None does for a share with Scope.LANOnly.
func TunnelsOf(a Area) []netip.Prefix { return access.TunnelsOf(a) }

// ReachesFar reports whether a new share with this term could be downloaded from other networks, now or as soon as the
// servers that the user has chosen answer.
func (l *Library) ReachesFar(t Term) bool { return l.areas.ReachesFar(t) }

// OpenReachQuestions returns what the user must be asked, because this peer is on another local network than some of its
// shares, or reaches farther than they do.
func (l *Library) OpenReachQuestions() ([]ReachQuestion, error) {
	return returnResultIfOpen(l, l.areas.ListOpenQuestions)
}

// ListReachLimits is like OpenReachQuestions, but for reports. The suspended shares come first, in an entry of their own,
// also if the user has declined to extend them.
func (l *Library) ListReachLimits() ([]ReachQuestion, error) {
	return returnResultIfOpen(l, l.areas.ListLimits)
}

// ReachQuestionAbout returns the question about the shares that an extension would take farther. It includes those for
// which the user has declined that only if withDeclined is true.
func (l *Library) ReachQuestionAbout(to Extension, withDeclined bool) (ReachQuestion, error) {
	return returnResultIfOpen(l, func() (ReachQuestion, error) { return l.areas.MakeQuestion(to, withDeclined) })
}

// AnswerReachQuestion extends the areas of a question's shares, or records that the user has declined that. It returns
// ErrOutdatedQuestion, and changes nothing, if the question would be another one now.
func (l *Library) AnswerReachQuestion(ctx context.Context, q ReachQuestion, agrees bool) error {
	return callIfOpen(l, func() error { return l.areas.AnswerQuestion(q, agrees) })
}
