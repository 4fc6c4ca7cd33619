package control

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share/content"
)

// ended waits until a transfer has ended.
func ended(t *testing.T, c *Client, id string) jobs.Transfer {
	t.Helper()
	for t.Context().Err() == nil {
		for line, err := range c.Transfers(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			if line.ID == id && line.State != jobs.TransferRunning {
				return line
			}
		}
	}
	t.Fatal("it does not end")
	return jobs.Transfer{}
}

// recordedDownload has the fields of an entry in transfers.json that tests need.
type recordedDownload struct {
	Path, Beside string
	Failed       *fault.Error
}

// readRecorded reads the background downloads that the next run of the peer resumes.
func readRecorded(home string) (list []recordedDownload, err error) {
	data, err := os.ReadFile(filepath.Join(home, "transfers.json"))
	if err != nil {
		return nil, err
	}
	return list, json.Unmarshal(data, &list)
}

// TestFailedTransferIsTakenUpAgain starts failed downloads again, with another name or replacing the existing
// file, and also after a restart.
func TestFailedTransferIsTakenUpAgain(t *testing.T) {
	bob := startRunning(t)
	ann := startRunning(t, bob)
	bob.add(t, "talk.mp4", seeded(2*content.GroupSize, "talk"))
	client := connect(t, ann.home)
	dir := t.TempDir()
	path := filepath.Join(dir, "talk.mp4")
	beside := filepath.Join(dir, "talk (2).mp4")
	if err := os.WriteFile(path, []byte("another talk"), 0o600); err != nil {
		t.Fatal(err)
	}
	begin := func() jobs.Transfer {
		t.Helper()
		accepted, err := client.GetDetached(t.Context(), jobs.GetRequest{What: "talk.mp4", Dir: dir})
		if err != nil {
			t.Fatal(err)
		}
		return ended(t, client, accepted.ID)
	}
	failed := begin()
	if failed.State != jobs.TransferFailed || failed.Error == nil || failed.Error.Kind != "exists" || failed.Beside != beside || !failed.Again {
		t.Fatalf("a get that something is in the way of ends as %+v, error %+v", failed, failed.Error)
	}

	for { // the state is reported first and saved later, so wait until the next run would know it
		recorded, err := readRecorded(ann.home)
		if err != nil || t.Context().Err() != nil {
			t.Fatal(recorded, err)
		}
		if len(recorded) == 1 && recorded[0].Failed != nil && recorded[0].Beside == beside {
			break
		}
	}

	change := func(op, id string, how jobs.AgainRequest) jobs.Transfer {
		t.Helper()
		if _, err := client.ChangeTransfer(t.Context(), op, jobs.TransferRequest{ID: id, AgainRequest: how}); err != nil {
			t.Fatal(err)
		}
		return ended(t, client, id)
	}
	again := func(id string, how jobs.AgainRequest) jobs.Transfer { return change("again", id, how) }
	if got := change("resume", failed.ID, jobs.AgainRequest{}); got.State != jobs.TransferFailed {
		t.Errorf("a failed get is resumed, and ends as %+v", got)
	}
	if got := again(failed.ID, jobs.AgainRequest{}); got.State != jobs.TransferFailed {
		t.Errorf("the same again ends as %+v", got)
	}
	if got := again(failed.ID, jobs.AgainRequest{Target: beside}); got.State != jobs.TransferDone || got.Path != beside {
		t.Errorf("beside it ends as %+v", got)
	}
	if text, err := os.ReadFile(path); string(text) != "another talk" {
		t.Errorf("what was there is %.20q, %v", text, err)
	}
	failed = begin()
	if failed.Beside != filepath.Join(dir, "talk (3).mp4") {
		t.Errorf("the next free name is %s", failed.Beside)
	}
	if got := again(failed.ID, jobs.AgainRequest{Force: true}); got.State != jobs.TransferDone || got.Path != path || got.Again {
		t.Errorf("in its place it ends as %+v", got)
	}
	for what, req := range map[string]jobs.TransferRequest{"one that is done": {ID: failed.ID}, "none": {ID: "no such"}} {
		if _, err := client.ChangeTransfer(t.Context(), "again", req); err == nil {
			t.Errorf("%s is taken up again", what)
		}
	}
	_, err := client.ChangeTransfer(t.Context(), "pause", jobs.TransferRequest{ID: failed.ID, Remove: true})
	checkError(t, err, &fault.Error{Code: fault.Usage})
}
