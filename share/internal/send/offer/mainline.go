package offer

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file has both sides of a meeting in BitTorrent's Mainline DHT, and what their users learn about it.

func (s codedOffer) hostInMainline(ctx context.Context) {
	s.desk.cfg.Node.HostCodeInMainline(ctx, node.Hosting{Secrets: s.listMainlineSecrets, Posted: s.recordPosted, Failed: s.recordFailedMeeting})
}

// listMainlineSecrets locks desk.mu, and returns the secret of each code of an open offer.
func (s *sentOffer) listMainlineSecrets() (secrets [][]byte) {
	for _, r := range s.computeIPFSRendezvous() {
		secrets = append(secrets, r.MainlineSecret())
	}
	return secrets
}

// recordPosted locks desk.mu.
func (s *sentOffer) recordPosted() {
	s.desk.mu.Lock()
	defer s.desk.mu.Unlock()
	s.isPosted = true
}

// IsPosted reports whether a node of the Mainline DHT has confirmed a code. The empty code stands for all open ones.
func (d *Desk) IsPosted(code string) bool {
	return len(d.filterSentOffers(func(s *sentOffer) bool {
		isMeant := (code == "" && !s.Sealed) || code == s.Code
		return isMeant && s.State.Open() && s.asKind().opensByCode() && !s.isPosted
	})) == 0
}

// recordFailedMeeting locks desk.mu, and makes the cause the problem of the offer. A stranger who has guessed the first word
// can cause any number of failures, so each cause is reported only once until a receiver has proved the code.
func (s *sentOffer) recordFailedMeeting(guest peer.ID, why *node.NoRouteError) {
	s.desk.mu.Lock()
	defer s.desk.mu.Unlock()
	hasOtherProblem := s.Problem != "" && !report.IsFailedMeeting(s.ProblemKey)
	isNews := !s.hasAdmitted(guest) && !slices.Contains(s.meetingProblems, why.Key())
	if s.State.Open() && isNews && !hasOtherProblem {
		s.meetingProblems = append(s.meetingProblems, why.Key())
		s.Problem = why.Error()
		s.ProblemKey = why.Key()
		s.desk.saveOffers()
	}
}

func (s *sentOffer) forgetFailedMeetings() {
	s.meetingProblems = nil
	if report.IsFailedMeeting(s.ProblemKey) {
		s.Problem = ""
		s.ProblemKey = ""
	}
}

// keepReportingFailedMeetings names the cause as soon as it is known, because a delivery may wait much longer.
func (s directOffer) keepReportingFailedMeetings(ctx context.Context) {
	n := s.desk.cfg.Node
	for range retry.OnChange(ctx, n.NextFailedMeeting) {
		if why := n.WhyNotMet(s.To); why != nil && why.HasKnownCause() && !n.Connected(s.To) {
			s.recordAnswer(message{}, why)
		}
	}
}

// searchMainline asks the senders that it finds, and watches the attempts to connect to them.
func (f *codeSearch) searchMainline(ctx context.Context) {
	watched := map[peer.ID]bool{}
	for host := range f.desk.cfg.Node.FindInMainline(ctx, func() []byte { return f.rendezvous().MainlineSecret() }) {
		f.startAskingPeers(ctx, slices.Values([]peer.AddrInfo{host}), true)
		f.hasSeenHost = true
		f.hostFound.Ring()
		if !watched[host.ID] && len(watched) < askedMax {
			watched[host.ID] = true
			f.group.Go(func() { f.watchMeeting(ctx, host.ID) })
		}
	}
}

func (f *codeSearch) watchMeeting(ctx context.Context, host peer.ID) {
	n := f.desk.cfg.Node
	for range retry.OnChange(ctx, n.NextFailedMeeting) {
		if why := n.WhyNotMet(host); why != nil {
			f.recordFailedMeeting(why)
		}
	}
}

// recordFailedMeeting ends the search if a router is in the way, and no DHT could name a relay.
func (f *codeSearch) recordFailedMeeting(why *node.NoRouteError) {
	n := f.desk.cfg.Node
	isHopeless := why.HasKnownCause() && n.DHTPeers()+n.IPFSPeers() == 0
	if !isHopeless && f.news.Missed != nil {
		f.news.Missed(why)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if why.HasKnownCause() {
		f.noRoute = why
	}
	if isHopeless {
		f.done()
	}
}
