package resolve

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// IndexFunc is documented in package share.
type IndexFunc func(ctx context.Context, group string, name names.Name) ([]report.Indexed, error)

// SetIndex implements Library.SetIndex of package share.
func (r *Resolver) SetIndex(fn IndexFunc, any func() bool) {
	r.index = fn
	r.indexed = any
}

// FindSealed finds a sealed content by the ID of its plain bytes.
func (r *Resolver) FindSealed(ctx context.Context, id content.ID) (e report.Indexed, ok bool) {
	if r.SealedByID == nil {
		return e, false
	}
	return r.SealedByID(ctx, id)
}

func (r *Resolver) listPinSources(id content.ID) []peer.AddrInfo {
	if r.PinSources == nil {
		return nil
	}
	return r.PinSources(id)
}

// findInGroups reads NAME#PREFIX in a group as a version of NAME, and otherwise as a name of its own.
func (r *Resolver) findInGroups(ctx context.Context, w names.What, m *report.Meter) ([]Candidate, error) {
	version, ok := w.AsVersion()
	if !ok || w.Prefix != "" || w.Newest {
		return r.findPinned(ctx, w, m)
	}
	found, err := r.findPinned(ctx, version, m)
	mayBeName := errors.Is(err, report.ErrNotFound)
	if missing, ok := errors.AsType[*noVersionError](err); ok {
		mayBeName = missing.oldest.Sealed == nil && missing.oldest.Unopened == nil // the members must not learn a sealed name
	}
	if len(found) > 0 || (err != nil && !mayBeName) {
		return found, err
	}
	if named, _ := r.findPinned(ctx, w, m); len(named) > 0 { // otherwise the first error says more
		return named, nil
	}
	return nil, err
}

func (r *Resolver) findPinned(ctx context.Context, w names.What, m *report.Meter) ([]Candidate, error) {
	if r.index == nil || !r.indexed() {
		if w.Group != "" {
			return nil, report.Explainf(report.ErrNotFound, "unknown group %q", names.Escape(w.Group))
		}
		return nil, nil
	}
	m.Phase(report.PhaseGroup)
	entries, err := r.FindIndexed(ctx, w)
	if errors.Is(err, report.ErrNotFound) || errors.Is(err, ErrNoVersion) {
		return nil, fmt.Errorf("%q: %w", names.Escape(w.String()), err)
	}
	if err != nil {
		return nil, err
	}
	var found []Candidate
	for _, e := range entries {
		if len(found) == 0 || found[len(found)-1].ID != e.ID {
			found = append(found, groupPinToCandidate(e))
		}
	}
	return found, nil
}

// searchGroups is Search for a request that only groups can answer.
func (r *Resolver) searchGroups(ctx context.Context, w names.What, m *report.Meter, trail *report.Trail) (*Outcome, error) {
	found, err := r.findInGroups(ctx, w, m)
	source := "group " + names.Escape(w.Group)
	if w.Group == "" {
		source = "groups"
	}
	trail.Note(source, func(e *report.Tried) {
		e.Error = report.ErrorText(err)
		e.Count = len(found)
	})
	if err == nil && len(found) == 0 {
		err = report.Explainf(report.ErrNotFound, "%q: no group of this device has it", names.Escape(w.String()))
	}
	return &Outcome{Candidates: found}, err
}

func groupPinToCandidate(e report.Indexed) Candidate {
	return Candidate{ID: e.ID, Name: e.Name, Kind: e.Kind, Size: e.Size, Tier: report.TierGroups, Group: e.Group,
		Publishers: []peer.ID{}, Reachable: true, indexed: &e,
		details: details{Holders: e.Holders, Scope: new(report.ScopeOfPins())}}
}

func describeOrigin(e *report.Indexed, trust report.Trust) report.Sentence {
	origin := report.Sentencef("named by group %s", names.Escape(e.Group))
	if e.Sealed != nil {
		var by report.Sentence
		if !e.Sealed.Own {
			by = report.Sentencef(" by %s", trust.Mention(e.By))
		}
		origin = report.Sentencef("encrypted in group %s%s on %s", names.Escape(e.Group), by, e.Sealed.Head.Made.Local().Format(time.DateOnly))
	}
	age := ""
	switch {
	case e.Stale && e.Age >= 0:
		age = fmt.Sprintf("; the group is unreachable, so this is %s old", e.Age.Round(time.Second))
	case e.Stale:
		age = "; the group is unreachable, so this may be outdated"
	}
	index := report.Sentencef(", at log index %d", e.LogIndex).AsDetail()
	return report.Sentencef("%s%s%s", origin, index, age)
}

// trustsPublisherMirrors reports whether to use the mirrors in the manifests of a publisher. By default, only this
// peer and publishers that the user named are trusted, because other publishers could make all downloading
// peers send requests to a victim.
func (q *Request) trustsPublisherMirrors(publisher peer.ID) bool {
	return q.options.AnyMirrors || publisher == q.resolver.Node.ID() ||
		(publisher != "" && (publisher == q.options.From || publisher == q.what.Publisher))
}

func (q *Request) addMirrorsIfTrusted(m report.Manifest) {
	if len(m.Mirrors) == 0 {
		return
	}
	if !q.trustsPublisherMirrors(m.Publisher) {
		q.meter.NoteOnce("mirrors named by an unknown publisher are not used; to use them: --mirrors, or --from with the publisher")
		return
	}
	q.AddMirrors(m.ID, m.Mirrors)
}

// OfferMirrors adds the mirrors of a file as sources: those that the user gave, and those in received or
// stored manifests. size is 0 if unknown.
func (q *Request) OfferMirrors(ctx context.Context, id content.ID, size int64) error {
	for _, s := range q.options.Mirrors {
		u, err := names.ParseSignedMirror(s)
		if err != nil {
			return err
		}
		q.sources.TryMirror(ctx, u, id, size, true)
	}
	records, err := q.resolver.Catalog.ByID(id)
	if err != nil {
		return err
	}
	for _, r := range records {
		if r.Envelope == nil {
			continue
		}
		if m, err := manifest.Open(*r.Envelope, time.Now()); err == nil && m.ID == id {
			q.addMirrorsIfTrusted(m)
		}
	}
	for _, s := range q.mirrors[id] {
		if u, err := names.ParseMirror(s); err == nil {
			q.sources.TryMirror(ctx, u, id, size, false)
		}
	}
	return nil
}

// AddMirrors adds mirrors of a content. The caller must have checked that they may be used; see
// trustsPublisherMirrors.
func (q *Request) AddMirrors(id content.ID, urls []string) {
	q.mirrors[id] = append(q.mirrors[id], urls...)
}

func (q *Request) MirrorsOf(id content.ID) []string { return q.mirrors[id] }
