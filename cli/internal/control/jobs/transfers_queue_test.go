package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// newOfflineJobs returns two servers for a peer without a network: one for this run and one for the next.
func newOfflineJobs(t *testing.T) (now, next *Server) {
	t.Helper()
	n, err := node.New(t.Context(), node.Config{Dir: filepath.Join(t.TempDir(), "home"), Offline: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	l, err := share.Open(n, share.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	log := slog.New(slog.DiscardHandler)
	cfg := Config{Home: t.TempDir(), Node: n, Library: l, Folder: folder.New(t.TempDir(), l, log), Serves: true, Log: log,
		Explain: func(_ context.Context, _ share.What, err error) *fault.Error { return fault.Of(err) }}
	return New(cfg), New(cfg)
}

// If the user cancels a download just before it starts to wait, it must stop immediately. The next attempt
// may be minutes away.
func TestACancelledTransferDoesNotWait(t *testing.T) {
	ts := new(transfers)
	x := &transfer{req: GetRequest{Detached: true}}
	if err := ts.add(x); err != nil {
		t.Fatal(err)
	}
	if _, err := ts.changeState("cancel", TransferRequest{ID: x.id}); err != nil {
		t.Fatal(err)
	}
	select {
	case <-ts.markWaiting(x, share.ErrUnreachable):
	case <-time.After(time.Minute):
		t.Error("it waits for those who have it")
	}
}

// If a failed download is started again twice, only one download runs.
func TestAFailedTransferIsTakenUpOnce(t *testing.T) {
	ts := new(transfers)
	old := &transfer{req: GetRequest{Detached: true}, state: TransferFailed}
	if err := ts.add(old); err != nil {
		t.Fatal(err)
	}
	first := &transfer{id: old.id, req: old.req}
	second := &transfer{id: old.id, req: old.req}
	if err := ts.replaceFailed(old, first); err != nil {
		t.Error(err)
	}
	if err := ts.replaceFailed(old, second); err == nil || len(ts.describeAll()) != 1 {
		t.Errorf("a second time it is %v, and there are %d", err, len(ts.describeAll()))
	}
}

// When a peer stops, it deletes the partial file of a cancelled download, because the next run does not know
// that download.
func TestWhatWasGivenUpGoesThoughThePeerStops(t *testing.T) {
	jobs, _ := newOfflineJobs(t)
	path := filepath.Join(t.TempDir(), "film.mp4")
	part := filepath.Join(filepath.Dir(path), ".film.mp4.p2p-part")
	if err := os.WriteFile(part, []byte("some of it"), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	stop()
	x := &transfer{req: GetRequest{Detached: true}, targets: []string{path}, cancelled: true, remove: true}
	if err := jobs.runDetachedTransfer(ctx, x, share.GetOptions{}); err != nil {
		t.Error(err)
	}
	if _, err := os.Lstat(part); !os.IsNotExist(err) {
		t.Errorf("what had come is still there: %v", err)
	}
}

// A background download that the next run can't resume stays in the list with the reason. Here, the user has
// removed the petname that the request contains.
func TestATransferThatCannotGoOnIsNotForgotten(t *testing.T) {
	jobs, next := newOfflineJobs(t)
	request := GetRequest{What: "film.mp4", Dir: t.TempDir(), From: "bob", Detached: true}
	line, err := json.Marshal([]recordedTransfer{{ID: "7", Request: request}})
	if err == nil {
		err = os.WriteFile(filepath.Join(jobs.cfg.Home, TransfersName), line, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	next.resumeRecordedTransfers(t.Context(), new(errgroup.Group))
	list := next.transfers.describeAll()
	if len(list) != 1 || list[0].ID != "7" || list[0].State != TransferFailed || !list[0].Again || list[0].Problem == "" {
		t.Errorf("the list is %+v, want it as one that has failed", list)
	}
	if recorded := next.transfers.listTransfersToSave(); len(recorded) != 1 {
		t.Errorf("%d are recorded for the peer after that, want it", len(recorded))
	}
}

// TestFailedDownloadIsListedAfterARestart compares the list entry of a failed download before and after a
// restart.
func TestFailedDownloadIsListedAfterARestart(t *testing.T) {
	jobs, next := newOfflineJobs(t)
	failed := &transfer{req: GetRequest{What: "talk.mp4", Dir: t.TempDir(), Detached: true}}
	if err := jobs.transfers.add(failed); err != nil {
		t.Fatal(err)
	}
	jobs.transfers.recordEnd(failed, share.Got{Path: filepath.Join(failed.req.Dir, "talk.mp4")}, fault.Errorf(fault.Refused, "it is there").OfKind("exists"))
	jobs.saveTransferList()
	next.resumeRecordedTransfers(t.Context(), new(errgroup.Group))
	if diff := cmp.Diff(jobs.transfers.describeAll(), next.transfers.describeAll()); diff != "" || next.transfers.describeAll()[0].Beside == "" {
		t.Errorf("after a restart (-before +after):\n%s", diff)
	}
}

// TestDownloadIsRetriedUntilItIsComplete simulates sources that go offline after the download has started.
func TestDownloadIsRetriedUntilItIsComplete(t *testing.T) {
	testset.Long(t, "waits for seconds")
	jobs, _ := newOfflineJobs(t)
	x := &transfer{req: GetRequest{Detached: true}, hasData: true}
	if err := jobs.transfers.add(x); err != nil {
		t.Fatal(err)
	}
	attempts := 0
	_, err := jobs.retryUntilDone(t.Context(), x, func(context.Context) (share.Got, error) {
		attempts++
		if attempts == 1 {
			return share.Got{}, share.ErrUnreachable
		}
		return share.Got{}, nil
	})
	if err != nil || attempts != 2 {
		t.Errorf("%d attempts end with %v, want 2 and success", attempts, err)
	}
	denied := errors.New("disk full")
	if _, err := jobs.retryUntilDone(t.Context(), x, func(context.Context) (share.Got, error) { return share.Got{}, denied }); err != denied {
		t.Errorf("a download that can't succeed ends with %v, want %v", err, denied)
	}
}
