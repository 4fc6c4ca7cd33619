package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// awaitTransfer repeats p2pshare transfers until a transfer matches.
func awaitTransfer(t *testing.T, p *lab.Peer, what string, match func(lab.Event) bool) lab.Event {
	t.Helper()
	for deadline := time.Now().Add(lab.CommandMax); ; lab.Pause(t.Context(), lab.LookEvery) {
		r := p.RunPlain(t, "transfers")
		if i := slices.IndexFunc(r.Events, match); r.Code == 0 && i >= 0 {
			return r.Events[i]
		}
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain for %s: exit %d: %v %s", what, r.Code, r.Events, r.Stderr)
		}
	}
}

func changeTransfer(t *testing.T, p *lab.Peer, op, id string) lab.Event {
	t.Helper()
	r := p.RunPlain(t, "transfers", op, id)
	if r.Code != 0 || len(r.Events) != 1 {
		t.Fatalf("transfers %s %s: exit %d: %s", op, id, r.Code, r.Stderr)
	}
	return r.Events[0]
}

// TestTransfersArePausedAndResumed runs a slow download in the background. It must be listed on both sides,
// and must remain paused after a restart of the daemon. Then it is resumed and completes. Another download is
// canceled.
func TestTransfersArePausedAndResumed(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes some seconds")
	sharer := lab.NewPeer(t, lab.Loopback...)
	getter := lab.NewPeer(t, lab.Loopback...)
	film := filepath.Join(sharer.Dir, "film.mkv")
	lab.WriteRandom(t, film, 12<<20, "film")
	serving := sharer.Serve(t, "daemon", "--max-up", "512K")
	link := sharer.Must(t, "add", film).Text("link")
	daemon := getter.Serve(t, "daemon")

	accepted := getter.Must(t, "get", link, "--background", "--peer", serving.Addr(t))
	id := accepted.Text("id")
	if accepted.Text("event") != "accepted" || id == "" {
		t.Fatalf("get --background: %v, want it accepted with an id", accepted)
	}
	is := func(state string) func(lab.Event) bool {
		return func(e lab.Event) bool { return e.Text("id") == id && e.Text("state") == state }
	}
	moving := awaitTransfer(t, getter, "bytes", func(e lab.Event) bool {
		sources, _ := e["sources"].([]any)
		return is("running")(e) && e.Number("done") > 1<<20 && e.Number("rate") > 0 && len(sources) == 1
	})
	if moving.Text("direction") != "down" || moving.Text("name") != "film.mkv" || moving.Number("total") != 12<<20 || moving.Text("content") == "" {
		t.Errorf("the transfer is listed as %v", moving)
	}
	awaitTransfer(t, sharer, "the upload", func(e lab.Event) bool {
		return e.Text("direction") == "up" && e.Text("peer") == daemon.ID() && e.Text("name") == "film.mkv" && e.Number("done") > 0
	})
	if e := changeTransfer(t, getter, "pause", id); e.Text("state") != "paused" {
		t.Fatalf("pause: %v", e)
	}
	partial := filepath.Join(getter.Dir, ".film.mkv.p2p-part")
	if !lab.Exists(partial) {
		t.Error("a paused transfer has no partial file")
	}
	daemon.End(t, syscall.SIGTERM)
	daemon = getter.Serve(t, "daemon")
	awaitTransfer(t, getter, "the paused transfer after a restart", is("paused"))
	sharer.LimitUploads(t, "0")
	if e := changeTransfer(t, getter, "resume", id); e.Text("state") != "running" {
		t.Fatalf("resume: %v", e)
	}
	awaitTransfer(t, getter, "its end", is("done"))
	lab.CheckSameFile(t, film, filepath.Join(getter.Dir, "film.mkv"))

	other := filepath.Join(sharer.Dir, "other.mkv")
	lab.WriteRandom(t, other, 12<<20, "other")
	sharer.LimitUploads(t, "512K")
	id = getter.Must(t, "get", sharer.Must(t, "add", other).Text("link"), "--background").Text("id")
	awaitTransfer(t, getter, "bytes", func(e lab.Event) bool { return is("running")(e) && e.Number("done") > 0 })
	if e := changeTransfer(t, getter, "cancel", id); e.Text("state") != "cancelled" {
		t.Fatalf("cancel: %v", e)
	}
	for deadline := time.Now().Add(lab.CommandMax); ; lab.Pause(t.Context(), lab.LookEvery) {
		listed := getter.RunPlain(t, "transfers").Events
		if !slices.ContainsFunc(listed, func(e lab.Event) bool { return e.Text("id") == id }) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("what was cancelled is listed still: %v", listed)
		}
	}
	if lab.Exists(filepath.Join(getter.Dir, "other.mkv")) || !lab.Exists(filepath.Join(getter.Dir, ".other.mkv.p2p-part")) {
		t.Error("what was cancelled is complete, or has no partial file")
	}
	for _, args := range [][]string{{"pause", "99"}, {"cancel", "nonsense"}} {
		if r := getter.RunPlain(t, append([]string{"transfers"}, args...)...); r.Code != 3 {
			t.Errorf("transfers %v: exit %d, want 3", args, r.Code)
		}
	}
	daemon.End(t, syscall.SIGTERM)
	if r := getter.RunPlain(t, "transfers"); r.Code != 1 {
		t.Errorf("transfers without a peer: exit %d, want 1", r.Code)
	}
}

// TestGetIncludeFetchesOnlyThat downloads a part of a directory.
func TestGetIncludeFetchesOnlyThat(t *testing.T) {
	t.Parallel()
	sharer := lab.NewPeer(t, lab.Loopback...)
	getter := lab.NewPeer(t, lab.Loopback...)
	tree := filepath.Join(sharer.Dir, "tree")
	for _, dir := range []string{"keep", "leave"} {
		if err := os.MkdirAll(filepath.Join(tree, dir), 0o755); err != nil {
			t.Fatal(err)
		}
		lab.WriteRandom(t, filepath.Join(tree, dir, "a.bin"), 300_000, dir)
	}
	serving := sharer.Serve(t, "daemon")
	link := sharer.Must(t, "add", tree).Text("link")
	done := getter.Must(t, "get", link, "--include", "keep/", "--peer", serving.Addr(t))
	lab.CheckSameFile(t, filepath.Join(tree, "keep", "a.bin"), filepath.Join(getter.Dir, "tree", "keep", "a.bin"))
	if lab.Exists(filepath.Join(getter.Dir, "tree", "leave")) || done.Number("bytes_fetched") > 310_000 {
		t.Errorf("more came than was included: %v", done)
	}
	if r := getter.Run(t, "get", link, "--include", "[", "--peer", serving.Addr(t)); r.Code != 2 {
		t.Errorf("a pattern that is none: exit %d, want 2", r.Code)
	}
}
