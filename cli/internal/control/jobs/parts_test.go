package jobs

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// writePart returns a target, and a function that reports whether its partial file still exists.
func writePart(t *testing.T) (target string, exists func() bool) {
	t.Helper()
	dir := t.TempDir()
	part := filepath.Join(dir, ".talk (2).mp4.p2p-part")
	if err := os.WriteFile(part, []byte("some of it"), 0o600); err != nil {
		t.Fatal(err)
	}

	return filepath.Join(dir, "talk (2).mp4"), func() bool {
		_, err := os.Lstat(part)
		return err == nil
	}
}

func mustAdd(t *testing.T, s *Server, x *transfer) *transfer {
	t.Helper()
	if err := s.transfers.add(x); err != nil {
		t.Fatal(err)
	}
	return x
}

func stopAndDelete(t *testing.T, s *Server, id string) {
	t.Helper()
	if _, err := s.changeTransfer(t.Context(), new(errgroup.Group), "cancel", TransferRequest{ID: id, Remove: true}); err != nil {
		t.Fatal(err)
	}
}

func TestPartOfAnOfferIsDeletedAfterARestart(t *testing.T) {
	for name, c := range map[string]struct{ hasFailed, isResumed bool }{
		"failed before":      {hasFailed: true},
		"ended meanwhile":    {},
		"waits for a sender": {isResumed: true},
	} {
		t.Run(name, func(t *testing.T) {
			now, next := newOfflineJobs(t)
			target, exists := writePart(t)
			offer := share.Offer{ID: "offer", Count: 1, Items: []share.OfferItem{{Name: "talk.mp4"}}}
			x := mustAdd(t, now, newOfferDownload(offer, filepath.Dir(target)))
			x.isKeptOffer = true
			now.addTarget(x, target)
			if c.hasFailed {
				now.transfers.recordEnd(x, share.Got{}, share.ErrSenderStopped)
			}
			now.saveNewTargets()

			next.resumeRecordedTransfers(t.Context(), new(errgroup.Group))
			if c.isResumed {
				resumed := newOfferDownload(offer, filepath.Dir(target))
				next.transfers.takeOverOffer(resumed)
				mustAdd(t, next, resumed)
			}
			if list := next.transfers.describeAll(); len(list) != 1 || list[0].Again || (list[0].State == TransferRunning) != c.isResumed {
				t.Fatalf("the transfers are %+v", list)
			}

			stopAndDelete(t, next, x.id)
			if exists() {
				t.Error("the part still exists")
			}
		})
	}
}

func TestPartOfAnEarlierReleaseIsDeletedUnlessItsPathWasRefused(t *testing.T) {
	for _, beside := range []string{"", "talk (3).mp4"} {
		s, _ := newOfflineJobs(t)
		target, exists := writePart(t)
		r := recordedTransfer{Path: target, Beside: beside, Failed: fault.Of(share.ErrExists)}
		s.transfers.restoreFailed(&transfer{id: "1", targets: r.listTargets()}, r)

		stopAndDelete(t, s, "1")
		if exists() != (beside != "") {
			t.Errorf("with beside %q, the part exists: %v", beside, exists())
		}
	}
}

func TestPartStaysForAPausedTransferOfTheSameTarget(t *testing.T) {
	s, _ := newOfflineJobs(t)
	target, exists := writePart(t)
	failed := mustAdd(t, s, &transfer{req: GetRequest{Detached: true}, state: TransferFailed, targets: []string{target}})
	mustAdd(t, s, &transfer{state: TransferPaused, targets: []string{target}})

	stopAndDelete(t, s, failed.id)
	if !exists() {
		t.Error("the part of the paused transfer was deleted")
	}
}

func TestRetryElsewhereDeletesThePart(t *testing.T) {
	for name, c := range map[string]struct {
		again func(target string) AgainRequest
		stays bool
	}{
		"unchanged":       {func(string) AgainRequest { return AgainRequest{} }, true},
		"same target":     {func(target string) AgainRequest { return AgainRequest{Target: target} }, true},
		"other name":      {func(target string) AgainRequest { return AgainRequest{Target: target + ".new"} }, false},
		"other directory": {func(string) AgainRequest { return AgainRequest{Dir: t.TempDir()} }, false},
	} {
		s, _ := newOfflineJobs(t)
		target, exists := writePart(t)
		req := GetRequest{What: "talk (2).mp4", Dir: filepath.Dir(target), Detached: true}
		failed := mustAdd(t, s, &transfer{req: req, state: TransferFailed, targets: []string{target}})

		var g errgroup.Group
		ctx, stop := context.WithCancel(t.Context())
		_, err := s.changeTransfer(ctx, &g, "again", TransferRequest{ID: failed.id, AgainRequest: c.again(target)})
		stop()
		g.Wait()
		if err != nil || exists() != c.stays {
			t.Errorf("%s: got %v, and the part exists: %v", name, err, exists())
		}
	}
}
