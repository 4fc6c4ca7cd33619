package resolve

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/trust"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// All fields of Config are required.
type Config struct {
	Node    *node.Node
	Catalog *catalog.Catalog
	Book    *trust.Book
	Engine  *fetch.Engine
	Log     *slog.Logger
	// SearchMax is the maximum duration of a search for a name; see SearchMaxOf.
	SearchMax time.Duration
	// Servable reports whether a share of this peer still exists on its disk.
	Servable func(catalog.Record) bool
	// Replica returns this peer's replica of some content.
	Replica func(content.ID) (report.Held, bool, error)
}

// Resolver finds the content that a name refers to. Its methods are safe for concurrent use.
type Resolver struct {
	Config
	index   IndexFunc // nil: no groups
	indexed func() bool
	// Versions implements Library.SetVersionIndex of package share. Nil: a pinned name has one version.
	Versions IndexFunc
	// SealedByID implements Library.SetSealed of package share. Nil: there are no sealed contents.
	SealedByID func(context.Context, content.ID) (report.Indexed, bool)
	// PinSources is Config.PinSources of package share. Nil: this peer has no groups.
	PinSources func(content.ID) []peer.AddrInfo
	// WasJustShown reports whether the user has just seen a content under a name in a list.
	WasJustShown func(names.Name, content.ID) bool
	// AfterFirst and LANAfterFirst are searchAfterFirst and lanAfterFirst, unless a test changes them.
	AfterFirst, LANAfterFirst time.Duration
}

func New(c Config) *Resolver {
	wasNeverShown := func(names.Name, content.ID) bool { return false }
	return &Resolver{Config: c, WasJustShown: wasNeverShown, AfterFirst: searchAfterFirst, LANAfterFirst: lanAfterFirst}
}

const (
	// searchMax is the maximum duration of a search for a name. A DHT lookup among reachable peers takes well
	// under a second even at 160 ms round trips. Five seconds leave room for one dial that is never answered,
	// and are about as long as a user waits before wondering why nothing happens.
	searchMax = 5 * time.Second
	// searchMaxIPFS replaces searchMax if the IPFS DHT is used, which has thousands of servers, some of them
	// offline. Joining it, looking up a name and reaching a peer through a relay take some seconds together.
	searchMaxIPFS = 12 * time.Second
)

// SearchMaxOf returns the default value of Config.SearchMax for a node.
func SearchMaxOf(n *node.Node) time.Duration {
	if n.HasIPFS() {
		return searchMaxIPFS
	}
	return searchMax
}

// Options are documented in GetOptions of package share.
type Options struct {
	FindOptions
	Strict     bool
	Pick       content.ID
	Mirrors    []string
	AnyMirrors bool
	// PrefersOwn is for reading without a download. If this peer publishes the name itself, no contact or stranger is waited for.
	PrefersOwn bool

	table *claims.Table // of the command; nil: a new one
	terms claims.Terms
}

// Request resolves one name, link or content ID. It is not safe for concurrent use.
type Request struct {
	resolver *Resolver
	what     names.What
	options  Options
	meter    *report.Meter
	sources  *fetch.SourceSet // receives the sources of the content
	trail    *report.Trail

	mirrors map[content.ID][]string // by content: mirrors that are named in manifests and may be used; see trustsPublisherMirrors
	outcome *Outcome                // result of the search for the name; empty before the search
	decided *report.Choice          // entry of the trust book that decided which content to use; nil: none
}

// NewRequest returns a request that adds the sources it finds to the set of one download.
// It also reports its progress through this set. The caller closes the request.
func (r *Resolver) NewRequest(w names.What, o Options, sourceSet *fetch.SourceSet) *Request {
	o.table = sourceSet.Table
	o.terms = sourceSet.Terms()
	return &Request{resolver: r, what: w, options: o, meter: sourceSet.Meter, sources: sourceSet, trail: sourceSet.Trail(),
		mirrors: map[content.ID][]string{}, outcome: &Outcome{}}
}

// Close ends the search, which may still be waiting for less trusted sources. It may be called twice.
func (q *Request) Close() { q.outcome.End() }

// Liars returns the peers that answered the search with invalid data.
func (q *Request) Liars() []peer.ID { return q.outcome.liars }

// ErrAmbiguous means that a name can refer to several contents. The error is an *AmbiguousError.
var ErrAmbiguous = errors.New("ambiguous name")

// AmbiguousError lists the contents that a name can refer to, so that the user can choose. It matches
// ErrAmbiguous.
type AmbiguousError struct {
	Name       names.Name
	Candidates []Candidate // at least two, the most trusted first
	// Conflict explains how a group or a trusted publisher contradicts an earlier choice of the user for the
	// name; empty: there is no conflict. If it is set, the error also matches ErrChanged.
	Conflict string
	Partial  bool // not all peers that claim to have the name have answered

	conflictParts report.Sentence // Conflict with its values; may be nil
}

func (e *AmbiguousError) Error() string { return e.Sentence().String() }

// Sentence returns the text of e with its values.
func (e *AmbiguousError) Sentence() report.Sentence {
	s := report.Sentencef("%q refers to %d different files or folders", names.Escape(string(e.Name)), len(e.Candidates))
	switch {
	case e.conflictParts != nil:
		s = report.Sentencef("%s: %s", s, e.conflictParts)
	case e.Conflict != "":
		s = report.Sentencef("%s: %s", s, e.Conflict)
	}
	if e.Partial {
		s = report.Sentencef("%s (partial: not all devices that claim it have responded)", s)
	}
	return s
}

func (e *AmbiguousError) Is(target error) bool {
	return target == ErrAmbiguous || (target == report.ErrChanged && e.Conflict != "")
}
