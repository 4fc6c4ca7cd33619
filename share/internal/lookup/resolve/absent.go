package resolve

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// UndecidedError is documented in package share.
type UndecidedError struct {
	Name     names.Name
	Groups   []string
	Contacts []names.Petname
	Offers   []Candidate

	cause error // says why a group or a contact can't be asked
}

func (e *UndecidedError) Error() string { return e.Sentence().String() }
func (e *UndecidedError) Unwrap() error { return e.cause }

// Is makes a name without offers "not found", as any other search that could not ask everybody.
func (e *UndecidedError) Is(target error) bool {
	return len(e.Offers) == 0 && (target == report.ErrNotFound || target == report.ErrUnasked)
}

// Sentence returns the text of e with its values.
func (e *UndecidedError) Sentence() report.Sentence {
	name := names.Escape(string(e.Name))
	if len(e.Offers) == 0 {
		return report.Sentencef("%q was not found on any device that answers (not asked: %s)", name, e.listSilent())
	}

	by := report.Sentencef("%s", e.Offers[0].Publishers[0])
	if len(e.Offers) > 1 {
		by = report.Sentencef("several devices")
	}
	return report.Sentencef("%q is offered by %s, but %s can't be asked, and may mean another file by this name", name, by, e.listSilent())
}

func (e *UndecidedError) listSilent() string {
	var who []string
	for _, group := range e.Groups {
		who = append(who, "your group "+names.Escape(group))
	}
	for _, contact := range e.Contacts {
		who = append(who, "your contact "+names.Escape(string(contact)))
	}

	if len(who) > silentNamedMax {
		return strings.Join(who[:silentNamedMax-1], ", ") + " and " + report.Count(len(who)-silentNamedMax+1, "other")
	}
	return strings.Join(who, " and ")
}

// silentNamedMax is how many groups and contacts an error names.
const silentNamedMax = 3

// leaveToUser returns the error for a bare name that a group or a contact may know, but that can't be asked. f has the
// answers of the other contacts.
func (s *tierSearch) leaveToUser(f *Outcome, missing []report.Friend) error {
	cause := s.groupErr
	if !errors.Is(cause, ErrMustKnow) {
		cause = s.unreachableFriendsError(missing)
	}

	e := &UndecidedError{Name: s.what.Name, Offers: f.Candidates, cause: cause}
	f.Candidates = nil
	if silent, ok := errors.AsType[*report.SilentGroupsError](cause); ok {
		e.Groups = silent.Groups
	}
	for _, friend := range missing {
		e.Contacts = append(e.Contacts, friend.Name)
	}

	if len(e.Offers) == 0 {
		<-s.strangers
		if s.strangerErr != nil || s.cameFromTrustedSource() {
			return s.search.withAbsent(cause)
		}
		e.Offers = s.search.buildCandidates(anyPublisher, report.TierStrangers)
	}
	if len(e.Offers) == 0 {
		return s.search.withAbsent(e)
	}

	for i := range e.Offers {
		offer := &e.Offers[i]
		offer.JustSeen = s.resolver.WasJustShown(offer.Name, offer.ID)
		first := slices.Index(offer.Publishers, offer.publisherForChoice(s.trust))
		offer.Publishers[0], offer.Publishers[first] = offer.Publishers[first], offer.Publishers[0]
	}
	return e
}

// findAcceptedOffer adds the content to f that the user has picked among the offers of strangers, and reports whether they
// still offer it. So the user does not wait a second time for those who can't be asked.
func (s *tierSearch) findAcceptedOffer(f *Outcome) bool {
	if !s.options.Any || s.options.Pick.IsZero() {
		return false
	}

	<-s.strangers
	isContact := func(p peer.ID) bool { return s.trust.Petname(p) != "" }
	for _, c := range s.search.buildCandidates(anyPublisher, report.TierStrangers) {
		if c.ID == s.options.Pick && !slices.ContainsFunc(c.Publishers, isContact) {
			f.Candidates = []Candidate{c}
			return true
		}
	}
	return false
}

// anyGroup is the publisher under which the catalog records that a name was downloaded from a group.
const anyGroup peer.ID = ""

// cameFromTrustedSource reports whether the name was ever downloaded from a group or a contact. It returns true if the catalog
// can't be read.
func (s *tierSearch) cameFromTrustedSource() bool {
	cameFrom := func(p peer.ID) bool {
		_, ok, err := s.resolver.Catalog.LastVersion(p, s.what.Name)
		return ok || err != nil
	}
	return cameFrom(anyGroup) || slices.ContainsFunc(s.trust.Friends, func(f report.Friend) bool { return cameFrom(f.Peer) })
}

// recordNameOfGroup records that a group has named a download. The group's last known state is not enough, because a name may
// be unpinned, and a peer that only follows a group stores a part of its names.
func (r *Resolver) recordNameOfGroup(c Candidate) error {
	_, isRecorded, err := r.Catalog.LastVersion(anyGroup, c.Name)
	if isRecorded || err != nil {
		return err
	}
	return r.Catalog.PutVersion(anyGroup, c.Name, catalog.Version{Kind: c.Kind, At: nowInSeconds()})
}

// checkOffers leaves only those offers in an UndecidedError that the request would accept. It returns any other error unchanged.
func (q *Request) checkOffers(ctx context.Context, err error, trust report.Trust) error {
	e, ok := errors.AsType[*UndecidedError](err)
	if !ok || len(e.Offers) == 0 {
		return err
	}

	areOfStrangers := e.Offers[0].Tier == report.TierStrangers
	if areOfStrangers && q.options.Strict {
		return e.cause
	}
	if areOfStrangers && len(e.Offers) > 1 {
		e.Offers, err = q.Probe(ctx, e.Offers)
		if err != nil {
			return e.cause
		}
	}

	markLookalikes(e.Offers, trust)
	return e
}

// FindAbsence returns the error for ExplainFailure if a publisher of c was asked and has not answered, and otherwise nil.
func (q *Request) FindAbsence(c Candidate) error {
	work := q.outcome.work
	if work == nil {
		return nil
	}

	for _, p := range c.Publishers {
		if slices.Contains(work.search.known, p) && !work.search.publisherInquiryResult(p).answered {
			return report.Errorf("%s: %w, and no other device offers it", q.resolver.quoteRequest(q.what), newAbsenceError(work.trust.Mention(p)))
		}
	}
	return nil
}

// ExplainFailure returns absence in place of an error which says that everybody was asked, and that nobody has the content.
// absence may be nil.
func ExplainFailure(err, absence error) error {
	hasAskedAll := errors.Is(err, report.ErrNotFound) && !errors.Is(err, report.ErrUnasked)
	if absence == nil || !hasAskedAll || errors.Is(err, report.ErrNotInside) {
		return err
	}
	return absence
}

func newAbsenceError(who report.Sentence) error {
	return report.WithBrief(report.Errorf("%w: %s is unreachable", report.ErrPublisherAbsent, who), report.Sentencef("%s can't be reached", who))
}
