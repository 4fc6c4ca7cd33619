package jobs

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// AskRequest is the part of ReceiveRequest that asks others for files. They send the files with a code that
// this peer makes, from p2pshare or from a web page.
type AskRequest struct {
	Ask     bool    `json:"ask,omitempty"`      // instead of a code: true: make a code with which others can send files to this peer
	Senders int     `json:"senders,omitempty"`  // with Ask: number of peers that may use the code; 0: 1
	Expire  float64 `json:"expire_s,omitempty"` // with Ask: seconds until the code expires; 0: one hour
	Max     int64   `json:"max,omitempty"`      // with Ask: maximum total size of the files in bytes; 0: any size
	WebPage string  `json:"web_page,omitempty"` // with Ask: URL of the web page that opens links; empty: the one in the settings of this peer, or else a page that it serves on the local network
	Address string  `json:"address,omitempty"`  // with Ask: IP address of this machine at which it serves the page; empty: its first private address
}

func (r AskRequest) checkFields(all ReceiveRequest) error {
	expire := time.Duration(r.Expire * float64(time.Second))
	switch {
	case !r.Ask && r != AskRequest{}:
		return fault.Errorf(fault.Usage, "senders, expire_s, max, web_page and address go with ask")
	case !r.Ask:
	case all.Code != "" || all.Offer != "" || all.Dir == "" || all.Target != "" || all.Force || all.Always:
		return fault.Errorf(fault.Usage, "ask goes with a dir, and nothing that exists is replaced")
	case r.Senders < 0 || r.Max < 0:
		return fault.Errorf(fault.Usage, "senders and max can't be negative")
	case (r.Expire != 0 && expire < time.Second) || r.Expire > api.TimeoutMax.Seconds():
		return fault.Errorf(fault.Usage, "a code lasts for a second to a year")
	}
	return api.CheckPage(r.WebPage)
}

// requestReceiver receives the files that others send with one code, while a client of the API waits for them.
type requestReceiver struct {
	*Server
	out     *api.Stream
	request share.Offer
	stopped chan struct{} // has an element if a download has ended

	mu       sync.Mutex                // guards the fields below
	progress map[string]share.Progress // of the running downloads, by the ID of the offer
	partial  map[peer.ID]bool          // senders of which some files can't be saved here, so that their offers stay open
	missing  map[upload]bool           // uploads that have failed, and were not repeated; at most missingMax
	received api.Received
}

// requestAndReceiveFiles makes a code with which others send files, and downloads these files until the request ends.
// With req.Detached it returns immediately, and downloadAcceptedOffers downloads the files. The page for browsers is
// then served in goroutines of g until ctx ends.
func (s *Server) requestAndReceiveFiles(ctx context.Context, g *errgroup.Group, r *http.Request, req ReceiveRequest, out *api.Stream) (api.Event, error) {
	req.Detached = req.Detached || api.WantsObject(r) // a client that wants a single JSON object would get the code too late
	request, err := s.cfg.Library.RequestFiles(share.RequestOptions{Dir: req.Dir, Max: req.Max, Senders: req.Senders,
		Expire: time.Duration(req.Expire * float64(time.Second)), Keep: req.Detached})
	if err != nil {
		return nil, err
	}
	if req.Detached {
		return s.cfg.Offers.Asked(ctx, g, request, req.WebPage, req.Address, out), nil
	}
	ctx, cancel := api.WithTimeout(r.Context(), req.Timeout)
	defer cancel()
	var page errgroup.Group
	defer page.Wait()
	s.asked.Store(request.ID, true)
	defer s.asked.Delete(request.ID)
	defer s.cfg.Library.EndOffer(context.WithoutCancel(ctx), request.ID) // fails if the request has ended already
	in := &requestReceiver{Server: s, out: out, request: request, stopped: make(chan struct{}, 1), progress: map[string]share.Progress{}, partial: map[peer.ID]bool{}, missing: map[upload]bool{}}
	in.received.Path = req.Dir
	defer s.cfg.Offers.WatchUploads(request.ID, in.recordUpload)()
	out.Send(s.cfg.Offers.Asked(ctx, &page, request, req.WebPage, req.Address, out))
	state, err := in.downloadUntilRequestEnds(ctx)
	if err != nil {
		return nil, api.JudgeDeadline(ctx, err)
	}
	in.mu.Lock()
	received := in.received
	for u := range in.missing {
		out.Warn(KeyUploadMissing, u.String()+" has not arrived")
	}
	in.mu.Unlock()
	if received.Items == 0 && state != share.OfferDelivered {
		return nil, offers.AskEnd(state)
	}
	received.Seconds = api.Seconds(time.Since(request.Made))
	return &received, nil
}

// KeyUploadMissing is the key of the warning, at the end of a request, that a file of a guest has not arrived.
const KeyUploadMissing = "link.upload_missing"

const (
	missingMax    = 100
	uploadNameMax = 255 // bytes
)

// upload identifies a file that a program sends to the link of a request.
type upload struct{ name, from string }

func (u upload) String() string { return share.Escape(u.name) + " from " + u.from }

func explainUploadError(err error) string {
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, new(*net.OpError)) {
		return "the upload was cut off"
	}
	return fault.OneLine(fault.Of(err).Message)
}

// recordUpload reports a file that a program such as curl has sent to the link of the request.
func (r *requestReceiver) recordUpload(name string, file *api.Received, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	u := upload{name[:min(len(name), uploadNameMax)], file.From}
	if err != nil {
		if len(r.missing) < missingMax {
			r.missing[u] = true
		}
		r.out.Note(u.String() + " was not saved: " + explainUploadError(err))
		return
	}
	delete(r.missing, u)
	r.received.Items++
	r.received.Size += file.Size
	r.received.From = file.From
	r.received.Alias = ""
	r.out.Note("saved " + share.Escape(file.Path) + " from " + file.From)
}

// downloadUntilRequestEnds downloads the offers that arrive for the request. When the request has ended and all
// downloads have stopped, it returns the request's last state.
func (r *requestReceiver) downloadUntilRequestEnds(ctx context.Context) (share.OfferState, error) {
	var g errgroup.Group
	defer g.Wait()
	downloading, cancel := context.WithCancel(ctx)
	defer cancel()
	problems := map[string]string{} // last reason why an offer is delayed, by its ID
	for told := r.request; ; {
		changed := r.cfg.Library.OffersChanged()
		now := r.cfg.Offers.RereadSent(told)
		for _, e := range offers.AskNews(told, now) {
			r.out.Send(e)
		}
		told = now
		for _, o := range r.cfg.Library.Inbox() {
			if o.Request != r.request.ID || o.State != share.OfferAccepted {
				continue
			}
			if o.Problem != problems[o.ID] && o.Problem != "" {
				r.out.Note("not complete yet: " + o.Problem)
			}
			problems[o.ID] = o.Problem
			if _, active := r.activeOffers.LoadOrStore(o.ID, true); !active {
				r.recordDownloadStart(o)
				g.Go(func() error {
					r.runDownload(downloading, o)
					return nil
				})
			}
		}
		if !now.State.Open() {
			// Downloads continue in two states. In OfferLocked, others have tried wrong codes, but a sender that has proved the
			// code may finish. In OfferDelivered, the download that has completed the request may not have returned yet.
			if now.State != share.OfferLocked && now.State != share.OfferDelivered {
				cancel()
			}
			if r.countRunning() == 0 {
				return now.State, nil
			}
		} else if r.hasAllSavableFiles(now) {
			return share.OfferDelivered, nil
		}
		select {
		case <-changed:
		case <-r.stopped:
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

func (r *requestReceiver) countRunning() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.progress)
}

// hasAllSavableFiles reports whether everything has arrived that can be saved here, so that nothing more will come.
func (r *requestReceiver) hasAllSavableFiles(request share.Offer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	missing := func(t share.OfferTaker) bool { return t.State.Open() && !r.partial[t.Peer] }
	return len(r.partial) > 0 && len(r.progress) == 0 && request.Left == 0 && !slices.ContainsFunc(request.Takers, missing)
}

func (r *requestReceiver) recordDownloadStart(o share.Offer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress[o.ID] = share.Progress{}
	r.out.Send(&offers.Offered{Offer: o})
}

// runDownload downloads an offer that was sent for the request. If the API's client disconnects or the request ends before the
// download is complete, the offer stays in the inbox.
func (r *requestReceiver) runDownload(ctx context.Context, o share.Offer) {
	defer r.activeOffers.Delete(o.ID)
	partial := false
	err := r.downloadOfferWithRetries(ctx, o, share.TakeOptions{
		Progress:    func(p share.Progress) { r.reportProgress(o.ID, p) },
		NoteMessage: r.out.NoteMessage,
		Taken: func(g share.Got) {
			partial = partial || g.ProblemCount > 0
			r.out.Send(api.NewDone(g))
		},
	})
	r.cfg.Library.ReleaseOffer(o.ID) // ignore the error: the offer may be complete, or may have ended
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.progress, o.ID)
	if err == nil {
		r.received.Items += max(1, o.Count) // a text counts, too
		r.received.Size += o.Size
		r.received.From = o.From.String()
		r.received.Alias = o.Alias
		if partial {
			r.partial[o.From] = true
		}
	} else if ctx.Err() == nil {
		r.out.Warn(fault.Of(err).PlainKey(), fault.Of(err).Message)
	}
	chans.TrySend(r.stopped, struct{}{}) // if the channel is full, downloadUntilRequestEnds has not received the last signal yet, and will see both changes
}

// reportProgress reports the progress of all running downloads together.
func (r *requestReceiver) reportProgress(id string, p share.Progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress[id] = p
	if len(r.progress) > 1 {
		p = share.Progress{Phase: share.PhaseFetching}
		for _, one := range r.progress {
			p.Done += one.Done
			p.Total += one.Total
			p.Rate += one.Rate
			p.ETA = max(p.ETA, one.ETA)
		}
	}
	r.out.Progress(p)
}
