package offers

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/terms"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// SendRequest is the body of POST /send. Unless Detached is set, the offer ends when the client closes the
// connection.
type SendRequest struct {
	Paths []string `json:"paths,omitempty"` // absolute paths of the files and directories to send; they must stay there until the offer ends
	Text  string   `json:"text,omitempty"`  // message to send, at most 16 KiB
	// for some of the paths: patterns of entries to leave out, in the format of .p2pignore files
	Exclude map[string][]string `json:"exclude,omitempty"`
	// receiver: a petname, the name of a device, its IP or IP:PORT, a peer ID, or the code of a request for
	// files; empty: anybody with the code of this offer
	To        string  `json:"to,omitempty"`
	Receivers int     `json:"receivers,omitempty"` // number of peers that may use the code, at most 10,000; 0: 1
	Expire    float64 `json:"expire_s,omitempty"`  // lifetime of the offer in seconds; 0: one hour, or one week for a named receiver
	Detached  bool    `json:"detached,omitempty"`  // true: keep the offer even if the connection closes or the peer restarts
	Link      bool    `json:"link,omitempty"`      // true: also serve the offer to browsers on the local network
	Address   string  `json:"address,omitempty"`   // IP address of this machine to serve the link at; empty: its first private address
	// true: leave the files and the text, encrypted, at another peer that stays online. That peer sends them to the
	// receivers that have the code, even if this peer is offline. The default of expire_s is one week.
	Leave bool `json:"leave,omitempty"`
	// for Leave: the peer that stores them: a petname, the name of a device on the local network, or a peer ID;
	// empty: the first peer with a petname, or member of a group, that has enough room
	At string `json:"at,omitempty"`
	// URL of the web page that opens the offer in any browser; empty: the one in the settings of this peer, if
	// there is one
	WebPage string `json:"web_page,omitempty"`
	// addresses at which the receiver or the storing peer may be: IP:PORT or multiaddrs
	Peers []string `json:"peers,omitempty"`
	// true: a daemon may replace this peer while the offer waits for its first receiver. The event "sent" then has the
	// field moved. It has no effect over TCP
	Movable bool `json:"movable,omitempty"`
	// ID of an offer that has moved: continue it, instead of making a new one. Without that, it ends after a minute
	Resume     string `json:"resume,omitempty"`
	ResumeLink string `json:"resume_link,omitempty"` // for Resume: the link that the offer had for browsers on the local network
}

// Offered describes an offer that this peer has made, or that it has found with a code.
type Offered struct {
	share.Offer
	Link    string `json:"link,omitempty"`     // link for browsers on the local network, with its secret token after #; left out: none
	WebLink string `json:"web_link,omitempty"` // link that opens the offer in any browser, with the code after #; left out: none
	// for an offer with a code: where the code works now: network (on the networks of this machine) or
	// anywhere. The event "reach" reports a change
	Reach share.LinkReach `json:"reach,omitempty"`
	// flags that a receiver has to add to p2pshare: --ipfs, or --bootstrap or --peer with an address;
	// left out: the code works on the networks of this machine only
	Flags []string `json:"flags,omitempty"`
	// for POST /send: paths of the first few hidden entries that are sent in the directories; those of directories end with /
	Hidden []string `json:"hidden,omitempty"`
	// for POST /send: number of files that are hidden, or in a hidden directory
	HiddenFiles int64 `json:"hidden_files,omitempty"`

	Obstacles []api.Obstacle `json:"obstacles,omitempty"` // why fewer people can reach this peer than its settings allow
	api.Told
}

// Reach reports that the code of an offer now works in more or fewer places.
type Reach struct {
	Reach share.LinkReach `json:"reach"`           // network or anywhere, as in Offered
	Flags []string        `json:"flags,omitempty"` // as in Offered

	Obstacles []api.Obstacle `json:"obstacles,omitempty"` // as in Offered
}

// Opened is sent when the code of an offer works while the files are still being hashed. The items have no IDs yet. The
// event "offered" follows when all IDs are known.
type Opened struct{ Offered }

// WrongCode reports that a peer tried a wrong code for an offer.
type WrongCode struct {
	Tries int `json:"tries"` // number of wrong codes so far
	Left  int `json:"left"`  // number of further wrong codes after which the offer ends; 0: it has ended
}

// Taking reports that a receiver has begun to download an offer.
type Taking struct {
	Receiver peer.ID `json:"receiver"`
	Alias    string  `json:"alias,omitempty"` // name that the receiver gives itself; untrusted text: escape it before showing
}

// Delivered reports that a receiver has finished its download. The tally shows whether it has all files.
type Delivered struct {
	Receiver peer.ID `json:"receiver,omitempty"` // left out: the receiver is a browser
	Alias    string  `json:"alias,omitempty"`    // name that the receiver gives itself; untrusted text: escape it before showing
	Browser  string  `json:"browser,omitempty"`  // IP address of the browser
	Seconds  float64 `json:"seconds"`            // duration of the download

	Picked share.OfferPick `json:"picked,omitzero"` // set if the receiver has chosen only a part
	Tally  share.Tally     `json:"tally,omitzero"`  // the files that the receiver has saved; left out: not counted
}

// Declined reports that a receiver has declined an offer.
type Declined struct {
	Receiver peer.ID `json:"receiver"`
	Alias    string  `json:"alias,omitempty"` // name that the receiver gives itself; untrusted text: escape it before showing

	Cancelled bool `json:"cancelled,omitempty"` // true: it had accepted the offer before
}

// Sent reports that all receivers have downloaded an offer, or that its holder has everything. It is the last
// event of POST /send.
type Sent struct {
	ID        string  `json:"id"`               // ID of the offer
	Receivers int     `json:"receivers"`        // number of receivers that have downloaded the offer
	Seconds   float64 `json:"seconds"`          // seconds since the offer was made
	Holder    peer.ID `json:"holder,omitempty"` // peer that has the offer now, and sends it to the receivers; left out: the receivers have it
	Moved     bool    `json:"moved,omitempty"`  // true: the offer is still open, and a daemon replaces this peer; see the field resume of the request
}

// NoLink is the beginning of the warning that the requested link of an offer could not be opened.
const NoLink = "no link for browsers"

// ValuePlainLink is the value that only the warning NoLink has. The warnings about a link for the web page have the same key.
const ValuePlainLink = "plain_link"

func (*Offered) Event() string   { return "offered" }
func (*Opened) Event() string    { return "opened" }
func (*Reach) Event() string     { return "reach" }
func (*WrongCode) Event() string { return "try" }
func (*Taking) Event() string    { return "taking" }
func (*Delivered) Event() string { return "delivered" }
func (*Declined) Event() string  { return "declined" }
func (*Sent) Event() string      { return "sent" }

// sendOffer answers POST /send. The link of a detached offer is served in goroutines of g until ctx ends.
func (s *Server) sendOffer(
	ctx context.Context, g *errgroup.Group, r *http.Request, req SendRequest, out *api.Stream,
) (api.Event, error) {
	what := "a text"
	if len(req.Paths) > 0 {
		what = share.Escape(filepath.Base(req.Paths[0]))
	}
	api.DescribeTask(r.Context(), "sending "+what, false)
	if req.Resume != "" {
		return nil, s.resumeOffer(r.Context(), req, out)
	}
	options, err := s.parseSendAndFindPeers(r.Context(), req, func(text string) {
		out.Begin(api.ContentTypeLines)
		out.Note(text)
	})
	if err == nil {
		err = s.cfg.Folder.Sync(req.Paths...)
	}
	if err != nil {
		return nil, err
	}
	req.Detached = req.Detached || api.WantsObject(r) // detach the offer from a client that wants a single JSON object, because it can't follow the events
	options.Keep = req.Detached
	out.Begin(api.ContentTypeLines)
	if !req.Detached {
		ctx = r.Context()
		var served errgroup.Group
		g = &served
		defer served.Wait()
	}
	var offered *Offered
	var early atomic.Pointer[share.Offer]
	var hidden []string
	var hiddenFiles int64
	options.CountsHidden = func(files int64) { hiddenFiles = files }
	options.HasHidden = func(paths []string) { hidden = paths }
	options.WarnMessage = out.WarnMessage
	options.Progress = func(p share.Progress) {
		out.Progress(p)
		s.reportWrongCodes(&early, out)
	}
	if !req.Detached { // the code of a detached offer is not told early, because that offer still ends with the connection during the hashing
		options.Opened = func(o share.Offer) {
			offered = s.openOfferLinks(ctx, g, o, req, out)
			offered.Hidden = hidden
			offered.HiddenFiles = hiddenFiles
			out.Send(&Opened{*offered})
			early.Store(&o)
		}
	}
	offer, err := s.cfg.Library.Send(r.Context(), options)
	if errors.Is(err, share.ErrNoHolder) {
		err = s.explainNoHolder(err, req, len(options.LeaveAt))
	}
	if err != nil {
		out.End(nil, err) // send the error now, because closing the link may take a while
		return nil, nil
	}
	told := offer
	if before := early.Load(); before != nil {
		told = *before
		offered.Offer = offer
	} else {
		offered = s.openOfferLinks(ctx, g, offer, req, out)
	}
	offered.Hidden = hidden
	offered.HiddenFiles = hiddenFiles
	if req.Detached {
		s.cfg.Links.KeepOfferLink(offer.ID)
		return offered, nil
	}
	s.reportThenEndOffer(ctx, req, told, offered, out)
	return nil, nil
}

// openOfferLinks opens the links of an offer, and returns the event for the client. The link for the local network is
// served in goroutines of g until ctx ends.
func (s *Server) openOfferLinks(ctx context.Context, g *errgroup.Group, o share.Offer, req SendRequest, out *api.Stream) *Offered {
	offered := &Offered{Offer: o}
	var err error
	if req.ResumeLink != "" {
		offered.Link, err = s.cfg.Links.ReopenLink(ctx, g, o, req.ResumeLink)
	}
	if req.Link && offered.Link == "" {
		offered.Link, err = s.cfg.Links.LinkOffered(ctx, g, o, req.Address)
	}
	if err != nil {
		out.WarnMessage(share.Message{Text: NoLink + ": " + fault.Of(err).Message, Key: "link.none", Values: share.Values{ValuePlainLink: true}})
	}
	offered.WebLink = s.cfg.Links.NewOfferOnPage(ctx, o, req.WebPage, out)
	if o.Code != "" && !o.Sealed {
		s.cfg.TestNetwork(ctx)
		offered.Reach, offered.Flags = s.cfg.Library.ReachOfCode(o.Code), s.cfg.Flags()
		offered.Obstacles = s.cfg.Obstacles(offered.Reach)
	}
	return offered
}

// reportThenEndOffer sends an offer and its events to the client, and ends the answer. reported is the state of the
// offer that the client was last told. When ctx ends, the offer is ended, too, unless its holder has everything or a
// daemon takes the offer over.
func (s *Server) reportThenEndOffer(ctx context.Context, req SendRequest, reported share.Offer, offered *Offered, out *api.Stream) {
	isMoved := api.AllowMove(ctx, func() bool { return req.Movable && s.mayMoveOffer(reported.ID) })
	if offered.State.Open() || offered.State == share.OfferLeft { // otherwise it has ended during the hashing, and streamOfferEvents returns the reason
		out.Send(offered)
	}
	sent, err := s.streamOfferEvents(ctx, reported, Reach{Reach: offered.Reach, Obstacles: offered.Obstacles}, out.Send)
	if err != nil && isMoved() && s.cfg.Library.SuspendOffer(reported.ID) == nil {
		out.Send(&Sent{ID: reported.ID, Moved: true})
		return
	}
	defer s.endUnlessStoredAtHolder(context.WithoutCancel(ctx), reported.ID)
	out.End(sent, err) // send the result first, because ending the offer and its link may take a while
}

func (s *Server) mayMoveOffer(id string) bool {
	o, _ := s.FindSent(id) // an unknown offer is not open
	return terms.MayMove(o, s.cfg.Links.IsInUse(id))
}

// resumeOffer continues an offer that has moved from an earlier process of this peer.
func (s *Server) resumeOffer(ctx context.Context, req SendRequest, out *api.Stream) error {
	if err := api.CheckPage(req.WebPage); err != nil {
		return err
	}
	o, err := s.cfg.Library.ResumeOffer(req.Resume)
	if err != nil {
		return explainUnknownOffer(err, req.Resume)
	}
	out.Begin(api.ContentTypeLines)
	var served errgroup.Group
	defer served.Wait()
	told := o
	offered := &Offered{Offer: o}
	told.Takers = nil // a receiver may have come before this request
	if o.State.Open() {
		offered = s.openOfferLinks(ctx, &served, o, req, out)
	}
	s.reportThenEndOffer(ctx, req, told, offered, out)
	return nil
}

// reportWrongCodes tells the client about wrong codes while the files of an offer are being hashed. streamOfferEvents does so
// only after the hashing. reported holds the state of the offer that the client was last told, or nil if the code does not work
// yet.
func (s *Server) reportWrongCodes(reported *atomic.Pointer[share.Offer], out *api.Stream) {
	if before := reported.Load(); before != nil {
		now, _ := s.FindSent(before.ID)
		for _, e := range AskNews(*before, now) {
			out.Send(e)
			told := *before
			told.Tries = now.Tries
			if hasFailedMeeting(now) {
				told.Problem = now.Problem
			}
			reported.Store(&told)
		}
	}
}

// explainNoHolder returns the error for an offer that no peer can store. asked is the number of peers that were asked.
func (s *Server) explainNoHolder(err error, req SendRequest, asked int) error {
	e := fault.Of(err)
	if asked == 0 {
		e = fault.Errorf(fault.Refused, "no device is known that could store it: you have no contact and no group").OfKind(e.Kind)
	}
	hint := fmt.Sprintf("on a device that stays on, run p2pshare trust %s --as NAME, and then p2pshare daemon --accept-left 2G", s.cfg.Self)
	if req.At == "" {
		hint += "\nhere, name that device with --at"
	}
	return e.WithHint("%s", hint)
}

// endUnlessStoredAtHolder ends an offer whose sender has disconnected. If the holder of the offer has everything, the
// offer continues there.
func (s *Server) endUnlessStoredAtHolder(ctx context.Context, id string) {
	if o, _ := s.FindSent(id); o.State != share.OfferLeft {
		s.cfg.Library.EndOffer(ctx, id) // ignore the error: the offer may have ended already
	}
}

func (s *Server) parseSendAndFindPeers(ctx context.Context, req SendRequest, note func(string)) (o share.SendOptions, err error) {
	asked := terms.Offer{HasContent: len(req.Paths) > 0 || req.Text != "", HasReceiver: req.To != "", Receivers: req.Receivers,
		Seconds: req.Expire, HasLink: req.Link, IsLeft: req.Leave, NamesHolder: req.At != ""}
	expire, err := asked.Check()
	if err != nil {
		return o, err
	}
	if err := api.CheckPage(req.WebPage); err != nil {
		return o, err
	}
	for _, path := range req.Paths {
		if !filepath.IsAbs(path) {
			return o, fault.Errorf(fault.Usage, "path %s is not absolute", osfile.Quote(path)).OfKind("relative_path")
		}
	}
	named, err := share.ParsePeers(req.Peers)
	if err != nil {
		return o, err
	}
	if req.To != "" || req.Leave {
		s.cfg.DialPeers(ctx, named)
	}
	o = share.SendOptions{Paths: req.Paths, Exclude: req.Exclude, Text: req.Text, Receivers: req.Receivers, Expire: expire, Keep: req.Detached, Leave: req.Leave}
	switch {
	case req.To != "":
		o.To, err = s.findReceiver(ctx, req.To, named, note)
	case req.Leave:
		o.LeaveAt, err = s.findPossibleHolders(ctx, req.At, named)
	}
	return o, err
}

// findPossibleHolders returns the peers that may store a sealed offer, in the order in which they are asked: the one
// that the user has named, or else the peers with a petname, and then the members of this peer's groups.
func (s *Server) findPossibleHolders(ctx context.Context, at string, named []peer.AddrInfo) ([]peer.ID, error) {
	s.awaitNetworkEntry(ctx)
	if at != "" {
		p, err := s.findDeviceAmong(ctx, at, named)
		return []peer.ID{p}, err
	}
	trust, err := s.cfg.Library.Trust()
	if err != nil {
		return nil, err
	}
	return listFriendsAndMembers(s.cfg.Self, trust.Friends, s.cfg.Members(ctx)), nil
}

// awaitNetworkEntry waits until this peer can find others by their IDs, because it may have just started.
func (s *Server) awaitNetworkEntry(ctx context.Context) {
	s.cfg.MeetNeighbors(ctx) // ignore the error, because the others may be on another network
	s.cfg.EnterNetwork(ctx)
}

func listFriendsAndMembers(self peer.ID, friends []share.Friend, members []peer.ID) (all []peer.ID) {
	for _, friend := range friends {
		if friend.Peer != self {
			all = append(all, friend.Peer)
		}
	}
	for _, p := range members {
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	return all
}

// findReceiver finds the peer that the user has named. The name may also be the code of a request for files.
func (s *Server) findReceiver(ctx context.Context, name string, named []peer.AddrInfo, note func(string)) (peer.ID, error) {
	_, err := s.cfg.Library.FindDevice(name)
	if link, noCode := share.ParseCodeLink(name); errors.Is(err, share.ErrNotFound) && noCode == nil {
		o := share.ReceiveOptions{Peers: slices.Concat(link.Peers, named, s.cfg.Peers), Send: true}
		o.Missed = WarnOfMisses(func(w *api.Warning) { note(w.Message) })
		request, err := s.Find(ctx, link.Code, o, note)
		return request.From, err
	}
	return s.findDeviceAmong(ctx, name, named)
}
