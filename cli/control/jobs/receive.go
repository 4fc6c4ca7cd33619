package jobs

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// ReceiveRequest is the body of POST /receive.
type ReceiveRequest struct {
	Code   string `json:"code,omitempty"`   // code of the offer, as printed by the command "p2pshare send", or the page link that contains it
	Offer  string `json:"offer,omitempty"`  // instead of a code: ID of the offer in the inbox to accept and download
	Always bool   `json:"always,omitempty"` // with Offer: also accept all later offers of this sender automatically
	Dir    string `json:"dir,omitempty"`    // absolute path of the directory to save in
	Target string `json:"target,omitempty"` // instead of Dir: absolute path, with the new name, for the only file or directory of the offer
	Stream bool   `json:"stream,omitempty"` // true: send the content of the only file in the answer, and save nothing
	// true: replace existing files with the same names; false: keep them, and number the new ones, as in
	// "photo (2).jpg"
	Force   bool     `json:"force,omitempty"`
	Peers   []string `json:"peers,omitempty"`     // addresses of peers to ask first: IP:PORT, HOST:PORT or a full multiaddr
	Timeout float64  `json:"timeout_s,omitempty"` // seconds after which the request fails; 0: no limit
	Sync    bool     `json:"sync,omitempty"`      // has no effect any more: the answer always comes after the data was written to the disk
	// true: answer with the offer, and download it in the background, even if the peer restarts. It can't be
	// combined with Offer, Target, Stream or Force.
	Detached bool `json:"detached,omitempty"`
	AskRequest
}

// receiveFiles answers POST /receive. It finds the sender by the code, reports the offer, and downloads it.
func (s *Server) receiveFiles(ctx context.Context, g *errgroup.Group, r *http.Request, req ReceiveRequest, out *api.Stream) (api.Event, error) {
	code, options, err := s.parseReceive(req)
	if err == nil {
		err = s.cfg.Folder.Make(req.Dir)
	}
	if err == nil && req.Detached {
		_, err = os.Stat(req.Dir) // refuse a missing directory now, because every attempt in the background would fail
	}
	if err != nil {
		return nil, err
	}
	if req.Ask {
		api.DescribeTask(r.Context(), "waiting for files", false)
	} else {
		api.DescribeTask(r.Context(), "downloading by a code", !req.Stream)
	}
	contentType := api.ContentTypeLines
	if req.Stream {
		contentType = api.ContentTypeFrames
	}
	out.Begin(contentType)
	options.Progress, options.Missed = out.Progress, offers.WarnOfMisses(func(w *api.Warning) { out.Send(w) })
	if req.Ask {
		return s.requestAndReceiveFiles(ctx, g, r, req, out)
	}
	ctx, cancel := api.WithTimeout(r.Context(), req.Timeout)
	defer cancel()
	begun := time.Now()
	var offer share.Offer
	if req.Offer == "" {
		offer, err = s.cfg.Offers.Find(ctx, code, options, out.Note)
		if errors.Is(err, share.ErrNotFound) && strings.Contains(req.Code, "p2pshare --") {
			err = fault.Of(err).AddHint("the flags in the pasted line were not used: run that line as a command, or put them into the settings")
		}
	} else if _, active := s.activeOffers.LoadOrStore(req.Offer, true); active {
		err = fault.Errorf(fault.Refused, "this offer is being got already").WithKey("error.running", nil).WithHint("p2pshare transfers shows how far it is")
	} else {
		defer s.activeOffers.Delete(req.Offer)
		offer, err = s.cfg.Offers.Accept(offers.InboxRequest{ID: req.Offer, Dir: req.Dir, Always: req.Always})
		defer s.cfg.Library.ReleaseOffer(req.Offer) // if the download fails, the user must accept the offer again; it does not continue in the background
	}
	if err == nil && req.Detached {
		offer, err = s.cfg.Library.KeepOffer(offer, req.Dir)
	}
	if err != nil || req.Detached {
		return &offers.Offered{Offer: offer}, err
	}
	out.Send(&offers.Offered{Offer: offer})
	tally, err := s.downloadOfferForClient(ctx, out, req, offer)
	if err != nil {
		switch {
		case req.Code == "":
		case errors.Is(err, share.ErrSenderStopped):
			err = fault.Of(err).WithHint("ask for a new code")
		case errors.Is(err, share.ErrNotFound):
			err = fault.Of(err).WithHint("the files were moved or deleted there: ask the sender to send them again")
		case errors.Is(err, node.ErrRelayOnly): // the hint of this error names the ways out
		case errors.Is(err, share.ErrUnreachable):
			err = fault.Of(err).WithHint("run the same command again later, or ask for a new code")
		}
		return nil, err
	}
	return &api.Received{Path: cmp.Or(req.Target, req.Dir, "-"), Size: offer.Size, From: offer.From.String(),
		Alias: offer.Alias, Items: offer.Count, Tally: tally, Seconds: api.Seconds(time.Since(begun))}, nil
}

func (s *Server) parseReceive(req ReceiveRequest) (code share.Code, o share.ReceiveOptions, err error) {
	if err := req.AskRequest.checkFields(req); err != nil {
		return code, o, err
	}
	switch {
	case req.Ask && !req.Stream:
	case (req.Code == "") == (req.Offer == ""):
		return code, o, fault.Errorf(fault.Usage, "either a code or an offer is needed")
	case req.Detached && (req.Offer != "" || req.Dir == "" || req.Target != "" || req.Force):
		return code, o, fault.Errorf(fault.Usage, "detached goes with a code and a dir, and nothing that exists is replaced")
	case req.Stream == (req.Dir != "" || req.Target != ""):
		return code, o, fault.Errorf(fault.Usage, "it is either saved in a dir or streamed")
	}
	for _, path := range []string{req.Dir, req.Target} {
		if path != "" && !filepath.IsAbs(path) {
			return code, o, fault.Errorf(fault.Usage, "%s is not absolute", osfile.Quote(path)).OfKind("relative_path")
		}
	}
	var link share.CodeLink
	if req.Code != "" {
		if link, err = share.ParseCodeLink(req.Code); err != nil {
			return code, o, err
		}
	}
	o.Peers, err = share.ParsePeers(req.Peers)
	o.Peers = slices.Concat(link.Peers, o.Peers, s.cfg.Peers)
	return link.Code, o, err
}

// downloadOfferForClient downloads an offer for a request, and sends an event to out for each item that is complete.
func (s *Server) downloadOfferForClient(ctx context.Context, out *api.Stream, req ReceiveRequest, offer share.Offer) (share.Tally, error) {
	if offer.Count > 1 && (req.Stream || req.Target != "") {
		return share.Tally{}, fault.Errorf(fault.Refused, "%d things can't be saved as one file", offer.Count).WithHint("name an existing folder: -o DIR")
	}
	t := newOfferDownload(offer, req.Dir)
	t.req.Stream = req.Stream
	if err := s.transfers.add(t); err != nil {
		return share.Tally{}, err
	}
	defer s.transfers.dropTransfer(t)
	options := share.TakeOptions{Target: req.Target, Force: req.Force, Sync: req.Sync, Progress: out.Progress, NoteMessage: out.NoteMessage,
		Taken: func(g share.Got) { out.Send(api.NewDone(g)) }}
	if req.Stream {
		options.Output = out
	}
	_, err := s.transfers.runPausable(ctx, t, func(ctx context.Context) (share.Got, error) { return s.attemptOfferDownload(ctx, t, options) })
	return t.tally, err
}
