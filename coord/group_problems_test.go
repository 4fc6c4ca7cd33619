package coord

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
)

// An offline member, or a missing quorum, causes one line in the log, and another when it is over.
func TestLastingProblemIsLoggedOnce(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, down := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 3)
			id := w.createGroup(3)[0].ID()
			var log safeBuffer
			for _, p := range w.peers {
				p.crash(t)
				p.log = slog.New(slog.NewTextHandler(&log, nil))
				p.start(t)
			}
			time.Sleep(5 * time.Second) // until they take part in the group
			w.pin(0, id, "a")
			time.Sleep(15 * time.Second)
			log.take()
			var gone []*testPeer // not the leader, if there is one
			for _, p := range w.peers {
				if n, err := p.Groups()[0].activeNode(); err != nil || !n.Leads() {
					gone = append(gone, p)
				}
			}
			for _, p := range gone[:down] {
				p.crash(t)
			}
			time.Sleep(time.Minute)
			for _, p := range gone[:down] {
				p.start(t)
			}
			time.Sleep(15 * time.Second)
			text := log.take()
			begins := "a member does not answer"
			ends := "a member answers again"
			if down == 2 {
				begins = "the group has no leader"
				ends = "the group has a leader again"
			}
			if strings.Count(text, begins) != 1 || strings.Count(text, ends) != 1 || strings.Count(text, "\n") > 12 {
				t.Errorf("%d down for a minute: want %q and %q, once each, and hardly more:\n%.3000s", down, begins, ends, text)
			}
		})
	}
}

// safeBuffer is a log that several goroutines can write to.
type safeBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *safeBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

// take returns the log since the last call.
func (s *safeBuffer) take() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.b.Reset()
	return s.b.String()
}

// A member with a full disk reports it for planned replicas before it tries to download them.
func TestFullDiskIsLogged(t *testing.T) {
	p := Pin{ID: content.Root([]byte("x")), Size: 1 << 20, Wanted: 2, Copies: []Peer{"a"}, Holders: []Peer{"a", "b"}}
	for _, tt := range []struct {
		what string
		is   Holding
		free int64
		full bool
	}{
		{"room", Holding{}, 1 << 30, false},
		{"less than it takes", Holding{}, 1 << 19, true},
		{"the rest fits", Holding{Done: 1 << 20, Problem: report.ProblemSource}, 0, false},
		{"it came to an end", Holding{Problem: report.ProblemRoom}, 2 << 20, true},
		{"over the quota", Holding{Problem: report.ProblemRoom}, 1 << 30, false},
		{"nobody knows", Holding{}, -1, false},
	} {
		replica.MarkIfDiskFull(&tt.is, p.Size, tt.free)
		h := HealthOf(p, map[Peer]Holding{"b": tt.is})
		if (h.DiskFull == "b") != tt.full || (tt.full && h.Health != HealthNoRoom) {
			t.Errorf("%s: %+v of %+v, want the disk full: %v", tt.what, h, tt.is, tt.full)
		}
	}
}

// A member with a read-only disk reports it until the disk stores replicas again.
func TestReadOnlyDiskIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		g := w.createGroup(3)[0]
		broken := w.peers[2].n.ID()
		setReadOnly := func(on bool) {
			s := w.stores.store(broken)
			s.mu.Lock()
			s.readOnly = on
			s.mu.Unlock()
		}
		setReadOnly(true)
		w.stores.offer(pinOf("a").ID, true)
		w.pin(0, g.ID(), "a")
		cl := w.peers[0].Client(g.ID())
		check := func(want Peer) {
			t.Helper()
			time.Sleep(30 * time.Second)
			pins, _, err := cl.PinsOf(t.Context(), []content.ID{pinOf("a").ID}, ReadOptions{}, false)
			if err != nil || len(pins) != 1 {
				t.Fatalf("PinsOf = %v, %v", pins, err)
			}
			if h := HealthOf(pins[0], cl.Holdings(t.Context(), pins)[pins[0].ID]); h.DiskBroken != want {
				t.Errorf("%+v, want the broken disk %q", h, want)
			}
			if st, err := cl.StatusOf(t.Context(), broken); err != nil || st.DiskBroken != (want != "") {
				t.Errorf("StatusOf = %+v, %v; want the broken disk %q", st, err, want)
			}
		}
		check(Peer(broken.String()))
		setReadOnly(false)
		check("")
	})
}
