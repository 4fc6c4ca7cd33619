package offers

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// PhaseSending is the phase of a Progress event that reports how much the receivers of an offer have
// downloaded.
const PhaseSending share.Phase = "sending"

const (
	// codeTriesMax is how many wrong codes of all peers end an offer.
	codeTriesMax = 64
	// sendingEvery is the interval between checks of the receivers' progress.
	sendingEvery = 250 * time.Millisecond
	// sendingStall is how long a receiver may accept no data before the sender is notified.
	sendingStall = 5 * time.Second
)

// streamOfferEvents calls tell for each event of an offer by this peer, until the offer has ended. reported and reach are what
// the client was last told: the state of the offer, and where its code works. reach is empty for an offer without a code. The
// result is an error for the user if not all receivers have downloaded the offer.
func (s *Server) streamOfferEvents(ctx context.Context, reported share.Offer, reach Reach, tell func(api.Event)) (*Sent, error) {
	tick := time.Tick(sendingEvery)
	sent := deliveries{}
	last := api.NewProgress(share.Progress{Phase: PhaseSending})
	pausing := disconnectTimes{}
	for {
		changed := s.cfg.Library.OffersChanged()
		now := s.RereadSent(reported)
		for _, e := range offerChangeEvents(reported, now) {
			tell(e)
		}
		for _, t := range pausing.takeStoppedReceivers(reported, now, time.Now()) {
			tell(stoppedDownloadNote(now, t, sent[t.Peer]))
		}
		reported = now
		if !now.State.Open() {
			return offerResult(now)
		}
		if reach.Reach != "" {
			where := s.cfg.Library.ReachOfCode(now.Code)
			if obstacles := s.cfg.Obstacles(where); where != reach.Reach || !slices.EqualFunc(obstacles, reach.Obstacles, api.SameObstacle) {
				reach = Reach{where, s.cfg.Flags(), obstacles}
				tell(new(reach))
			}
		}
		if uploads, err := s.cfg.Library.Uploads(); err == nil { // ignore an error, because the next check will report the progress
			p, stalled := sent.updateProgress(withHolderAsReceiver(now), uploads, time.Now())
			if p.Total > 0 && (p.Done != last.Done || p.Phase != last.Phase) {
				last = p
				tell(p)
			}
			for _, t := range stalled {
				tell(stallNote(now, t))
			}
		}
		select {
		case <-changed:
		case <-tick:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// AskNews returns the events of a request for files since the last check.
func AskNews(before, now share.Offer) (news []api.Event) {
	if now.Problem != before.Problem && hasFailedMeeting(now) {
		news = append(news, MeetingWarning(now.Problem, now.ProblemKey))
	}
	if now.Tries > before.Tries {
		news = append(news, &WrongCode{Tries: now.Tries, Left: max(0, codeTriesMax-now.Tries)})
	}
	if now.Receive && len(now.Takers) > len(before.Takers) && now.Takers[len(now.Takers)-1].Peer != "" { // curl is listed only when it has finished
		news = append(news, &api.Note{Message: "somebody uses the code, and can send files now"})
	}
	return news
}

func hasFailedMeeting(o share.Offer) bool { return report.IsFailedMeeting(o.ProblemKey) }

// AskEnd returns the error for the user if a request for files has ended in this state, and nothing was
// received.
func AskEnd(state share.OfferState) error {
	switch state {
	case share.OfferExpired:
		return fault.Errorf(fault.Timeout, "the code has expired, and nobody has sent anything").WithHint("make another one; --expire gives more time")
	case share.OfferLocked:
		return fault.Errorf(fault.Refused, "%d wrong codes were tried, so the code has ended", codeTriesMax).WithHint("run the command again: it makes another code")
	}
	return fault.Errorf(fault.Interrupted, "the request has ended, and nobody has sent anything")
}

// withHolderAsReceiver returns a sealed offer with its holder as the only receiver, so that deliveries.updateProgress
// measures the upload to the holder. It returns other offers unchanged.
func withHolderAsReceiver(o share.Offer) share.Offer {
	if o.Sealed {
		o.Takers = []share.OfferTaker{{Peer: o.Holder, State: share.OfferAccepted}}
	}
	return o
}

func offerChangeEvents(before, now share.Offer) (news []api.Event) {
	hasNewProblem := now.Problem != before.Problem && now.Problem != ""
	if hasNewProblem && now.State.Open() && !hasFailedMeeting(now) {
		news = append(news, &api.Note{Message: now.Problem})
	}
	if now.LaterFiles > before.LaterFiles {
		news = append(news, laterFilesNote(now.LaterFiles))
	}
	if now.Tally.Files < before.Tally.Files {
		news = append(news, &api.Note{Message: "only " + now.Tally.String() + " can still be sent; the rest was taken out or can't be read"})
	}
	news = append(news, AskNews(before, now)...)
	for _, t := range now.Takers {
		was := earlierReceiverState(before, t)
		if hasStartedDownload(t) && !hasStartedDownload(was) {
			news = append(news, &Taking{Receiver: t.Peer, Alias: t.Alias})
		}
		if t.State.Open() && t.Tally.Files > 0 && t.Tally != was.Tally {
			news = append(news, savedFilesNote(t))
		}
		if hasOnlyLooked(t) && !hasOnlyLooked(was) {
			news = append(news, &api.Note{Message: receiverDisplayName(t) + " has opened a file without saving it; the link still works"})
		}
		if was.State == t.State {
			continue
		}
		switch t.State {
		case share.OfferWaiting:
			if was.State == "" && now.To != "" {
				news = append(news, &api.Note{Message: "waiting for " + receiverDisplayName(t) + " to accept, with p2pshare receive or in its web interface"})
			}
		case share.OfferDelivered:
			d := &Delivered{Receiver: t.Peer, Alias: t.Alias, Picked: t.Picked, Tally: t.Tally}
			if t.Peer == "" {
				d.Browser = t.Alias
				d.Alias = ""
			}
			if !was.At.IsZero() {
				d.Seconds = api.Seconds(t.At.Sub(was.At))
			}
			news = append(news, d)
		case share.OfferDeclined:
			news = append(news, &Declined{Receiver: t.Peer, Alias: t.Alias, Cancelled: t.Cancelled})
		}
	}
	return news
}

func laterFilesNote(count int64) *api.Note {
	return &api.Note{Message: fmt.Sprintf("files that came into a folder after you sent it, and are not sent: %d", count)}
}

// savedFilesNote reports the outcome so far for a receiver that has not finished.
func savedFilesNote(t share.OfferTaker) *api.Note {
	text := receiverDisplayName(t) + " has " + t.Tally.String()
	if t.Browsing {
		text += "; the link still works for this guest"
	}
	return &api.Note{Message: text}
}

// earlierReceiverState returns the earlier state of a receiver, or an empty one if the receiver is new.
func earlierReceiverState(before share.Offer, now share.OfferTaker) share.OfferTaker {
	for _, was := range before.Takers {
		if was.Peer == now.Peer && (now.Peer != "" || was == now) { // a browser has no peer ID, and each change replaces its entry
			return was
		}
	}
	return share.OfferTaker{}
}

// hasOnlyLooked reports whether a browser or a player has displayed a file, and has saved none.
func hasOnlyLooked(t share.OfferTaker) bool { return t.Peer == "" && t.Browsing && t.Picked.Count == 0 }

// hasStartedDownload reports whether a receiver has started to download an offer and has sent its name.
func hasStartedDownload(t share.OfferTaker) bool {
	return t.Peer != "" && ((t.State == share.OfferAccepted && t.Alias != "") || t.State == share.OfferDelivered)
}

// disconnectTimes has the time at which each receiver has disconnected. An entry is removed when the receiver continues, or
// is reported as stopped.
type disconnectTimes map[peer.ID]time.Time

// pauseMax is how long a receiver may be without a connection before it is reported as stopped. The delay is needed because a
// browser first closes the connection of its download, and then opens a new one to report that it has everything.
const pauseMax = 3 * time.Second

// takeStoppedReceivers updates d from the change of an offer. It removes and returns the receivers whose download has
// been interrupted for at least pauseMax.
func (d disconnectTimes) takeStoppedReceivers(before, now share.Offer, at time.Time) (stopped []share.OfferTaker) {
	for _, t := range now.Takers {
		since, pausing := d[t.Peer]
		switch {
		case t.State != share.OfferWaiting || t.Browsing:
			delete(d, t.Peer)
		case earlierReceiverState(before, t).State == share.OfferAccepted:
			d[t.Peer] = at
		case pausing && at.Sub(since) >= pauseMax:
			delete(d, t.Peer)
			stopped = append(stopped, t)
		}
	}
	return stopped
}

func offerResult(o share.Offer) (*Sent, error) {
	got := 0
	for _, t := range o.Takers {
		if t.State == share.OfferDelivered {
			got++
		}
	}
	some := ""
	if got > 0 {
		some = fmt.Sprintf("; %d had got it", got)
	}
	for _, t := range o.Takers {
		if t.MayHaveAll() {
			some += "; it is unknown whether " + receiverDisplayName(t) + " has got it"
		}
	}
	switch o.State {
	case share.OfferDelivered, share.OfferLeft:
		return &Sent{ID: o.ID, Receivers: got, Holder: o.Holder, Seconds: api.Seconds(time.Since(o.Made))}, nil
	case share.OfferExpired:
		if o.Sealed {
			return nil, fault.Errorf(fault.Timeout, "the offer has expired before everything was stored at the other device").WithHint("send it again")
		}
		return nil, fault.Errorf(fault.Timeout, "the offer has expired%s", some).WithHint("send it again; --expire gives more time")
	case share.OfferLocked:
		return nil, fault.Errorf(fault.Refused, "%d wrong codes were tried, so the offer has ended%s", codeTriesMax, some).
			WithHint("send it again: it gets another code")
	case share.OfferDeclined:
		if o.Problem != "" {
			return nil, fault.Errorf(fault.Refused, "the receiver has %s", o.Problem).WithHint("send it without --to, and pass the code on")
		}
		if slices.ContainsFunc(o.Takers, func(t share.OfferTaker) bool { return t.Cancelled }) {
			return nil, fault.Errorf(fault.Refused, "the receiver has cancelled")
		}
		return nil, fault.Errorf(fault.Refused, "it was declined")
	}
	if o.Problem != "" {
		return nil, fault.Errorf(fault.Failed, "the offer has ended: %s", o.Problem)
	}
	return nil, fault.Errorf(fault.Interrupted, "the offer was ended%s", some)
}

type deliveries map[peer.ID]*delivery

type delivery struct {
	earlier int64     // total size in bytes of the uploads that have ended
	upload  int64     // bytes of the last upload
	moved   time.Time // time at which the number of bytes last changed
	stalled bool      // no data was sent for sendingStall
}

// updateProgress returns the progress of an offer, and the receivers that have stalled since the last call. The phase
// is share.PhaseWaiting while all receivers are stalled.
func (ds deliveries) updateProgress(o share.Offer, uploads []share.Upload, now time.Time) (p *api.Progress, stalled []share.OfferTaker) {
	p = api.NewProgress(share.Progress{Phase: share.PhaseWaiting})
	for _, t := range o.Takers {
		d := ds[t.Peer]
		if t.State != share.OfferAccepted {
			if d != nil { // the time until the receiver resumes does not count as a stall
				d.moved = now
			}
			continue
		}
		if d == nil {
			d = &delivery{moved: now}
			ds[t.Peer] = d
		}
		rate := int64(0)
		// Between two requests of a receiver there is no upload. The last known numbers then remain valid.
		if i := slices.IndexFunc(uploads, func(u share.Upload) bool { return u.Peer == t.Peer }); i >= 0 {
			if uploads[i].Bytes != d.upload {
				d.moved = now
			}
			if uploads[i].Bytes < d.upload {
				d.earlier += d.upload
			}
			d.upload = uploads[i].Bytes
			rate = uploads[i].Rate
		}
		size := o.Size - o.LinkedSize
		got := min(d.earlier+d.upload, size)
		was := d.stalled
		d.stalled = got < size && now.Sub(d.moved) >= sendingStall
		if !d.stalled {
			p.Phase = PhaseSending
			p.Rate += rate
		} else if !was {
			stalled = append(stalled, t)
		}
		p.Total += size
		p.Done += got
	}
	if p.Rate > 0 {
		p.ETA = api.Seconds(time.Duration(float64(p.Total-p.Done) / float64(p.Rate) * float64(time.Second)))
	}
	return p, stalled
}

func receiverDisplayName(t share.OfferTaker) string {
	if t.Alias == "" {
		return share.ShortPeer(t.Peer)
	}
	return fault.OneLine(t.Alias)
}

// stoppedDownloadNote reports that a receiver has stopped its download or is gone, and until when the download can be resumed.
// d is nil if the receiver has received nothing.
func stoppedDownloadNote(o share.Offer, t share.OfferTaker, d *delivery) *api.Note {
	name := receiverDisplayName(t)
	until := Clock(o.Expires, time.Now())
	if t.MayHaveAll() {
		return &api.Note{Message: fmt.Sprintf("everything was sent, but it is unknown whether it has arrived: %s has not confirmed it, and can repeat the download until %s", name, until)}
	}

	at := ""
	if size := o.Size - o.LinkedSize; d != nil && size > 0 {
		at = fmt.Sprintf(" at %d %%", 100*min(d.earlier+d.upload, size)/size)
	}
	how := "it can resume the download"
	if o.Code != "" {
		how = "the same code still works"
	}
	if t.Unconfirmed {
		return &api.Note{Message: fmt.Sprintf("the connection to %s ended%s, and it is unknown what has arrived: %s until %s", name, at, how, until)}
	}
	return &api.Note{Message: fmt.Sprintf("%s stopped%s: %s until %s", name, at, how, until)}
}

// Clock formats a time for users, in the local time zone. It omits today's date.
func Clock(t, now time.Time) string {
	t = t.Local()
	if t.Format(time.DateOnly) == now.Local().Format(time.DateOnly) {
		return t.Format("15:04")
	}
	return t.Format("2006-01-02 15:04")
}

func stallNote(o share.Offer, t share.OfferTaker) *api.Note {
	text := fmt.Sprintf("%s has received nothing for %d s; an interrupted download can be resumed there", receiverDisplayName(t), int(sendingStall.Seconds()))
	switch {
	case o.Sealed:
		text = fmt.Sprintf("%s has received nothing for %d s; it continues automatically", receiverDisplayName(t), int(sendingStall.Seconds()))
	case o.Code != "":
		text += " with the same code"
	}
	return &api.Note{Message: text}
}
