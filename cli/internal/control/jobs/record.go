package jobs

import (
	"context"
	"encoding/json"
	"path/filepath"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

// TransfersName is a file with a JSON array of recordedTransfer: the unfinished and failed background
// transfers.
const TransfersName = "transfers.json"

// recordedMax is the maximum size of the file TransfersName. It allows 6 KiB for each of backgroundMax
// transfers; most need 500 bytes.
const recordedMax = 64 << 20

type recordedTransfer struct {
	ID      string     `json:"id"`
	Paused  bool       `json:"paused,omitempty"`
	Request GetRequest `json:"request"`

	// Done and Total are the progress of a paused download, in bytes. Others report theirs when they are resumed.
	Done  int64 `json:"done,omitempty"`
	Total int64 `json:"total,omitempty"`

	Row string `json:"row,omitempty"` // see Transfer.Row

	Path string `json:"path,omitempty"` // absolute path where the download is saved; empty: not known yet

	// Targets are the paths at which the download may have partial files. It is nil only in the record of an earlier release.
	Targets []string `json:"targets"`
	// Offer is the ID of the offer that is downloaded. Such a record always has Failed, because only the inbox resumes offers.
	Offer string `json:"offer,omitempty"`

	// Why the download failed; nil: it is unfinished. The fields below are set only if it failed.
	Failed  *fault.Error `json:"failed,omitempty"`
	Name    share.Name   `json:"name,omitempty"`
	Content content.ID   `json:"content,omitzero"`
	Beside  string       `json:"beside,omitempty"`
}

// listTransfersToSave returns the transfers to record for the next run of this peer.
func (ts *transfers) listTransfersToSave() []recordedTransfer {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	list := []recordedTransfer{}
	for _, t := range ts.list {
		isUnfinished := (t.isActive() || t.state == TransferFailed) && !t.cancelled
		isNeeded := t.req.Detached || (t.isKeptOffer && (len(t.targets) > 0 || t.isPaused()))
		if isUnfinished && isNeeded {
			list = append(list, t.makeRecord())
		}
	}
	return list
}

// errOfferInterrupted is the error of an offer that has ended while this peer was not running.
var errOfferInterrupted = fault.Errorf(fault.Interrupted, "the download was interrupted, and the offer has ended").
	WithHint("ask the sender to send it again")

// The caller holds transfers.mu.
func (t *transfer) makeRecord() recordedTransfer {
	r := recordedTransfer{ID: t.id, Request: t.req, Path: t.lastTarget(), Targets: append([]string{}, t.targets...), Offer: t.offer.ID}
	r.Row = t.row
	if t.isPaused() {
		line := t.describeTransfer()
		r.Paused = true
		r.Done = line.Done
		r.Total = line.Total
	}

	switch {
	case t.state == TransferFailed:
		r.Failed = t.failure
		r.Name = t.name
		r.Content = t.content
		r.Path = t.path
		r.Beside = t.beside
	case t.isKeptOffer: // see takeOverOffer
		r.Failed = errOfferInterrupted
		r.Name = t.name
	}
	return r
}

// listTargets also reads the record of an earlier release, whose Path is a target unless the download was refused there.
func (r recordedTransfer) listTargets() []string {
	if r.Targets == nil && r.Path != "" && r.Beside == "" {
		return []string{r.Path}
	}
	return r.Targets
}

// saveTransferList saves the list of background transfers, unless s.cfg.Serves is false. It only logs errors, because
// the transfers continue anyway.
func (s *Server) saveTransferList() {
	if !s.cfg.Serves {
		return
	}
	s.recording.Lock()
	defer s.recording.Unlock()
	line, err := json.Marshal(s.transfers.listTransfersToSave())
	if err == nil {
		err = osfile.WriteFile(filepath.Join(s.cfg.Home, TransfersName), append(line, '\n'))
	}
	if err != nil {
		s.cfg.Log.Warn("saving the list of background transfers failed", "err", err)
	}
}

// resumeRecordedTransfers continues the background transfers of an earlier run. Those that were paused stay paused.
func (s *Server) resumeRecordedTransfers(ctx context.Context, g *errgroup.Group) {
	list, err := osfile.LoadJSON[[]recordedTransfer](filepath.Join(s.cfg.Home, TransfersName), recordedMax)
	if err != nil {
		s.cfg.Log.Warn("reading the list of background transfers failed", "err", err)
	}
	for _, r := range list {
		t := &transfer{req: r.Request, id: r.ID, state: TransferRunning, hasData: true, targets: r.listTargets()}
		t.offer.ID = r.Offer
		t.isKeptOffer = r.Offer != ""
		t.row = r.Row
		if r.Paused {
			t.state = TransferPaused
			t.progress = share.Progress{Done: r.Done, Total: r.Total}
		}
		if r.Failed != nil {
			s.transfers.restoreFailed(t, r)
			continue
		}
		what, options, err := s.parseGet(r.Request)
		if err == nil {
			t.what = what
			err = s.transfers.add(t)
		}
		if err != nil {
			s.cfg.Log.Warn("background download not resumed", "err", fault.OneLine(err.Error()))
			r.Failed = fault.Of(err)
			s.transfers.restoreFailed(t, r)
			continue
		}
		g.Go(func() error { return s.runDetachedTransfer(ctx, t, options) })
	}
}
