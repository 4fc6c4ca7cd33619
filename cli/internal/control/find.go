package control

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// FindRequest is the query of GET /find: q (repeated), peer (repeated), explain, literal.
type FindRequest struct {
	Query   []string // words and filters, as share.ParseQuery parses them
	Peers   []string // addresses of peers to ask first: IP:PORT, HOST:PORT or a full multiaddr
	Explain bool     // also report each source that was tried
	Literal bool     // also search for words that may be a part of a code
}

// Found reports a new search result, or new details of an earlier one.
type Found struct {
	share.Hit
}

// Searched is the summary of a search. In a stream, the final results follow it, best first.
type Searched struct {
	Found    int      `json:"found"`    // number of results
	Asked    int      `json:"asked"`    // number of peers that answered
	Messages int      `json:"messages"` // number of messages that were sent to peers
	Seconds  float64  `json:"seconds"`
	Partial  bool     `json:"partial"`            // true: there may be more results
	Why      []string `json:"why,omitempty"`      // reasons why there may be more results; control characters are escaped
	WhyKeys  []string `json:"why_keys,omitempty"` // key of each of these reasons, for programs that show their own messages
	First    float64  `json:"first,omitempty"`    // seconds until the first result was found

	Hits []share.Hit `json:"hits,omitempty"` // results, best first; a stream sends separate lines instead
	api.Told
}

func (*Found) Event() string    { return "found" }
func (*Searched) Event() string { return "searched" }

// searchServer searches for shares, and lists their entries.
type searchServer struct {
	library   *share.Library
	peers     []peer.AddrInfo // see Config.Peers
	neighbors *neighborServer
	hints     *explainer
}

func newSearchServer(cfg Config, neighbors *neighborServer, hints *explainer) *searchServer {
	return &searchServer{library: cfg.Library, peers: cfg.Peers, neighbors: neighbors, hints: hints}
}

func (s *searchServer) routes() []api.Route {
	return []api.Route{
		api.On("GET", pathEntries, api.Streams(s.listEntries)).Listing("entries", ""),
		api.On("GET", pathFind, api.Streams(s.findShares)).Listing("hits", ""),
	}
}

// findShares answers GET /find, a search for shares by words. It sends a "found" event for each result as it
// arrives, then a "searched" event, and then all results as lines of share.Hit, best first. If the search
// fails, the last line is an error.
func (s *searchServer) findShares(r *http.Request, out *api.Stream) error {
	values := r.URL.Query()
	q, err := share.ParseQuery(values["q"]...)
	typed := strings.Join(values["q"], " ")
	if secret := api.CheckSearchable(typed); secret != nil {
		err = secret
	}
	if err != nil {
		return err
	}
	if api.QueryFlag(r, "literal") && q.Secret.MayBeName() {
		q.Secret = ""
	}
	peers, err := share.ParsePeers(values["peer"])
	if err != nil {
		return err
	}
	o := share.SearchOptions{Peers: append(peers, s.peers...), Typed: typed}
	out.Begin(api.ContentTypeLines)
	start := time.Now()
	first := time.Duration(0)
	trust, err := s.library.Trust()
	if err != nil {
		return s.hints.explainSearchError(err)
	}
	told := trust.Lookalikes()
	o.Found = func(h share.Hit) {
		told.Add(string(h.Name))
		h.Like = share.Name(told.Like(string(h.Name)))
		if first == 0 {
			first = time.Since(start)
		}
		out.Send(&Found{h})
	}
	o.Progress = out.Progress
	if values.Get("explain") == "true" {
		o.Tried = out.Tried
	}
	found, err := s.library.Search(r.Context(), q, o)
	if err != nil {
		for i, why := range found.Partial {
			out.NoteMessage(describeGap(report.Gap{Key: found.PartialKeys[i], Text: why}, err))
		}
		return s.hints.explainNoHits(r.Context(), typed, err)
	}
	out.Send(&Searched{Found: len(found.Hits), Asked: found.Asked, Messages: found.Messages, Seconds: api.Seconds(time.Since(start)),
		Partial: len(found.Partial) > 0, Why: found.Partial, WhyKeys: found.PartialKeys, First: api.Seconds(first)})
	for i, h := range found.Hits {
		found.Hits[i].Like = share.Name(told.Like(string(h.Name)))
	}
	return api.SendLines(out, found.Hits)
}

// describeGap returns the note about what a failed search has not covered. It is a detail if the error names the same gap.
func describeGap(gap report.Gap, err error) share.Message {
	note := report.Sentencef("partial: %s", gap.Text)
	if unasked, ok := errors.AsType[*share.UnaskedError](err); ok && slices.Contains(unasked.Gaps, gap) {
		note = note.AsDetail()
	}
	return share.Message{Text: note.String(), Key: gap.Key, Parts: note}
}

// Find searches for shares by words. During the search, it calls on(e) for each *Found, *Progress, *Note and
// *Source, and finally for *Searched. It then yields the results, best first.
func (c *Client) Find(ctx context.Context, req FindRequest, on func(api.Event)) iter.Seq2[share.Hit, error] {
	query := url.Values{"q": req.Query, "peer": req.Peers, "explain": {strconv.FormatBool(req.Explain)}}
	if req.Literal {
		query.Set("literal", "true")
	}
	return func(yield func(share.Hit, error) bool) {
		body, err := c.Do(ctx, http.MethodGet, pathFind+"?"+query.Encode(), nil)
		if err != nil {
			yield(share.Hit{}, err)
			return
		}
		defer body.Close()
		lines := api.NewLineReader(body)
		searched, err := api.RunLines[*Searched](ctx, c.Client, lines, on, nil)
		if err != nil {
			yield(share.Hit{}, err)
			return
		}
		on(searched)
		api.ListLines[share.Hit](ctx, lines)(yield)
	}
}
