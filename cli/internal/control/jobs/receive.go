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

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// ReceiveRequest is the body of POST /receive.
type ReceiveRequest struct {
	Code   string `json:"code,omitempty"`   // code of the offer, as printed by the command "p2pshare send", or the page link that contains it
	Offer  string `json:"offer,omitempty"`  // instead of a code: ID of the offer in the inbox to accept and download
	Always bool   `json:"always,omitempty"` // with Offer: also accept all later offers of this sender automatically
	Dir    string `json:"dir,omitempty"`    // absolute path of the directory to save in
	Target string `json:"target,omitempty"` // instead of Dir: absolute path for the only file or directory of the offer, or of a new directory for several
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
	// with Offer: true: after a failure, send the event "retrying" and try again, until the offer ends
	Retries bool `json:"retries,omitempty"`
	AskRequest
}

// Retrying reports that an attempt to download an offer has failed, and that another one follows.
type Retrying struct {
	Cause *fault.Error `json:"cause"` // why the attempt has failed
}

func (*Retrying) Event() string { return "retrying" }

// receiveFiles answers POST /receive. It checks the request, begins the answer, and chooses among the four ways to receive.
func (s *Server) receiveFiles(ctx context.Context, g *errgroup.Group, r *http.Request, req ReceiveRequest, out *api.Stream) (api.Event, error) {
	code, options, err := s.parseReceive(req)
	if err != nil {
		return nil, err
	}
	if err := s.prepareReceiveDir(req); err != nil {
		return nil, err
	}

	beginReceiveAnswer(r, req, out)
	options.Progress = out.Progress
	options.Missed = offers.WarnOfMisses(func(w *api.Warning) { out.Send(w) })

	if req.Ask { // may outlast the HTTP request, so it applies the timeout itself
		return s.requestAndReceiveFiles(ctx, g, r, req, out)
	}

	ctx, cancel := api.WithTimeout(r.Context(), req.Timeout)
	defer cancel()

	var last api.Event
	switch {
	case req.Offer != "":
		last, err = s.receiveFromInbox(ctx, req, out)
	case req.Detached:
		last, err = s.receiveInBackground(ctx, req, code, options, out)
	default:
		last, err = s.receiveByCode(ctx, req, code, options, out)
	}
	return last, api.JudgeDeadline(ctx, err)
}

func (s *Server) parseReceive(req ReceiveRequest) (code share.Code, o share.ReceiveOptions, err error) {
	if err := req.checkCombination(); err != nil {
		return code, o, err
	}
	for _, path := range []string{req.Dir, req.Target} {
		if path != "" && !filepath.IsAbs(path) {
			return code, o, fault.Errorf(fault.Usage, "%s is not absolute", osfile.Quote(path)).OfKind("relative_path")
		}
	}

	var link share.CodeLink
	if req.Code != "" {
		link, err = share.ParseCodeLink(req.Code)
		if err != nil {
			return code, o, err
		}
	}

	o.Peers, err = share.ParsePeers(req.Peers)
	o.Peers = slices.Concat(link.Peers, o.Peers, s.cfg.Peers)
	return link.Code, o, err
}

// checkCombination returns an error if the fields of a request contradict each other.
func (r ReceiveRequest) checkCombination() error {
	if err := r.AskRequest.checkFields(r); err != nil {
		return err
	}

	hasCode := r.Code != ""
	hasOffer := r.Offer != ""
	saves := r.Dir != "" || r.Target != ""

	switch {
	case r.Ask && !r.Stream: // checkFields has checked the rest
	case hasCode == hasOffer:
		return fault.Errorf(fault.Usage, "either a code or an offer is needed")
	case r.Detached && (hasOffer || r.Dir == "" || r.Target != "" || r.Force):
		return fault.Errorf(fault.Usage, "detached goes with a code and a dir, and nothing that exists is replaced")
	case r.Retries && (hasCode || r.Stream):
		return fault.Errorf(fault.Usage, "retries goes with an offer that is saved")
	case r.Stream == saves:
		return fault.Errorf(fault.Usage, "it is either saved in a dir or streamed")
	}
	return nil
}

func (s *Server) prepareReceiveDir(req ReceiveRequest) error {
	if err := s.cfg.Folder.Make(req.Dir); err != nil {
		return err
	}
	if !req.Detached {
		return nil
	}

	_, err := os.Stat(req.Dir) // refuse a missing directory now, because every attempt in the background would fail
	return err
}

func beginReceiveAnswer(r *http.Request, req ReceiveRequest, out *api.Stream) {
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
}

// receiveFromInbox accepts an offer that waits in the inbox, and downloads it.
func (s *Server) receiveFromInbox(ctx context.Context, req ReceiveRequest, out *api.Stream) (api.Event, error) {
	begun := time.Now()

	if _, active := s.activeOffers.LoadOrStore(req.Offer, true); active {
		return nil, fault.Errorf(fault.Refused, "this offer is being got already").
			WithKey("error.running", nil).
			WithHint("p2pshare transfers shows how far it is")
	}
	defer s.activeOffers.Delete(req.Offer)

	offer, err := s.cfg.Offers.Accept(offers.InboxRequest{ID: req.Offer, Dir: req.Dir, Always: req.Always})
	// If the request ends first, the user must accept the offer again. It does not continue in the background.
	defer s.cfg.Library.ReleaseOffer(req.Offer)
	if err != nil {
		return nil, err
	}
	out.Send(&offers.Offered{Offer: offer})

	tally, err := s.downloadOfferForClient(ctx, out, req, offer)
	if err != nil {
		return nil, err
	}
	return describeReceived(req, offer, tally, begun), nil
}

// receiveInBackground finds the offer of a code, and leaves its download to downloadAcceptedOffers.
func (s *Server) receiveInBackground(
	ctx context.Context, req ReceiveRequest, code share.Code, options share.ReceiveOptions, out *api.Stream,
) (api.Event, error) {
	offer, err := s.cfg.Offers.Find(ctx, code, options, out.Note)
	if err != nil {
		return nil, addPastedFlagsHint(err, req.Code)
	}

	offer, err = s.cfg.Library.KeepOffer(offer, req.Dir)
	if err != nil {
		return nil, err
	}
	return &offers.Offered{Offer: offer}, nil
}

// receiveByCode finds the offer of a code, reports it, and downloads it.
func (s *Server) receiveByCode(
	ctx context.Context, req ReceiveRequest, code share.Code, options share.ReceiveOptions, out *api.Stream,
) (api.Event, error) {
	begun := time.Now()

	offer, err := s.cfg.Offers.Find(ctx, code, options, out.Note)
	if err != nil {
		return nil, addPastedFlagsHint(err, req.Code)
	}
	out.Send(&offers.Offered{Offer: offer})

	tally, err := s.downloadOfferForClient(ctx, out, req, offer)
	if err != nil {
		return nil, addCodeDownloadHint(err)
	}
	return describeReceived(req, offer, tally, begun), nil
}

// addPastedFlagsHint explains a failed search if the user has pasted a whole command line, with flags, as the code.
func addPastedFlagsHint(err error, typed string) error {
	if errors.Is(err, share.ErrNotFound) && strings.Contains(typed, "p2pshare --") {
		return fault.Of(err).AddHint("the flags in the pasted line were not used: run that line as a command, or put them into the settings")
	}
	return err
}

// addCodeDownloadHint says what the user can do after a download by a code has failed.
func addCodeDownloadHint(err error) error {
	switch {
	case errors.Is(err, share.ErrSenderStopped):
		return fault.Of(err).WithHint("ask for a new code")
	case errors.Is(err, share.ErrNotFound):
		return fault.Of(err).WithHint("the files were moved or deleted there: ask the sender to send them again")
	case errors.Is(err, node.ErrRelayOnly):
		return err // the hint of this error names the ways out
	case errors.Is(err, share.ErrUnreachable):
		return fault.Of(err).WithHint("run the same command again later, or ask for a new code")
	}
	return err
}

// downloadOfferForClient downloads an offer for a request, and sends an event to out for each item that is complete.
func (s *Server) downloadOfferForClient(ctx context.Context, out *api.Stream, req ReceiveRequest, offer share.Offer) (share.Tally, error) {
	if offer.Count > 1 && (req.Stream || req.Target != "") {
		if err := s.makeTargetDir(req, offer.Count); err != nil {
			return share.Tally{}, err
		}
		req.Dir = req.Target
		req.Target = ""
	}

	t := newOfferDownload(offer, req.Dir)
	t.req.Stream = req.Stream
	if err := s.transfers.add(t); err != nil {
		return share.Tally{}, err
	}
	defer s.transfers.dropTransfer(t)

	options := share.TakeOptions{
		Target:      req.Target,
		Force:       req.Force,
		Progress:    out.Progress,
		NoteMessage: out.NoteMessage,
		Taken:       func(g share.Got) { out.Send(api.NewDone(g)) },
	}
	if req.Stream {
		options.Output = out
	}

	run := s.runPausable
	if req.Retries {
		run = s.retryUntilDone
	}
	_, err := run(ctx, t, func(ctx context.Context) (share.Got, error) {
		got, err := s.attemptOfferDownload(ctx, t, options)
		if req.Retries && err != nil && ctx.Err() == nil && s.shouldRetry(t, err) {
			out.Send(&Retrying{fault.Of(err).WithHint("p2pshare tries again, until the sender ends the offer")})
		}
		return got, err
	})
	return t.tally, s.transfers.explainCancel(t, err)
}

// makeTargetDir creates the target of a request as the directory for the count items of an offer.
func (s *Server) makeTargetDir(req ReceiveRequest, count int) error {
	if req.Stream {
		return fault.Errorf(fault.Refused, "%d things can't be written as one file", count).WithHint("name a folder: -o DIR")
	}
	if info, err := os.Stat(req.Target); err == nil && !info.IsDir() {
		return fault.Errorf(fault.Refused, "%s is a file, so %d things can't be saved in it", share.Escape(req.Target), count).
			WithHint("name a folder: -o DIR")
	}

	if err := s.cfg.Library.CheckMounted(req.Target); err != nil {
		return err
	}
	return os.MkdirAll(req.Target, 0o755)
}

func describeReceived(req ReceiveRequest, offer share.Offer, tally share.Tally, begun time.Time) *api.Received {
	return &api.Received{
		Path:    cmp.Or(req.Target, req.Dir, "-"),
		Size:    offer.Size,
		From:    offer.From.String(),
		Alias:   offer.Alias,
		Items:   offer.Count,
		Tally:   tally,
		Seconds: api.Seconds(time.Since(begun)),
	}
}
