package coord

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestFlippedBitsAreDetected flips one bit in a member's files (group.json and its copy, log, state,
// watermark, snapshot), and reads them like a member that starts. Either the result is the same, or the
// damage is detected, and the member rejoins as a learner. With TESTS=soak it flips 1,000 bits.
func TestFlippedBitsAreDetected(t *testing.T) {
	flips := testset.Count(20, 50, 1000)
	var files map[string][]byte
	var id GroupID
	synctest.Test(t, func(t *testing.T) {
		dir, g := copyMember(t)
		files = readTree(t, dir)
		id = g
	})
	dir := filepath.Join(t.TempDir(), "m")
	writeTree(t, dir, files, "", nil)
	want, err := readMember(dir, id)
	if err != nil || want.pins != 40 {
		t.Fatalf("undamaged: %+v, %v, want 40 pins", want, err)
	}
	var names []string
	kinds := map[string]bool{}
	for name := range files {
		names = append(names, name)
		kinds[filepath.Ext(name)+filepath.Dir(name)] = true
	}
	if len(kinds) < 6 {
		t.Fatalf("the member keeps %q, want a file of each kind", names)
	}
	seed := testset.Seed()
	t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	outcomes := map[string]int{}
	for i := range flips {
		name := names[i%len(names)]
		b := bytes.Clone(files[name])
		at := rng.IntN(len(b))
		bit := rng.IntN(8)
		b[at] ^= 1 << bit
		copyDir := filepath.Join(t.TempDir(), "m")
		writeTree(t, copyDir, files, name, b)
		got, err := readMember(copyDir, id)
		var d *raftlog.DamagedError
		switch {
		case errors.As(err, &d):
			outcomes["begins anew as learner"]++
		case err != nil:
			t.Errorf("bit %d of byte %d of %s: %v, want a DamagedError", bit, at, name, err)
		case !reflect.DeepEqual(got, want):
			t.Errorf("bit %d of byte %d of %s is silently wrong: %+v, want %+v", bit, at, name, got, want)
		default:
			outcomes["as before"]++
		}
		os.RemoveAll(copyDir)
	}
	t.Logf("%d flips in %d files: %v", flips, len(names), outcomes)
	if flips >= 1000 && len(outcomes) < 2 {
		t.Errorf("outcomes %v, want both kinds", outcomes)
	}
}

// startState is what a member knows after it has started.
type startState struct {
	file   record.File
	hash   pinset.Digest
	index  uint64
	pins   int
	term   uint64
	marked uint64
}

// readMember reads everything that a member reads when it starts.
func readMember(dir string, id GroupID) (k startState, err error) {
	k.file, _, err = record.Read(dir, id)
	if err != nil {
		return k, err
	}
	log, snapshots, err := raftlog.Open(dir, raftlog.Config{})
	if err != nil {
		return k, err
	}
	defer log.Close()
	f := raftnode.NewFSM(pinset.Digest(id))
	metas, err := snapshots.List()
	if err != nil {
		return k, err
	}
	if len(metas) > 0 {
		_, r, err := snapshots.Open(metas[0].ID)
		if err != nil {
			return k, err
		}
		if err := f.Restore(r); err != nil {
			return k, err
		}
	}
	if err := f.CatchUp(log, log.Committed()); err != nil {
		return k, err
	}
	k.term, err = log.GetUint64([]byte("CurrentTerm"))
	k.marked = log.Committed()
	f.View(func(s *pinset.State) {
		k.hash = s.Hash()
		k.index = s.Index()
		k.pins = s.Counts().Pins
	})
	return k, err
}

// copyMember returns the directory of one of three members. It has pins in its snapshot and in its log.
func copyMember(t *testing.T) (dir string, id GroupID) {
	w := newWorld(t, 3)
	groups := w.createGroup(3)
	id = groups[0].ID()
	cl := w.peers[0].Client(id)
	for i := range 40 {
		if _, err := cl.Pin(t.Context(), pinOf(fmt.Sprint(i))); err != nil {
			t.Fatal(err)
		}
		if i != 25 {
			continue
		}
		n, err := groups[1].activeNode()
		if err == nil {
			err = n.Raft.Snapshot().Error()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	w.eventually("all have all", func() bool { return w.hashesAgree(groups) })
	time.Sleep(5 * time.Second) // the watermark is on disk
	w.peers[1].crash(t)
	return groups[1].dir, id
}

// readTree returns a member's files, without the free space at the end of segments.
func readTree(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() || e.Name() == "spare" {
			return err
		}
		b, err := os.ReadFile(path)
		if strings.HasSuffix(path, ".wal") {
			b = append(bytes.TrimRight(b, "\x00"), make([]byte, 64)...)
		}
		name, _ := filepath.Rel(dir, path)
		files[name] = b
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// writeTree writes files. b replaces the content of one of them.
func writeTree(t *testing.T, dir string, files map[string][]byte, name string, b []byte) {
	t.Helper()
	for n, was := range files {
		if n == name {
			was = b
		}
		path := filepath.Join(dir, n)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, was, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestGroupFileIsRestoredFromItsCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0]
		w.peers[0].crash(t) // it no longer writes
		want := g.groupFile()
		for _, name := range []string{record.FileName, record.CopyName} {
			path := filepath.Join(g.dir, name)
			for what, spoil := range map[string]func() error{
				"cut":  func() error { return os.Truncate(path, 40) },
				"gone": func() error { return os.Remove(path) },
				"old": func() error {
					other := t.TempDir()
					f := want
					f.Epoch = 7
					if err := f.Write(other); err != nil {
						return err
					}
					return os.Rename(filepath.Join(other, record.FileName), path)
				},
			} {
				if what == "old" && name == record.FileName {
					continue // group.json is written first, so it is never older than its copy
				}
				if err := spoil(); err != nil {
					t.Fatal(err)
				}
				f, mended, err := record.Read(g.dir, g.id)
				if err != nil || mended == nil || !reflect.DeepEqual(f, want) {
					t.Errorf("%s %s: %+v, mended %v, %v, want it mended from the other", name, what, f, mended, err)
				}
				f, mended, err = record.Read(g.dir, g.id)
				if err != nil || mended != nil || !reflect.DeepEqual(f, want) {
					t.Errorf("%s %s, read again: %+v, mended %v, %v, want nothing to mend", name, what, f, mended, err)
				}
			}
			if kept, _ := filepath.Glob(path + osfile.DamagedMark + "*"); len(kept) != 1 {
				t.Errorf("%s is kept as %q, want only the file that was cut", name, kept)
			}
		}
	})
}

// If a peer can't read one of its groups, the others still work.
func TestPeerStartsWithUnreadableGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		bad := w.createGroup(3)[1]
		good, _, err := w.peers[1].Create(t.Context(), "home", MemberOptions{})
		if err != nil {
			t.Fatal(err)
		}
		w.peers[1].crash(t)
		for _, name := range []string{record.FileName, record.CopyName} {
			path := filepath.Join(bad.dir, name)
			b, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			b[len(b)/2] ^= 1
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		w.peers[1].start(t)
		if _, err := w.peers[1].Client(good.ID()).Pin(t.Context(), pinOf("a")); err != nil {
			t.Errorf("pin in the good group: %v", err)
		}
		g, err := w.peers[1].Find(bad.ID().String())
		if err != nil || !errors.Is(g.Err(), ErrUnreadable) {
			t.Fatalf("Find = %v, %v, want a group that is ErrUnreadable", g, err)
		}
		if _, err := w.peers[1].Client(bad.ID()).Pin(t.Context(), pinOf("a")); !errors.Is(err, ErrUnreadable) {
			t.Errorf("pin in the bad group = %v, want ErrUnreadable", err)
		}

		// The solution that the error message suggests.
		if err := w.peers[0].Client(bad.ID()).Remove(t.Context(), w.peers[1].n.ID()); err != nil {
			t.Fatal(err)
		}
		g = w.join(1, AsVoter)
		w.eventually("it has caught up", func() bool { return w.hashesAgree([]*Group{w.peers[0].Groups()[0], g}) })
	})
}

// The only voter's log is damaged, but another member has a copy, which is newer than the backup.
func TestDamagedVoterNamesMemberWithTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(1)[0].ID()
		w.join(1, AsVoter)
		w.pin(0, id, "first")
		old, _ := w.backup(0, id)
		w.pin(0, id, "since")
		now, _ := w.backup(0, id)
		time.Sleep(5 * time.Second) // the watermark is on disk
		w.peers[0].crash(t)
		damage(t, w.peers[0].dir, "nfirst")
		w.peers[0].start(t)
		other := w.peers[1].selfPeer()
		w.eventually("it has stopped", func() bool { return errors.Is(w.groupOf(0).Err(), ErrDamaged) })
		if err := w.groupOf(0).Err(); !errors.Is(err, ErrCopied) || !strings.Contains(err.Error(), string(other)) {
			t.Errorf("the member stopped with %v, want ErrCopied and the name of the other", err)
		}
		time.Sleep(time.Minute) // the other member knows that there is no leader
		for _, i := range []int{0, 2} {
			if m, err := w.peers[i].AskMembers(t.Context(), bytes.NewReader(old)); err != nil || !slices.Equal(m.Newer, []Peer{other}) || len(m.Living) > 0 {
				t.Errorf("AskMembers of peer %d with an old backup = %+v, %v, want that %s has newer changes", i, m, err, other)
			}
			if m, err := w.peers[i].AskMembers(t.Context(), bytes.NewReader(now)); err != nil || len(m.Newer)+len(m.Living) > 0 {
				t.Errorf("AskMembers of peer %d with a backup of the last change = %+v, %v, want nobody", i, m, err)
			}
		}
		survey, err := w.peers[1].Survey(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.peers[1].Recover(t.Context(), id, RecoverOptions{Key: w.recovery, Seen: survey.Members[0]}); err != nil {
			t.Fatal(err)
		}
		if pins := w.export(1, id); !strings.Contains(pins, "nsince") {
			t.Errorf("after the recovery there are only the pins %s", pins)
		}
		w.eventually("the damaged member learns that it is out", func() bool { return errors.Is(w.groupOf(0).groupFile().WhyInactive(), ErrRemoved) })
	})
}
