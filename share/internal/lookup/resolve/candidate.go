package resolve

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/providers"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

const (
	// searchAfterFirst is how long a search continues after the local network or a DHT has reported a peer that
	// claims the name, because other peers may contradict it.
	searchAfterFirst = time.Second
	// lanAfterFirst is how long the search for neighbors continues after the first answer of any peer, because
	// others may contradict it. A neighbor replies within one or two milliseconds, or a tenth of a second if its
	// Wi-Fi saves power. Once found, it has up to lanAnswerMax for its manifests, because it may be busy.
	lanAfterFirst = 150 * time.Millisecond
	lanAnswerMax  = time.Second
	// neighborAskMax is how long a neighbor may take while no peer has answered. It has just said that it has the name,
	// and each round trip may wait behind its uploads.
	neighborAskMax = 12 * time.Second
)

// FindOptions has the same fields as share.FindOptions, which documents them.
type FindOptions struct {
	Peers        []peer.AddrInfo
	From         peer.ID
	Any          bool
	NoGroups     bool
	AcceptChange bool
	Progress     func(report.Progress)
	Note         func(string)
}

// Candidate is content that a name may refer to.
type Candidate struct {
	ID         content.ID `json:"id"`
	Name       names.Name `json:"name"` // name in the newest manifest
	Kind       names.Kind `json:"kind"`
	Size       int64      `json:"size"`           // bytes, according to the newest manifest; -1: unknown
	Note       string     `json:"note,omitempty"` // note of the publisher; untrusted text: escape it before showing
	Publishers []peer.ID  `json:"publishers"`     // peers that published the content under this name
	// rank of the source that names the content; the lowest is the most trusted: 0 for an earlier choice of
	// the user, 1 for a group, 2 for publishers with a petname, 3 for unknown publishers
	Tier      int    `json:"tier"`
	Reachable bool   `json:"reachable"`       // true: a peer that has the content has answered
	Group     string `json:"group,omitempty"` // for a name in a group: local name of the group
	// Number of different networks (/24 for IPv4, /48 for IPv6) whose peers reported the content. Many
	// publishers in one network count only once.
	Networks  int        `json:"networks"`
	FirstSeen time.Time  `json:"first_seen,omitzero"` // time at which this peer first found the content under this name; only set if the name can refer to several contents
	Mixed     string     `json:"mixed,omitempty"`     // alphabets that are mixed in a word of the name, which may make it look like another name; left out: none
	Like      names.Name `json:"like,omitempty"`      // other name in the trust book that looks like this one; left out: none, or not checked
	// true: a list of shares or of search results has shown the content under this name in the last half hour; only set if a
	// group or a contact can't be asked
	JustSeen bool `json:"just_seen,omitempty"`

	details `json:"-"`

	via        node.Via                    // kind of connection to the first peer in Holders
	networks   []netip.Prefix              // networks of the holders
	present    []peer.ID                   // those Publishers that sent their manifest to this peer directly, and not through another peer or a DHT
	signed     map[peer.ID]report.Manifest // newest manifest of each publisher
	manifest   report.Manifest             // newest manifest of any publisher
	kinds      map[names.Kind]claim        // the newest manifest of each kind (file or directory); see Disputed
	indexed    *report.Indexed             // entry for the content in a group's index; nil: none
	strange    bool                        // the user chose the content earlier, and its publisher is unknown
	knownSince time.Time                   // when this peer downloaded the content, or the user chose it; only set if no peer reports the content now
}

// details has what a download needs to know about a candidate. It is not shown to users.
type details struct {
	Hint     int64           // unverified size that a peer has reported; 0: unknown
	Holders  []peer.AddrInfo // peers that reported the content
	Envelope node.Envelope   // the newest manifest in its signed form; empty if there is no manifest
	Scope    *report.Scope   // who may download the content, combined from all answers; nil: unknown
}

// Original returns the modes and times that a group has stored for the content.
func (c Candidate) Original() names.Original {
	if c.indexed == nil {
		return names.Original{}
	}
	return c.indexed.Original
}

// Sealed returns the sealed replica from which the content is read, or nil.
func (c Candidate) Sealed() *report.Sealed {
	if c.indexed == nil {
		return nil
	}
	return c.indexed.Sealed
}

// Find implements Library.Find of package share.
func (r *Resolver) Find(ctx context.Context, w names.What, o FindOptions) ([]Candidate, error) {
	return r.FindAndRecord(ctx, nil, w, o)
}

// FindAndRecord is like Find, and records the devices that claim the name in the table of a command, which may be nil.
func (r *Resolver) FindAndRecord(ctx context.Context, table *claims.Table, w names.What, o FindOptions) ([]Candidate, error) {
	f, err := r.Search(ctx, w, Options{FindOptions: o, table: table}, report.NewMeter(o.Progress, report.PhaseLocal), nil)
	defer f.End()
	if f.choice != nil && f.work != nil && f.work.trust.Strange(*f.choice) {
		for i := range f.Candidates {
			f.Candidates[i].strange = true
		}
	}
	return f.Candidates, err
}

// buildCandidates returns one candidate for each content in the manifests of the selected publishers. All peers that reported
// some content are its holders, even if they sent the manifest of a publisher that is not selected.
func (s *search) buildCandidates(which func(peer.ID) bool, tier int) []Candidate {
	s.mu.Lock()
	defer s.mu.Unlock()
	byID := map[content.ID]*Candidate{}
	current := s.currentClaims()
	for publisher, claims := range current {
		for _, c := range claims {
			if !which(publisher) || !strings.HasPrefix(c.manifest.ID.Hex(), s.prefix) {
				continue
			}
			k := byID[c.manifest.ID]
			if k == nil {
				k = &Candidate{ID: c.manifest.ID, Tier: tier, via: c.via}
				byID[c.manifest.ID] = k
			}
			k.addClaim(publisher, c)
		}
	}
	for _, claims := range current {
		for _, c := range claims {
			if k := byID[c.manifest.ID]; k != nil {
				k.addHolders(c)
			}
		}
	}
	found := make([]Candidate, 0, len(byID))
	for _, k := range byID {
		slices.Sort(k.Publishers)
		k.Networks = len(k.networks)
		k.Reachable = len(k.Holders) > 0 // the holders have just answered
		found = append(found, *k)
	}
	slices.SortFunc(found, compareCandidates)
	return found
}

func (k *Candidate) addClaim(publisher peer.ID, c claim) {
	if m := c.manifest; m.Issued.After(k.manifest.Issued) || k.Name == "" {
		k.Name = m.Name
		k.Kind = m.Kind
		k.Size = m.Size
		k.Note = m.Note
		k.manifest = m
		k.Envelope = c.envelope
		k.Mixed = strings.Join(names.MixedScripts(string(m.Name)), ", ")
	}
	k.Scope = report.Both(k.Scope, c.scope)
	k.Publishers = append(k.Publishers, publisher)
	if c.itself {
		k.present = append(k.present, publisher)
	}
	if k.signed == nil {
		k.signed = map[peer.ID]report.Manifest{}
		k.kinds = map[names.Kind]claim{}
	}
	k.signed[publisher] = c.manifest
	if was, ok := k.kinds[c.manifest.Kind]; !ok || c.manifest.Issued.After(was.manifest.Issued) {
		k.kinds[c.manifest.Kind] = c
	}
}

func (k *Candidate) addHolders(c claim) {
	all := claim{holders: k.Holders, via: k.via, networks: k.networks}
	all.mergeHolders(c)
	k.Holders = all.holders
	k.via = all.via
	k.networks = all.networks
}

// compareCandidates sorts the most trusted candidates first. Of two equally trusted candidates, a reachable
// one comes first, then the one that was reported from more networks.
func compareCandidates(a, b Candidate) int {
	return cmp.Or(cmp.Compare(a.Tier, b.Tier), CompareTrueFirst(a.Reachable, b.Reachable),
		cmp.Compare(b.Networks, a.Networks), bytes.Compare(a.ID[:], b.ID[:]))
}

func CompareTrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// ErrEdited is documented in package share.
var ErrEdited error = editedError{}

type editedError struct{}

func (editedError) Error() string {
	return "its publisher has changed or moved the file, and has not shared it again"
}

func (editedError) Is(target error) bool { return target == report.ErrNotFound }

func (s *search) hasEditedFile(p peer.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.edited, p)
}

// ErrNotPublished is documented in package share.
var ErrNotPublished = errors.New("its publisher has answered, and offers no such name to this device")

func (s *search) notFoundError(w names.What) error {
	what := s.resolver.quoteRequest(w)
	denied := s.from != "" && s.publisherInquiryResult(s.from).answered
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.report
	switch {
	case len(r.Corrupt) > 0:
		return report.Errorf("%s: %w", what, r.Corrupt[0])
	case len(s.outdated) > 0:
		return report.Explainf(report.ErrRefused, "%s: devices offer only versions that are older than the one downloaded before", what)
	case len(s.edited) > 0:
		return report.Errorf("%s: %w", what, ErrEdited)
	case r.Asked == 0 && r.DialErr != nil:
		unreachable := report.Errorf("%s: %w: %w", what, report.ErrUnreachable, r.DialErr)
		return report.WithAbsent(providers.WithUnasked(unreachable, s.unasked), s.absent)
	case w.Prefix != "" && len(s.newest) > 0:
		return report.Explainf(report.ErrNotFound, "%s: %d publishers use this name, but no ID begins with this prefix", what, len(s.newest))
	}
	if denied && s.absent.Excluded == nil { // the silence of others does not matter
		return report.Explainf(report.ErrNotFound, "%s: %w", what, ErrNotPublished)
	}
	if s.unasked > 0 {
		return report.Errorf("%s: %w", what, providers.NotFound(s.absent, r.Unanswered, s.unasked))
	}
	return report.Errorf("%s: %w", what, report.NotFoundBy(s.resolver.Node, r, s.absent, r.Unanswered))
}

// quoteRequest returns a request for an error. The brief form has the contact or the short ID of its publisher.
func (r *Resolver) quoteRequest(w names.What) report.Sentence {
	full := report.Sentencef("%q", names.Escape(w.String()))
	if w.Publisher == "" || w.Name == "" {
		return full
	}
	return full.Briefly(report.Sentencef("%q", r.Book.DisplayName(w.Publisher, "")+"/"+names.Escape(string(w.Name))))
}

// withAbsent adds the result of the roll call to the error for an unreachable publisher.
func (s *search) withAbsent(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return report.WithAbsent(err, s.absent)
}

// Restricted reports whether a content is shared only with one peer or on one local network. It returns false
// if that is unknown.
func (c Candidate) Restricted() bool { return c.Scope != nil && (c.Scope.To != "" || c.Scope.LANOnly) }

// Unlisted reports whether only peers that know the content's name or ID can find it. It returns false if
// that is unknown.
func (c Candidate) Unlisted() bool { return c.Scope != nil && c.Scope.Unlisted }

// Unverified describes the publishers of the content if none of them is trusted. Otherwise, it returns an
// empty string.
func (c Candidate) Unverified() string {
	if (c.Tier != report.TierStrangers && !c.strange) || len(c.Publishers) == 0 {
		return ""
	}
	return fmt.Sprintf("claimed by %s (%s)", describePublishers(c), describeFirstPublisher(c))
}

func describePublishers(c Candidate) string {
	s := report.Count(len(c.Publishers), "publisher")
	if c.Networks > 0 && c.Networks < len(c.Publishers) {
		s += " in " + report.Count(c.Networks, "network")
	}
	return s
}

func describeFirstPublisher(c Candidate) report.Sentence {
	if c.Group != "" || len(c.Publishers) == 0 {
		return report.Sentencef("group %s", names.Escape(c.Group))
	}
	return report.Sentence{{Text: names.ShortPeer(c.Publishers[0]), Device: c.Publishers[0]}}
}

const (
	// ProbeParallel is how many candidates are checked at the same time by downloading one chunk group (a
	// probe).
	ProbeParallel = 8
	// probeMax is the maximum time for the probes of all candidates. The search before them takes up to
	// searchMax, so the user waits at most nine seconds.
	probeMax = 4 * time.Second
)

// Probe downloads one chunk group of each candidate, and returns the candidates for which this succeeds.
func (q *Request) Probe(ctx context.Context, found []Candidate) ([]Candidate, error) {
	q.meter.Begin(report.PhaseDialling, 0)
	whole := ctx
	ctx, cancel := patience.WithTimeout(ctx, probeMax)
	defer cancel()
	errs := make([]error, len(found))
	untried := make([]bool, len(found))
	var group errgroup.Group
	group.SetLimit(ProbeParallel)
	for i := range found {
		group.Go(func() error {
			// Keep candidates that were not tried in time. Otherwise a flood of false claims could displace
			// the right candidate.
			untried[i] = ctx.Err() != nil
			if !untried[i] {
				errs[i] = q.resolver.Engine.Probe(ctx, found[i].ID, found[i].Holders, q.trail)
			}
			q.meter.Asked()
			return nil
		})
	}
	group.Wait()
	if err := whole.Err(); err != nil {
		return nil, err
	}
	var alive []Candidate
	dead := 0
	for i, c := range found {
		c.Reachable = errs[i] == nil && !untried[i]
		if errs[i] == nil {
			alive = append(alive, c)
			continue
		}
		dead++
		if dead <= probeNotesMax {
			q.meter.Note("%s also claims this name for %s, which can't be downloaded: %s", describeFirstPublisher(c), c.ID.Short(), report.DescribeCause(errs[i]))
		}
	}
	if dead > probeNotesMax {
		q.meter.Note("%d more claims of this name lead to no download", dead-probeNotesMax)
	}
	if len(alive) == 0 && len(errs) > 0 {
		return nil, errs[0]
	}
	return alive, nil
}

// probeNotesMax is how many failed candidates are reported one by one.
const probeNotesMax = 8
