package offers

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// findOfferSoon is the time limit of the first search for the sender of a code. It is enough on the local
	// network. If this peer is connected to a DHT, there is a second search with the limit findOfferMax,
	// because announcements take a while to spread in a large DHT.
	findOfferSoon = 10 * time.Second
	findOfferMax  = 80 * time.Second
)

// checkCodeHint names the words, because the public networks find a sender only if the first word is right.
const checkCodeHint = "check the number and the words of the code, and that the sender still waits: a code works once, and for a time"

const briefCheckCodeHint = "check the whole code, and that the sender still waits: a code works once"

// Find finds the peer that has made a code, and proves to it that this peer knows the code. The result is an
// offer or, with o.Send, a request for files.
func (s *Server) Find(ctx context.Context, code share.Code, o share.ReceiveOptions, note func(string)) (offer share.Offer, err error) {
	o.Note = note
	err = s.Search(ctx, code, note, func(wait time.Duration) (err error) {
		o.SearchMax = wait
		offer, err = s.cfg.Library.ReceiveCode(ctx, code, o)
		return err
	})
	return offer, err
}

// Search looks for the peer that has made a code, by calling try with a time limit. If try returns share.ErrNotFound and this
// peer is connected to a DHT, Search calls try again with a longer limit. A search deadline of ctx replaces these
// limits. Search adds hints for the user to the error.
func (s *Server) Search(ctx context.Context, code share.Code, note func(string), try func(wait time.Duration) error) (err error) {
	if slices.ContainsFunc(s.cfg.Library.Offers(), func(o share.Offer) bool { return o.Code == code.String() && o.State.Open() }) ||
		slices.ContainsFunc(s.cfg.Library.Syncing(), func(f share.Synced) bool { return strings.HasSuffix(f.Code, "-"+code.Words) }) {
		return fault.Errorf(fault.Refused, "this device made the code: the files are already here").
			WithHint("type it on the other device; to try it on this one, give the second p2pshare a data directory of its own: --home DIR").OfKind("own_code")
	}
	first, second := findOfferSoon, findOfferMax
	end, limited := share.SearchDeadline(ctx)
	if limited {
		second = time.Until(end) - first
		if second < findOfferSoon {
			first = max(first+second, time.Millisecond)
		}
	}
	if err = try(first); errors.Is(err, share.ErrNotFound) && second >= findOfferSoon && (limited || s.cfg.SearchesDHT()) {
		if !errors.Is(err, report.ErrSenderSeen) {
			note("no device answers to the code yet: are its number and its words right, and does the sender still wait?")
		}
		err = try(second)
	}
	switch {
	case errors.As(err, new(*node.NoRouteError)):
		return fault.Of(err)
	case errors.Is(err, share.ErrCodeSends):
		return fault.Of(err).WithHint("p2pshare send FILE --to %s", code)
	case errors.Is(err, share.ErrCodeSyncs):
		return fault.Of(err).WithHint("p2pshare sync %s", code)
	case errors.Is(err, share.ErrCodeSyncsNothing):
		return fault.Of(err).WithHint("p2pshare get CODE receives files, and p2pshare send FILE --to CODE sends them; p2pshare sync DIR on the other device prints a code for syncing")
	case errors.Is(err, share.ErrUnasked):
		e := s.cfg.AddLANHint(err, fault.Of(err))
		return doubtCode(err, e, s.cfg.SearchesDHT()).OfKind(fault.KindNoSender)
	case errors.Is(err, share.ErrNotFound):
		e := fault.Of(err).WithHint(checkCodeHint).WithBriefHint(briefCheckCodeHint)
		if !s.cfg.SearchesDHT() || s.hasNoWayOut() { // neighbors form a DHT too
			e = e.AddHint("on another network both need --bootstrap or --internet")
		}
		return s.cfg.AddLANHint(err, e).OfKind(fault.KindNoSender)
	}
	return err
}

// hasNoWayOut reports whether nothing is configured that finds a code beyond the local network.
func (s *Server) hasNoWayOut() bool {
	n := s.cfg.Node
	return n.BootstrapPeers() == 0 && !n.HasIPFS() && !n.HasMainline() && n.Role() != node.RoleHelper
}

// doubtCode puts checkCodeHint before the hints about silent networks if another DHT has answered without a sender. e is the
// form of err for users.
func doubtCode(err error, e *fault.Error, searchesDHT bool) *fault.Error {
	if !searchesDHT || errors.Is(err, report.ErrSenderSeen) {
		return e
	}
	return e.WithHint(checkCodeHint).WithBriefHint(briefCheckCodeHint).AddHint(e.Hint)
}
