// Package offers sends files and texts to other peers, and lists what others offer to this one. An offer is
// open until all its receivers have downloaded it, until it expires, or until its sender ends it. Package
// share keeps the offers and serves them. Package jobs downloads the accepted offers.
//
// Begin reading at Server.sendOffer; events.go reports to the sender how far the receivers are.
package offers

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/terms"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

const (
	PathSend   = "/api/v1/send"
	PathOffers = "/api/v1/offers"
	PathInbox  = "/api/v1/inbox"
)

type Config struct {
	Node    *node.Node
	Library *share.Library
	Folder  *folder.Folder // where accepted files are saved, unless the request names another directory
	Links   *links.Server  // serves offers to browsers
	// MeetNeighbors waits until the peers on the local network are known. It returns an error if this machine
	// has no local network.
	MeetNeighbors func(context.Context) error
	// Neighbors returns the peers on the local network; nil: none are suggested for a mistyped name.
	Neighbors func() []node.Neighbor
	// EnterNetwork waits until a peer that has just started is connected to others.
	EnterNetwork func(context.Context)
	// DialPeers connects to peers, as far as that is possible within some seconds.
	DialPeers func(context.Context, []peer.AddrInfo)
	// SearchesDHT reports whether this peer is connected to a DHT.
	SearchesDHT func() bool
	// Reach is ignored, because share.Library.ReachOfCode answers for each code.
	Reach func() share.LinkReach
	// TestNetwork tests the local network and the bootstrap peers, and Obstacles returns what is in the way of a code with
	// the given reach, as far as it is known.
	TestNetwork func(context.Context)
	Obstacles   func(share.LinkReach) []api.Obstacle
	// AddLANHint adds to e, the form of err for users, what may be wrong with the local network.
	AddLANHint func(err error, e *fault.Error) *fault.Error
	// Flags returns the flags of p2pshare with which a receiver on another network finds this peer.
	Flags func() []string
	// Self is the ID of this peer.
	Self peer.ID
	// Members returns the other members of this peer's groups.
	Members func(context.Context) []peer.ID
	// Peers are asked first for the peer that has made a code.
	Peers []peer.AddrInfo
}

type Server struct {
	cfg   Config
	files *gateway.Gateway // serves the files of offers in the inbox
}

func New(cfg Config) *Server { return &Server{cfg, gateway.New(gateway.Config{Library: cfg.Library})} }

// Routes returns the operations. Detached links stay open in goroutines of g until ctx ends.
func (s *Server) Routes(ctx context.Context, g *errgroup.Group) []api.Route {
	return []api.Route{
		api.On("POST", PathSend, api.Runs(func(r *http.Request, req SendRequest, out *api.Stream) (api.Event, error) {
			return s.sendOffer(ctx, g, r, req, out)
		})),
		api.On("GET", PathOffers, api.Lists(s.listOffers)).Listing("offers", ""),
		api.On("POST", PathOffers, api.Answers(func(_ *http.Request, req OfferRequest) (api.Event, error) { return s.serveOfferToBrowsers(ctx, g, req) })),
		api.On("POST", PathOffers+"/uses", api.Answers(s.allowUses)),
		api.On("DELETE", PathOffers, api.Answers(s.endOffer)),
		api.On("GET", PathInbox, api.Streams(s.listInbox)).Listing("offers", ""),
		api.On("GET", PathInbox+"/files", api.Objects(s.listOfferedFiles)),
		api.On("GET", PathInbox+"/file", s.serveOfferedFile),
		api.On("GET", PathInbox+"/room", api.Objects(s.measureRoom)),
		api.On("POST", PathInbox+"/{op}", api.Answers(s.changeInbox)),
	}
}

// OfferRequest is the body of DELETE /offers, which ends an offer, and of POST /offers, which serves it to
// browsers on the local network.
type OfferRequest struct {
	ID      string `json:"id"`                // ID of the offer, from GET /offers
	Address string `json:"address,omitempty"` // for POST: IP address of this machine to serve the link at; empty: its first private address
}

// OfferChanged has the new state of an offer that a request has changed.
type OfferChanged struct{ share.Offer }

// OffersNow is the event "offers", with the offers by this peer, or "inbox", with the offers to this peer.
type OffersNow struct {
	Offers []*OfferLine `json:"offers"`
}

// OfferLine is one offer in a list.
type OfferLine struct {
	share.Offer
	Link    string `json:"link,omitempty"`     // link for browsers on the local network, with its secret token; left out: none
	WebLink string `json:"web_link,omitempty"` // link that opens the offer in any browser, with its code; left out: none
}

func (*OfferChanged) Event() string { return "offer" }

func (s *Server) listOffers(*http.Request) ([]*OfferLine, error) {
	return s.Lines(s.cfg.Library.Offers()), nil
}

// serveOfferToBrowsers answers POST /offers. It serves an open offer to browsers, like POST /send with the field link.
// This is needed if the link has lost its address in a restart. The link is served in goroutines of g
// until ctx ends.
func (s *Server) serveOfferToBrowsers(ctx context.Context, g *errgroup.Group, req OfferRequest) (_ api.Event, err error) {
	o, ok := s.FindSent(req.ID)
	if !ok || !terms.MayGetLink(o) {
		return nil, fault.Errorf(fault.NotFound, "there is no open offer with a code that has the ID %q", share.Escape(req.ID))
	}
	link := s.cfg.Links.OfOffer(o.ID)
	if link == "" {
		link, err = s.cfg.Links.LinkOffered(ctx, g, o, req.Address)
		s.cfg.Links.KeepOfferLink(o.ID)
	}
	return &Offered{Offer: o, Link: link, WebLink: s.cfg.Links.OfferOnPage(o, "")}, err
}

// UsesRequest is the body of POST /offers/uses.
type UsesRequest struct {
	ID   string `json:"id"`   // ID of an offer or a request for files, from GET /offers
	Uses int    `json:"uses"` // how often its code and its links work from now on, at least; from 1 to 10,000
}

const usesMax = 10_000

// allowUses answers POST /offers/uses.
func (s *Server) allowUses(_ *http.Request, req UsesRequest) (api.Event, error) {
	if req.Uses < 1 || req.Uses > usesMax {
		return nil, fault.Errorf(fault.Usage, "uses must be a number from 1 to %d", usesMax)
	}
	if err := s.cfg.Library.AllowOfferUses(req.ID, req.Uses); err != nil {
		return nil, explainUnknownOffer(err, req.ID)
	}
	return &OfferChanged{s.RereadSent(share.Offer{ID: req.ID})}, nil
}

// endOffer answers DELETE /offers. This also ends the request that made the offer, if it is still open.
func (s *Server) endOffer(r *http.Request, req OfferRequest) (api.Event, error) {
	before, _ := s.FindSent(req.ID)
	if before.State == share.OfferLeft { // its holder must delete it
		s.awaitNetworkEntry(r.Context())
	}
	err := s.cfg.Library.EndOffer(r.Context(), req.ID)
	if before.State == share.OfferLeft && errors.Is(err, share.ErrUnreachable) {
		return nil, fault.Errorf(fault.Unreachable, "the device that stores it can't be reached, so the code still works until %s", Clock(before.Expires, time.Now())).WithKey("offer.holder_away", nil).
			WithHint("run the command again when that device is online, or run it there")
	}
	if err != nil {
		return nil, explainUnknownOffer(err, req.ID)
	}
	return &OfferChanged{s.RereadSent(before)}, nil
}

const keyNoOffer = "error.no_offer"

// explainUnknownOffer rewords the error about an unknown offer for the user. It returns other errors unchanged.
func explainUnknownOffer(err error, id string) error {
	if e := fault.Of(err); e.Code != fault.NotFound || e.Key == keyNoOffer {
		return e
	}
	return fault.Errorf(fault.NotFound, "there is no offer %q", share.Escape(id)).WithKey(keyNoOffer, nil).WithHint("p2pshare inbox lists what is offered to this device")
}

// Lines returns offers together with their links for browsers. It leaves out the offers that belong to a link of
// the command serve-link.
func (s *Server) Lines(offers []share.Offer) []*OfferLine {
	all := []*OfferLine{}
	for _, o := range offers {
		if s.cfg.Links.IsForLink(o.ID) {
			continue
		}
		line := &OfferLine{o, s.cfg.Links.OfOffer(o.ID), s.cfg.Links.OfferOnPage(o, "")}
		if o.Receive {
			line.WebLink = s.cfg.Links.OpenRequestOnPage(o)
			line.Link = s.cfg.Links.ShortRequestLink(o, line.WebLink)
		}
		all = append(all, line)
	}
	return all
}

// InboxRequest is the body of POST /inbox/OP, where OP is accept or decline.
type InboxRequest struct {
	ID     string `json:"id"`               // ID of the offer, from GET /inbox
	Dir    string `json:"dir,omitempty"`    // for accept: absolute path of the directory to save in, also for an offer that was accepted before; empty: the directory of that offer, or else the configured one
	Always bool   `json:"always,omitempty"` // for accept: also accept all later offers of this sender automatically
	// for accept: download only these files and directories, by their paths in GET /inbox/files; left out: all
	Only []string `json:"only,omitempty"`
}

// listInbox answers GET /inbox with the offers to this peer, oldest first. With watch=true it then sends a
// line for each new or changed offer.
func (s *Server) listInbox(r *http.Request, out *api.Stream) error {
	watch := api.QueryFlag(r, "watch")
	api.DescribeTask(r.Context(), "waiting for files", true)
	out.Begin(api.ContentTypeLines)
	told := map[string]share.Offer{}
	for {
		changed := s.cfg.Library.OffersChanged()
		for _, o := range s.cfg.Library.Inbox() {
			if reflect.DeepEqual(told[o.ID], o) {
				continue
			}
			told[o.ID] = o
			if err := out.SendLine(o); err != nil {
				return err
			}
		}
		if !watch {
			return nil
		}
		if err := out.Flush(); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-r.Context().Done():
			out.AbortIfCutOff()
		}
	}
}

// changeInbox answers POST /inbox/accept and decline. Accepted offers are downloaded in the background.
func (s *Server) changeInbox(r *http.Request, req InboxRequest) (_ api.Event, err error) {
	changed := &OfferChanged{}
	switch op := r.PathValue("op"); op {
	case "accept":
		if err := s.pickFiles(r.Context(), req); err != nil {
			return nil, err
		}
		changed.Offer, err = s.Accept(req)
	case "decline":
		changed.Offer, _ = s.FindInbox(req.ID)
		err = s.cfg.Library.DeclineOffer(r.Context(), req.ID)
		changed.State = share.OfferDeclined
	default:
		err = fault.Errorf(fault.Usage, "unknown op %q", share.Escape(op))
	}
	if err != nil {
		return nil, explainUnknownOffer(err, req.ID)
	}
	return changed, nil
}

// Accept accepts an offer to this peer, and determines where it is saved.
func (s *Server) Accept(req InboxRequest) (share.Offer, error) {
	o, ok := s.FindInbox(req.ID)
	switch {
	case !ok:
		return share.Offer{}, explainUnknownOffer(share.ErrNotFound, req.ID)
	case o.State == share.OfferEnded:
		return share.Offer{}, fault.Errorf(fault.NotFound, "the sender has withdrawn this offer").WithKey(keyNoOffer, nil).WithHint("ask the sender to send it again")
	case !o.State.Open():
		return share.Offer{}, fault.Errorf(fault.NotFound, "this offer is %s", o.State).WithKey(keyNoOffer, nil)
	}

	if o.State == share.OfferAccepted { // its download moves only if the user names a directory
		req.Dir = cmp.Or(req.Dir, o.Dir)
	}
	dir := cmp.Or(req.Dir, s.cfg.Folder.Path())
	if dir == "" {
		return share.Offer{}, fault.Errorf(fault.Refused, "no folder is set for accepted files").WithHint("name one: folder in config.toml, or --folder DIR").OfKind("no_folder")
	}
	if !filepath.IsAbs(dir) {
		return share.Offer{}, fault.Errorf(fault.Usage, "dir %s is not absolute", osfile.Quote(dir)).OfKind("relative_path")
	}
	if err := s.cfg.Folder.Make(dir); err != nil {
		return share.Offer{}, err
	}
	if _, err := os.Stat(dir); err != nil { // each attempt in the background would fail
		if err := os.Mkdir(dir, 0o777); err != nil {
			return share.Offer{}, err
		}
	}
	return s.cfg.Library.AcceptOffer(req.ID, dir, req.Always)
}

// Asked returns the event for a new request for files, with the link that others open in a browser; see
// links.Server.RequestOnPage.
func (s *Server) Asked(ctx context.Context, g *errgroup.Group, r share.Offer, page, address string, out *api.Stream) *Offered {
	defer s.cfg.Links.KeepOfferLink(r.ID)
	webLink := s.cfg.Links.RequestOnPage(ctx, g, r, page, address, out)
	return &Offered{Offer: r, Link: s.cfg.Links.ShortRequestLink(r, webLink), WebLink: webLink}
}

// WatchUploads calls links.Server.WatchUploads.
func (s *Server) WatchUploads(request string, told links.UploadWatcher) (stop func()) {
	return s.cfg.Links.WatchUploads(request, told)
}

// FindSent finds an offer or a request for files by this peer.
func (s *Server) FindSent(id string) (share.Offer, bool) {
	return findOffer(s.cfg.Library.Offers(), id)
}

// RereadSent returns the present state of an offer or a request by this peer. One that is not listed any more has ended.
func (s *Server) RereadSent(o share.Offer) share.Offer {
	if now, ok := s.FindSent(o.ID); ok {
		return now
	}
	o.State = share.OfferEnded
	return o
}

// FindInbox finds an offer to this peer.
func (s *Server) FindInbox(id string) (share.Offer, bool) {
	return findOffer(s.cfg.Library.Inbox(), id)
}

func findOffer(offers []share.Offer, id string) (share.Offer, bool) {
	for _, o := range offers {
		if o.ID == id {
			return o, true
		}
	}
	return share.Offer{}, false
}
