package resolve

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Resolve finds out which content is requested, and adds the peers that have it as sources.
func (q *Request) Resolve(ctx context.Context) (Candidate, error) {
	if err := q.resolver.Book.Usable(); err != nil {
		return Candidate{}, err
	}

	if !q.what.ID.IsZero() {
		if q.resolver.Book.Blocked("", q.what.ID) {
			return Candidate{}, report.RefuseBlocked(q.what.ID)
		}
		if q.what.Newest && len(q.what.Peers) > 0 {
			return q.resolveLink(ctx)
		}
		return q.ResolveID(ctx)
	}

	c, err := q.resolveName(ctx)
	if err != nil {
		return c, err
	}
	if c.Sealed() != nil {
		return c, nil // no other peer may learn the ID of the plain bytes
	}

	needsSources := c.Size < 0 || c.Size > content.GroupSize || len(c.Holders) == 0
	if needsSources {
		q.sources.SearchLAN(ctx, c.ID)
	}
	q.addMirrorsIfTrusted(c.manifest)

	peers := c.Holders
	if len(peers) == 0 { // no peer has reported that it has the content, so try the peers that the request names
		peers = slices.Concat(q.options.Peers, q.what.Peers)
	}
	for _, p := range peers {
		q.sources.TryPeer(ctx, p)
	}

	if needsSources {
		q.sources.SearchDHT(ctx, c.ID) // find more sources, except for a small content, which is complete before this search ends
	}

	if c.Kind == "" {
		return c, q.AskKind(ctx, &c)
	}
	return c, nil
}

// resolveName finds out which content a name refers to, and tells the user who publishes it. If the name can
// refer to several contents, it returns an AmbiguousError.
func (q *Request) resolveName(ctx context.Context) (Candidate, error) {
	f, err := q.resolver.Search(ctx, q.what, q.options, q.meter, q.trail)
	q.outcome = f
	trust, bookErr := q.resolver.Book.View()
	err = errors.Join(q.checkOffers(ctx, err, trust), bookErr)
	if err != nil {
		return Candidate{}, err
	}

	if f.work != nil {
		q.options.From = f.work.options.From // if the request has a petname, this is the publisher's ID that Search has found for it
	}
	q.noteSearchProblems(f, trust)

	found, err := q.pickOrProbeCandidates(ctx, f)
	if err != nil {
		return Candidate{}, err
	}
	markLookalikes(found, trust)
	if len(found) > 1 {
		return Candidate{}, q.recordAndReportAmbiguity(f, found)
	}

	c := found[0]
	q.decided = f.choice
	if f.contradictsChoice() { // then that choice did not decide the result
		q.decided = nil
	}
	return c, q.reportAndCheckPublisher(c, trust)
}

func markLookalikes(found []Candidate, trust report.Trust) {
	known := trust.Lookalikes()
	for i := range found {
		found[i].Like = names.Name(known.Like(string(found[i].Name)))
	}
}

// noteSearchProblems tells the user what the search has ignored or missed.
func (q *Request) noteSearchProblems(f *Outcome, trust report.Trust) {
	for _, path := range trust.Damaged {
		q.meter.Note("a damaged trust.txt was saved as %s and is ignored: correct it and move it back, or delete it", names.Escape(path))
	}
	for _, problem := range trust.Problems {
		q.meter.Note("trust.txt, %s: this line is ignored until it is corrected", problem)
	}

	for _, note := range f.notes {
		q.meter.NoteMessage(note)
	}
	if f.Partial {
		q.meter.Note("partial: too many devices claim this name, so not all of them were asked")
	}
	if f.silent > 0 {
		q.meter.Note("%d more devices claim this name but did not respond in time", f.silent)
	}
}

// pickOrProbeCandidates returns the candidate that the user picked. If the user has not picked one, it returns all
// candidates, except those that come from unknown publishers and can't be downloaded.
func (q *Request) pickOrProbeCandidates(ctx context.Context, f *Outcome) ([]Candidate, error) {
	found := f.Candidates
	if pick := q.options.Pick; !pick.IsZero() {
		i := slices.IndexFunc(found, func(c Candidate) bool { return c.ID == pick })
		if i < 0 {
			return nil, report.Explainf(report.ErrNotFound, "%q: this name does not refer to %s", names.Escape(q.what.String()), pick)
		}
		return found[i : i+1], nil
	}

	isSealed := func(c Candidate) bool { return c.Sealed() != nil }
	if len(found) == 1 || slices.ContainsFunc(found, isSealed) {
		return found, nil
	}

	alive, err := q.Probe(ctx, found)
	nobodyIsTrusted := found[0].Tier == report.TierStrangers && !f.contradictsChoice()
	if nobodyIsTrusted || ctx.Err() != nil {
		return alive, err
	}

	// Return trusted candidates even if they can't be downloaded now.
	for i := range found {
		found[i].Reachable = slices.ContainsFunc(alive, func(c Candidate) bool { return c.ID == found[i].ID })
	}
	return found, nil
}

func (q *Request) recordAndReportAmbiguity(f *Outcome, found []Candidate) error {
	slices.SortStableFunc(found, compareCandidates)

	var ids []content.ID
	for _, c := range found[:min(len(found), SeenMax)] {
		ids = append(ids, c.ID)
	}
	seen, err := q.resolver.Catalog.FirstSeen(q.what.Name, ids, time.Now())
	if err != nil {
		q.resolver.Log.Warn("saving the publishers seen failed", "err", err)
	}
	for i := range found {
		found[i].FirstSeen = seen[found[i].ID]
	}

	return &AmbiguousError{
		Name:          q.what.Name,
		Candidates:    found,
		Conflict:      f.conflict.String(),
		conflictParts: f.conflict,
		Partial:       f.Partial || f.silent > 0,
	}
}

// SeenMax is how many contents one search records as seen for a name. Without this limit, a flood of
// manifests could displace older records.
const SeenMax = 64

// StrictDigits is how many hexadecimal digits of a content ID are enough to identify a file safely. Nobody
// can create another file whose ID begins with the same 128 bits.
const StrictDigits = 32

// reportAndCheckPublisher tells the user who publishes the content, unless the user has named the publisher. If
// Options.Strict is set, it refuses unknown publishers.
func (q *Request) reportAndCheckPublisher(c Candidate, trust report.Trust) error {
	if c.Mixed != "" {
		q.meter.Note("warning: the name %s mixes %s letters and may imitate another name", names.Escape(string(c.Name)), c.Mixed)
	}
	if c.Like != "" {
		q.meter.Note("warning: the name %s looks like %s (%s) in trust.txt, but is a different name", names.Escape(string(c.Name)),
			names.Escape(string(c.Like)), strings.Join(names.Scripts(string(c.Like)), ", "))
	}

	if q.outcome.work != nil {
		if err := q.tellUserOfNewVersion(c, q.outcome.work.search, trust); err != nil {
			return err
		}
	}

	strange := c.Tier == report.TierStrangers || (q.decided != nil && trust.Strange(*q.decided))
	switch {
	case c.indexed != nil:
		q.meter.Note("%s", describeOrigin(c.indexed, trust))
		if version := q.DescribeVersion(c); version != "" {
			q.meter.Note("%s", version)
		}
		return nil
	case q.options.From != "" || (len(c.Publishers) == 1 && c.Publishers[0] == q.resolver.Node.ID()):
		return nil
	case !strange:
		if q.decided == nil {
			q.meter.Note("named by %s (%s)", trust.Mention(c.publisherForChoice(trust)), names.ShortPeer(c.publisherForChoice(trust)))
		}
		return nil
	}

	if n := len(q.what.Prefix); n > 0 {
		if n >= StrictDigits {
			return nil // a prefix of this length proves which content the user means
		}
		q.meter.Note("#%s is a short prefix (%d of 64 digits): it selects a version but does not prove its origin", q.what.Prefix, n)
	}
	if q.options.Strict {
		return report.Explainf(report.ErrRefused, "%q: only unknown publishers use this name (%s)", names.Escape(string(c.Name)), report.Count(len(c.Publishers), "publisher"))
	}

	q.noteUnverifiedName(c, trust)
	return nil
}

// noteUnverifiedName tells the user that only unknown publishers use the name of c.
func (q *Request) noteUnverifiedName(c Candidate, trust report.Trust) {
	how := string(c.via)
	switch c.via {
	case node.ViaLAN:
		how = "LAN"
	case "":
		how = "not reached yet"
	}

	since := ""
	if q.decided != nil {
		since = ", as chosen on " + q.decided.Since.Local().Format(time.DateOnly)
	}

	claim := report.Sentencef("unverified name: claimed by %s (%s, %s)%s", describePublishers(c), names.ShortPeer(c.publisherForChoice(trust)), how, since)
	if len(c.Publishers) == 1 { // a brief result names the device, in the quotes of a stranger
		claim = claim.AsDetail()
	}
	q.meter.NoteMessage(claim.AsMessage())
}

// NoteDissent tells the user which publishers use the same name for different content. It is called after the
// download, and waits at most lanAfterFirst for more answers.
func (q *Request) NoteDissent(ctx context.Context) {
	f := q.outcome
	if f.work == nil || len(f.Candidates) == 0 || q.meter.Messages == nil {
		return
	}
	wasChosenByTrust := q.options.From == "" && !f.contradictsChoice() && f.Candidates[0].Tier != report.TierStrangers
	if !wasChosenByTrust {
		return
	}

	late := make(chan struct{})
	patience.AfterFunc(q.resolver.LANAfterFirst, func() { close(late) })
	select {
	case <-f.work.strangers:
	case <-late:
	case <-ctx.Done():
		return
	}

	flag := ""
	if f.Candidates[0].Group != "" {
		flag = " --any" // without it, NAME#PREFIX means a version of the pin
	}

	told := 0
	for _, c := range f.work.search.buildCandidates(anyPublisher, report.TierStrangers) {
		if slices.ContainsFunc(f.Candidates, func(k Candidate) bool { return k.ID == c.ID }) {
			continue
		}

		told++
		if told > dissentMax {
			q.meter.Note("and others")
			return
		}

		verb := "say"
		if len(c.Publishers) == 1 {
			verb = "says"
		}
		q.meter.Note("%s %s otherwise: %s#%s%s (%s)", describePublishers(c), verb, names.Escape(string(c.Name)), c.ID.Short(), flag, describeFirstPublisher(c))
	}
}

// dissentMax is the maximum number of other contents with the requested name that NoteDissent reports.
const dissentMax = 3
