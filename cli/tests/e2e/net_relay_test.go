package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// The bootstrap peer's relay carries files to two peers, which are behind routers that make hole punching
// impossible. They must share its rate equally.
func TestRelayIsSharedFairly(t *testing.T) {
	lab.NeedNFT(t)
	const rate = 4 * lab.MiB
	inet := lab.NewNetwork(t).Internet()
	flags := []string{"--no-lan", "--bootstrap", inet.StartBootstrap("--relay", "4M")}
	at := func(name string, r lab.Router, more ...string) *lab.Peer {
		p := lab.NewPeer(t, append(more, flags...)...)
		p.Netns = inet.Home(name, r).Host(name)
		return p
	}
	hard := lab.Router{Mapping: lab.Symmetric}
	ann := at("ann", hard)
	bob := at("bob", hard)
	cat := at("cat", lab.Router{Mapping: lab.Symmetric, NoUDP: true})
	dan := at("dan", hard, "--no-relay")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "film.mkv"), 12*lab.MiB, "film")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "long.mkv"), 64*lab.MiB, "long")
	ann.Serve(t, "add", "film.mkv", "long.mkv")
	refusing := dan.Start(t, "get", "film.mkv")
	testset.Mostly(t, "half of what is carried for each getter, and 0.85 to 1.05 of the relay's rate", func() (any, bool) {
		gets := []*lab.Process{bob.Start(t, "get", "long.mkv", "-o", os.DevNull), cat.Start(t, "get", "long.mkv", "-o", os.DevNull)}
		for _, g := range gets {
			g.Await(t, "the first bytes", func(e lab.Event) bool { return e.Number("done") > lab.MiB && e.Text("phase") == "fetching" })
		}
		began := time.Now()
		bobHad, catHad := readProgress(t, gets[0]), readProgress(t, gets[1])
		gets[0].Await(t, "more bytes", func(e lab.Event) bool { return e.Number("done") > bobHad+4*lab.MiB })
		bobGot := readProgress(t, gets[0]) - bobHad
		catGot := readProgress(t, gets[1]) - catHad
		took := time.Since(began)
		lab.EndAll(t, syscall.SIGTERM, gets...)
		part := float64(bobGot) / float64(bobGot+catGot)
		carried := float64(bobGot+catGot) / took.Seconds() / rate
		return fmt.Sprintf("%.2f and %.2f", part, carried), part >= 0.45 && part <= 0.55 && carried >= 0.85 && carried <= 1.05
	})
	gets := []*lab.Process{bob.Start(t, "get", "film.mkv"), cat.Start(t, "get", "film.mkv")}
	for i, p := range []*lab.Peer{bob, cat} {
		done := gets[i].Await(t, "the end", func(e lab.Event) bool { return e.Text("event") == "done" })
		if way := connectionType(lab.Result{Events: []lab.Event{done}}); way != "relay" {
			t.Errorf("the file came by %s, want relay", way)
		}
		lab.CheckSame(t, filepath.Join(ann.Dir, "film.mkv"), filepath.Join(p.Dir, "film.mkv"))
	}
	if e := refusing.Await(t, "the end", func(e lab.Event) bool { return e["event"] == "error" || e["event"] == "done" }); e.Number("code") != 7 {
		t.Errorf("get --no-relay ends with %v, want code 7", e)
	}
}

// readProgress returns the number of bytes that a download has reported so far. It reports ten times a second.
func readProgress(t testing.TB, p *lab.Process) (done int64) {
	t.Helper()
	for range len(p.Events) {
		<-p.Events
	}
	return p.Await(t, "progress", func(e lab.Event) bool { return e.Text("event") == "progress" }).Number("done")
}
