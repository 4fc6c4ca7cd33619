package jobs

import (
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

func TestPauseOfAnOfferOutlastsRestarts(t *testing.T) {
	for op, want := range map[string]TransferState{"pause": TransferPaused, "resume": TransferRunning} {
		now, next := newOfflineJobs(t)
		offer := share.Offer{ID: "offer", Count: 1, Items: []share.OfferItem{{Name: "talk.mp4"}}}
		x := mustAdd(t, now, newOfferDownload(offer, t.TempDir()))
		x.isKeptOffer = true
		x.progress = share.Progress{Phase: share.PhaseFetching, Done: 3, Total: 10}
		for _, op := range []string{"pause", op} {
			if _, err := now.changeTransfer(t.Context(), new(errgroup.Group), op, TransferRequest{ID: x.id}); err != nil {
				t.Fatal(err)
			}
		}

		next.resumeRecordedTransfers(t.Context(), new(errgroup.Group))
		next.saveTransferList() // this run ends before it has looked at the inbox
		last := New(next.cfg)
		last.resumeRecordedTransfers(t.Context(), new(errgroup.Group))
		resumed := newOfferDownload(offer, x.req.Dir)
		last.transfers.takeOverOffer(resumed)
		mustAdd(t, last, resumed)

		list := last.transfers.describeAll()
		if len(list) != 1 || list[0].State != want {
			t.Fatalf("after %s, the transfers are %+v", op, list)
		}
		if got := list[0]; want == TransferPaused && (got.ID != x.id || got.Done != 3 || got.Total != 10) {
			t.Errorf("the paused transfer is %+v, want ID %s at 3 of 10 bytes", got, x.id)
		}
	}
}
