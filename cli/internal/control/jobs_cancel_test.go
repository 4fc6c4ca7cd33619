package control

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// TestCancelWhilePausedLeavesNothing checks that the partial file of a paused download is deleted, although
// no attempt is running. The next run of the peer must know the path, too.
func TestCancelWhilePausedLeavesNothing(t *testing.T) {
	t.Parallel()
	bob := startRunning(t)
	ann := startRunning(t, bob)
	film := bob.add(t, "film.mp4", seeded(9*content.GroupSize, "film"))
	client := connect(t, ann.home)
	dir := t.TempDir()
	rate := int64(content.GroupSize)
	must(client.Limits(t.Context(), LimitsRequest{MaxDown: &rate}))(t)
	accepted := must(client.GetDetached(t.Context(), jobs.GetRequest{What: film.ID.String(), Dir: dir}))(t)
	left := func() int {
		t.Helper()
		entries, err := os.ReadDir(dir)
		if err != nil || t.Context().Err() != nil {
			t.Fatal(err, t.Context().Err())
		}
		return len(entries)
	}
	awaitThat(t, "data has arrived", func() bool { return listed(t, "transfers", client.Transfers(t.Context()))[0].Done > 0 })
	must(client.ChangeTransfer(t.Context(), "pause", jobs.TransferRequest{ID: accepted.ID}))(t)
	awaitThat(t, "the attempt has ended, and its path is saved", func() bool {
		recorded, err := readRecorded(ann.home)
		if err != nil || len(recorded) != 1 || left() != 1 {
			t.Fatalf("recorded: %+v, %v, and %d files are there", recorded, err, left())
		}
		return recorded[0].Path == filepath.Join(dir, "film.mp4")
	})
	must(client.ChangeTransfer(t.Context(), "cancel", jobs.TransferRequest{ID: accepted.ID, Remove: true}))(t)
	awaitThat(t, "the partial file is deleted", func() bool { return left() == 0 })
}

// TestCancelledGetTellsWhatStays checks that the error says whether the partial file was kept or deleted.
func TestCancelledGetTellsWhatStays(t *testing.T) {
	t.Parallel()
	bob := startRunning(t)
	ann := startRunning(t, bob)
	film := bob.add(t, "film.mp4", seeded(9*content.GroupSize, "film"))
	client := connect(t, ann.home)
	rate := int64(content.GroupSize)
	must(client.Limits(t.Context(), LimitsRequest{MaxDown: &rate}))(t)
	for _, remove := range []bool{false, true} {
		dir := t.TempDir()
		ended := make(chan error, 1)
		go func() {
			_, err := client.Get(t.Context(), jobs.GetRequest{What: film.ID.String(), Dir: dir}, nil, func(api.Event) {})
			ended <- err
		}()
		var id string
		awaitThat(t, "data has arrived", func() bool {
			for line, err := range client.Transfers(t.Context()) {
				if err != nil {
					t.Fatal(err)
				}
				if line.Phase == share.PhaseFetching && line.Done > 0 {
					id = line.ID
				}
			}
			return id != ""
		})
		must(client.ChangeTransfer(t.Context(), "cancel", jobs.TransferRequest{ID: id, Remove: remove}))(t)
		var told *fault.Error
		if err := <-ended; !errors.As(err, &told) || told.Code != fault.Interrupted {
			t.Fatalf("Get = %v, want it cancelled", err)
		}
		left, err := os.ReadDir(dir)
		if kept := strings.Contains(told.Hint, "is kept"); err != nil || kept != (len(left) > 0) || kept == remove {
			t.Errorf("remove is %v: it is told %q, and there are %v, %v", remove, told.Hint, left, err)
		}
	}
}
