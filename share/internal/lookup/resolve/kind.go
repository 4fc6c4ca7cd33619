package resolve

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// questionPatienceMin is how long even a command without patience repeats a question to a source. Peers of earlier versions
// reset the stream if they are busy.
const questionPatienceMin = 10 * time.Second

// survey asks the sources of a request for a manifest of one content. A source that does not answer is asked again for as
// long as the table of the command waits for it.
type survey struct {
	*Request
	candidate *Candidate

	asked      map[peer.ID]bool
	unanswered map[peer.ID]error // the sources that will be asked again
	failure    error             // of the last source that was given up
	answerers  []fetch.Source    // those without a manifest

	hasManifest bool
	replicaKind names.Kind // as a source without a manifest stores it
}

func (q *Request) newSurvey(c *Candidate) *survey {
	return &survey{Request: q, candidate: c, asked: map[peer.ID]bool{}, unanswered: map[peer.ID]error{}}
}

// AskKind asks one source after the other for a manifest of c, until one has it. If no source has a manifest,
// AskKind returns no error. c then has no name, and gets its kind from a source that stores it as a replica. If no
// source answers, AskKind returns an error, because a directory would otherwise be saved as a file.
func (q *Request) AskKind(ctx context.Context, c *Candidate) error {
	s := q.newSurvey(c)
	for ctx.Err() == nil {
		live, more, change := q.sources.Current()
		s.askDueSources(ctx, live)
		switch {
		case s.hasManifest && c.Kind == names.KindFile:
			q.askOthersWhetherDir(ctx, c, s.asked)
			return nil
		case s.hasManifest:
			return nil
		case s.replicaKind != "":
			c.Kind = s.replicaKind
			return nil
		}

		// A source that the download itself finds later would not be asked for the kind. Only a file can have mirrors.
		needsSource := len(s.answerers) == 0 && c.Kind == "" && len(q.options.Mirrors) == 0
		if needsSource && q.sources.SeekMoreSources(ctx, c.ID) {
			continue
		}

		isSearching := more && len(q.sources.ListAwaited()) == 0 && len(s.asked) < ProbeParallel
		if !isSearching && !s.mustWait(ctx) && !isClosed(change) {
			if c.Kind != "" || len(s.answerers) > 0 {
				return ctx.Err()
			}
			return cmp.Or(ctx.Err(), s.failure) // nil: there was no source to ask
		}
		q.meter.Phase(report.PhaseDialling)
		s.awaitNextQuestion(ctx, change)
	}
	return ctx.Err()
}

// ManifestOf looks for the manifest of a directory in the catalog, and at the sources of the directory. This
// is necessary if the directory was found in the index of a group, because the index has no manifests.
func (q *Request) ManifestOf(ctx context.Context, id content.ID) node.Envelope {
	records, _ := q.resolver.Catalog.ByID(id)
	for _, r := range records {
		if r.Envelope != nil {
			return *r.Envelope
		}
	}

	c := Candidate{ID: id, Size: -1}
	s := q.newSurvey(&c)
	for ctx.Err() == nil {
		live, _, change := q.sources.Current()
		s.askDueSources(ctx, live)
		if s.hasManifest && c.Kind == names.KindDir {
			return c.Envelope
		}

		if s.hasManifest { // it calls the listing a file
			c = Candidate{ID: id, Size: -1}
			s.hasManifest = false
			continue
		}
		if !s.mustWait(ctx) && !isClosed(change) {
			break
		}
		s.awaitNextQuestion(ctx, change)
	}
	return node.Envelope{}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func isPeer(s fetch.Source) bool { return s.Via() != report.ViaLocal && s.Via() != report.ViaMirror }

func (s *survey) terms() claims.Terms {
	return claims.Terms{Patience: max(s.sources.Terms().Patience, questionPatienceMin)}
}

// askDueSources asks the new sources until one has a manifest. Without a new source, it repeats one question that is due.
func (s *survey) askDueSources(ctx context.Context, live []fetch.Source) {
	isDue := func(source fetch.Source) bool {
		return isPeer(source) && s.unanswered[source.Peer()] != nil && s.sources.Table.NextStep(source.Peer(), s.terms()).Action == claims.Dial
	}
	due := slices.IndexFunc(live, isDue)

	for _, source := range live {
		if !s.hasManifest && isPeer(source) && !s.asked[source.Peer()] {
			due = -1
			s.askSource(ctx, source)
		}
	}
	if due >= 0 {
		s.resolver.Node.Refresh(ctx, live[due].Peer())
		s.askSource(ctx, live[due])
	}

	for id, err := range s.unanswered {
		isSource := slices.ContainsFunc(live, func(source fetch.Source) bool { return source.Peer() == id })
		if !isSource || !s.sources.Table.IsAwaited(id, s.terms()) {
			s.trail.Failed(id, err)
			s.failure = report.Errorf("%s does not say whether this is a file or a folder: %w: %w", id, report.ErrUnreachable, err)
			delete(s.unanswered, id)
			s.asked[id] = isSource // the set of sources waits for it, and may connect it again
		}
	}
}

func (s *survey) askSource(ctx context.Context, source fetch.Source) {
	id := source.Peer()
	s.asked[id] = true
	delete(s.unanswered, id)

	hasManifest, kind, err := s.fillCandidateFromSource(ctx, s.candidate, source)
	s.hasManifest = hasManifest
	if kind == names.KindDir || (kind == names.KindFile && s.replicaKind == "") {
		s.replicaKind = kind
	}

	if claims.IsInterruption(err) {
		s.unanswered[id] = err
	} else {
		s.answerers = append(s.answerers, source) // also if it does not know, or does not speak this protocol
	}
}

// mustWait reports whether a source may still answer, and the content can't be had from one that has answered.
func (s *survey) mustWait(ctx context.Context) bool {
	missing := slices.AppendSeq(s.sources.ListAwaited(), maps.Keys(s.unanswered))
	if len(missing) == 0 {
		return false
	}
	if !s.sources.Table.IsStalled() { // a manifest is worth a short wait in any case
		return true
	}

	hasContent := func(source fetch.Source) bool {
		ctx, cancel := patience.WithTimeout(ctx, manifest.AskMax)
		defer cancel()
		_, err := source.Size(ctx, s.candidate.ID)
		return err == nil
	}
	if slices.ContainsFunc(s.answerers, hasContent) {
		return false
	}

	s.sources.Table.NoteWaiting(s.meter, slices.Min(missing), s.sources.Terms())
	return true
}

// awaitNextQuestion waits until the sources change, or one of them is to be asked again.
func (s *survey) awaitNextQuestion(ctx context.Context, change <-chan struct{}) {
	var due <-chan time.Time
	if len(s.unanswered) > 0 {
		due = time.After(time.Until(s.sources.Table.FindNextDial(slices.Collect(maps.Keys(s.unanswered)), s.terms())))
	}

	select {
	case <-change:
	case <-due:
	case <-ctx.Done():
	}
}
