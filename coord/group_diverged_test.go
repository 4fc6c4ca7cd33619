package coord

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/members/lead"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

// diskOf copies the groups' files of a stopped peer.
func (w *world) diskOf(i int) string {
	w.t.Helper()
	saved := w.t.TempDir()
	if err := os.CopyFS(saved, os.DirFS(w.peers[i].dir)); err != nil {
		w.t.Fatal(err)
	}
	return saved
}

// setBack restores files that diskOf has copied.
func (w *world) setBack(i int, saved string) {
	w.t.Helper()
	dir := filepath.Join(w.peers[i].dir, record.Dir)
	if err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(filepath.Join(saved, record.Dir)))); err != nil {
		w.t.Fatal(err)
	}
}

// markOf returns the path and the content of the file in which a member stores its commit index.
func (w *world) markOf(i int) (path string, data []byte) {
	w.t.Helper()
	found, err := filepath.Glob(filepath.Join(w.peers[i].dir, record.Dir, "*", "watermark"))
	if err != nil || len(found) != 1 {
		w.t.Fatalf("the commit index is in %q, %v", found, err)
	}
	data, err = os.ReadFile(found[0])
	if err != nil {
		w.t.Fatal(err)
	}
	return found[0], data
}

// bind binds a name to the content that pinOf uses for another name.
func (w *world) bind(i int, id GroupID, name share.Name, other string) {
	w.t.Helper()
	o := pinOf(other)
	o.Name = name
	if _, err := w.peers[i].Client(id).Pin(w.t.Context(), o); err != nil {
		w.t.Fatalf("pin %s: %v", name, err)
	}
}

// A member's disk is reset while another member is offline, and these two elect a leader. The third member
// notices the lost changes and stops. Recover then keeps the changes of both sides. In the second case, both
// leaders have the same term, so Raft can't distinguish their entries. In the third case, Raft would send its
// whole state to ann.
func TestMemberWithLostChangesStops(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, test := range []struct {
		name                      string
		sameTerm, more, compacted bool
		forgot                    bool // ann has crashed before she could store that her last changes are committed
	}{{"another term", false, false, false, false}, {"the same term", true, false, false, false}, {"the same term, and a longer log", true, true, false, false},
		{"no common entry in the log", false, false, true, false}, {"the same term, and a crash just after the change", true, true, false, true}} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorldOf(t, 3, func(_ int, p *testPeer) {
					p.prepare = func(c *Coord) { // small segments, because deleted entries can be read until their segment is deleted
						c.sim.trailingLogs = 1
						c.sim.raftlog = raftlog.Config{SegmentSize: 4 << 10}
					}
				})
				groups := w.createGroup(3)
				id := groups[0].ID()
				const ann, bob, carol = 0, 1, 2
				restart := func(is ...int) {
					for _, i := range is {
						w.peers[i].start(t)
						groups[i] = w.peers[i].Groups()[0]
					}
				}
				w.pin(ann, id, "old", "replaced", "gone")
				w.eventually("all have that", func() bool { return w.hashesAgree(groups) })
				w.peers[carol].crash(t)
				snapshot := w.diskOf(carol)
				restart(carol)
				if test.sameTerm && w.leader(groups) != bob { // this starts the term that is forgotten later
					w.eventually("bob leads", func() bool {
						if l := w.leader(groups); l >= 0 && l != bob {
							if n, err := groups[l].activeNode(); err == nil {
								n.TransferLeadershipToAny(t.Context())
							}
						}
						return w.leader(groups) == bob
					})
					w.peers[carol].crash(t)
					snapshot = w.diskOf(carol)
					restart(carol)
				}
				w.eventually("all are there", func() bool { return w.leader(groups) >= 0 && w.hashesAgree(groups) })
				w.peers[bob].crash(t)
				mark, known := w.markOf(ann)
				w.pin(ann, id, "new", "both")
				w.bind(ann, id, "nreplaced", "changed")

				w.peers[ann].crash(t)
				if test.forgot {
					if err := os.WriteFile(mark, known, 0o600); err != nil {
						t.Fatal(err)
					}
				}
				w.peers[carol].crash(t)
				w.setBack(carol, snapshot)
				restart(bob, carol)
				w.eventually("those two have a leader", func() bool { return w.leader([]*Group{nil, groups[bob], groups[carol]}) >= 0 })
				w.bind(bob, id, "nboth", "other")
				w.pin(bob, id, "newer")
				if _, err := w.peers[bob].Client(groups[bob].ID()).Unpin(t.Context(), "ngone", ExpectAny); err != nil {
					t.Fatal(err)
				}

				for i := 0; test.more && i < 20; i++ {
					w.pin(bob, id, fmt.Sprint("more", i))
				}
				for i := 0; test.compacted && i < 2; i++ {
					for n := range 30 {
						w.pin(bob, id, fmt.Sprint(i, n))
					}
					for _, g := range groups[bob:] {
						n, err := g.activeNode()
						if err == nil {
							err = n.Raft.Snapshot().Error()
						}
						if err != nil {
							t.Fatal(err)
						}
					}
				}

				restart(ann)
				began := time.Now()
				w.eventually("ann stops", func() bool { return errors.Is(groups[ann].Err(), ErrDiverged) })
				if took := time.Since(began); took > lead.MarkEvery/2 {
					t.Errorf("ann took %s to stop: only the comparison of states has told her", took)
				}
				w.peers[ann].crash(t)
				restart(ann)
				time.Sleep(10 * time.Second)
				if err := groups[ann].Err(); !errors.Is(err, ErrDiverged) {
					t.Fatalf("after another start: %v, want ErrDiverged", err)
				}
				if _, err := w.peers[ann].Recover(t.Context(), groups[ann].ID(), RecoverOptions{}); err != nil {
					t.Fatalf("Recover = %v", err)
				}
				w.eventually("ann votes again, and all have the same", func() bool {
					return len(w.voters(groups[ann])) == 3 && w.hashesAgree(groups)
				})
				n, err := groups[ann].activeNode()
				if err != nil {
					t.Fatal(err)
				}
				n.FSM.View(func(state *pinset.State) {
					for name, want := range map[string]string{"nold": "old", "nnew": "new", "nnewer": "newer", "nboth": "other", "nreplaced": "changed"} {
						if b, _ := state.Resolve(name); b.ID != pinOf(want).ID {
							t.Errorf("%s means %s, want what %s is", name, b.ID, want)
						}
					}
					if _, there := state.Resolve("ngone"); there {
						t.Error("what was unpinned since is there again")
					}
					if _, pinned := state.Pin(pinOf("both").ID); !pinned {
						t.Error("what a name meant to ann alone is not pinned any more")
					}
				})
			})
		})
	}
}
