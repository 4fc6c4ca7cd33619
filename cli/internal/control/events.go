package control

import (
	"net/http"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"golang.org/x/sync/errgroup"
)

const (
	transfersEvery = 250 * time.Millisecond
	sharesEvery    = time.Second
	linksEvery     = time.Second
	choicesEvery   = time.Second
	surveyEvery    = 5 * time.Second        // for a look at the files of followed directories
	offersEvery    = 500 * time.Millisecond // for the events "offers" and "inbox"
	groupsEvery    = time.Second
	heartbeatEvery = 15 * time.Second
	watchersMax    = 32 // simultaneous clients
)

// SharesChanged is the event "shares". It reports that the list of shares, or the state of a share, may have
// changed. GET /shares returns the new list.
type SharesChanged struct {
	Rev int64 `json:"rev"` // number that increases with each change; it starts again when the peer restarts
}

// streamEvents answers GET /events with server-sent events, as the HTML standard defines them:
//
//	event: hello      data: Hello, the first event
//	event: transfers  data: Moving
//	event: activity   data: ActivityChanged
//	event: shares     data: SharesChanged
//	event: choices    data: ChoicesChanged
//	event: neighbor   data: Neighbor, with its State
//	event: groups     data: GroupsNow
//	event: pins       data: PinsNow, one for each group
//	event: follow     data: Following
//	event: sync       data: Syncing
//	event: links      data: LinksNow
//	event: offers     data: OffersNow, the offers by this peer
//	event: inbox      data: OffersNow, the offers to this peer
//
// A new client first gets the complete state, and then the changes. So a client that was disconnected misses
// nothing that is still valid. Events are not queued. Each one has the state at the time when the client can
// receive it, so a slow client gets fewer events. A client that takes more than 30 seconds to receive an
// event is disconnected. A comment line is sent every 15 seconds.
func (s *Server) streamEvents(w http.ResponseWriter, r *http.Request) {
	defer s.watchers.Add(-1)
	if s.watchers.Add(1) > watchersMax {
		api.WriteError(w, fault.Errorf(fault.Refused, "%d clients follow the events already", watchersMax).WithHint("close a page of this device"))
		return
	}
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	api.MarkAsStream(h)
	h.Set("X-Content-Type-Options", "nosniff")
	g, ctx := errgroup.WithContext(r.Context())
	out := &api.EventStream{W: w}
	if out.Send("hello", s.helloEvent()) != nil {
		return
	}
	every := func(d time.Duration, tell func() error) {
		g.Go(func() error { return api.Repeat(ctx, d, tell) })
	}
	every(transfersEvery, api.Changed(out, "transfers", s.jobs.Moving))
	every(sharesEvery, api.Changed(out, "shares", func() any { return &SharesChanged{s.cfg.Library.Revision()} }))
	every(choicesEvery, api.Changed(out, "choices", s.Settings.digestChoices))
	for _, tell := range s.groups.Followers(ctx, out) {
		every(groupsEvery, tell)
	}
	every(surveyEvery, func() error {
		s.cfg.Library.ExamineFollowed(ctx) // the event "follow" sends the result
		return nil
	})
	every(offersEvery, api.Changed(out, "follow", func() any { return &Following{describeFollowedDirs(s.cfg.Library)} }))
	every(offersEvery, api.Changed(out, "sync", func() any { return &Syncing{describeSyncedDirs(s.cfg.Library, s.reach)} }))
	every(transfersEvery, api.Changed(out, "activity", func() any { return s.jobs.DescribeActivity() }))
	every(linksEvery, api.Changed(out, "links", func() any { return &links.LinksNow{Links: s.links.Lines()} }))
	every(offersEvery, api.Changed(out, "offers", func() any { return &offers.OffersNow{Offers: s.offers.Lines(s.cfg.Library.Offers())} }))
	every(offersEvery, api.Changed(out, "inbox", func() any { return &offers.OffersNow{Offers: s.offers.Lines(s.cfg.Library.Inbox())} }))
	every(heartbeatEvery, out.Heartbeat)
	if s.cfg.Node.LANStatus().Err == nil {
		g.Go(func() error { return s.neighbors.streamNeighbors(ctx, out) })
	}
	g.Wait() // ignore errors, because they only mean that the connection has ended
}
