package coord

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/members/backup"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// export returns a group's pins as a reader sees them.
func (w *world) export(i int, id GroupID) string {
	w.t.Helper()
	var b bytes.Buffer
	for p, err := range w.peers[i].Client(id).Pins(w.t.Context(), ReadOptions{}) {
		if err != nil {
			w.t.Fatal(err)
		}
		p.Wanted, p.Copies, p.Absent, p.Unproven, p.Holders, p.Lack, p.Storing = 0, nil, nil, nil, nil, "", 0 // not part of a backup
		if err := json.NewEncoder(&b).Encode(p); err != nil {
			w.t.Fatal(err)
		}
	}
	return b.String()
}

func (w *world) backup(i int, id GroupID) ([]byte, Backup) {
	w.t.Helper()
	var b bytes.Buffer
	info, err := w.peers[i].Backup(w.t.Context(), id, &b)
	if err != nil {
		w.t.Fatal(err)
	}
	return b.Bytes(), info
}

func TestRestoredGroupHasThePinsOfTheBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5)
		id := w.createGroup(3)[0].ID()
		w.pin(1, id, "a", "b", "c")
		if err := w.peers[0].Client(id).Grant(t.Context(), w.peers[4].n.ID(), RoleWriter); err != nil {
			t.Fatal(err)
		}
		before := w.export(2, id)
		file, info := w.backup(1, id)
		if info.Pins != 3 || info.Names != 3 || info.Members != 3 || info.Stale || info.By != w.peers[1].n.ID() || info.Admin {
			t.Errorf("backup = %+v", info)
		}
		verified, err := VerifyBackup(bytes.NewReader(file))
		if err != nil || verified != info {
			t.Errorf("VerifyBackup = %+v, %v, want %+v", verified, err, info)
		}
		w.pin(0, id, "after") // not in the backup

		if _, err := w.peers[0].Restore(t.Context(), bytes.NewReader(file), "", nil); !errors.Is(err, ErrExists) {
			t.Errorf("restore where the group works: %v, want ErrExists", err)
		}
		for _, i := range []int{0, 1, 2} {
			w.peers[i].crash(t)
		}
		if _, err := w.peers[3].Restore(t.Context(), bytes.NewReader(file), "", nil); !errors.Is(err, ErrDenied) {
			t.Errorf("restore by no admin without the key: %v, want ErrDenied", err)
		}
		if _, err := w.peers[3].Restore(t.Context(), bytes.NewReader(file), "", otherKey(t)); !errors.Is(err, ErrDenied) {
			t.Errorf("restore with another key: %v, want ErrDenied", err)
		}
		g, err := w.peers[3].Restore(t.Context(), bytes.NewReader(file), "", w.recovery)
		if err != nil {
			t.Fatal(err)
		}
		if after := w.export(3, id); after != before {
			t.Errorf("restored:\n%swant\n%s", after, before)
		}
		if g.Name() != "office" || g.groupFile().Epoch != 2 {
			t.Errorf("restored as %q, epoch %d", g.Name(), g.groupFile().Epoch)
		}
		w.pin(3, id, "d")
		w.peers[3].crash(t)
		w.peers[3].start(t)
		w.pin(3, id, "e")
		if r := w.rolesOf(w.groupOf(3), w.peers[4].selfPeer()); !r.Has(RoleWriter) {
			t.Errorf("roles of a writer that is no member: %s", r)
		}
		for _, i := range []int{0, 1, 2} {
			w.peers[i].start(t)
			w.eventually("it knows that it is out", func() bool { return errors.Is(w.groupOf(i).groupFile().WhyInactive(), ErrRemoved) })
		}
		// A second backup has the new epoch, and can also be restored.
		file, _ = w.backup(3, id)
		if _, err := w.peers[4].Restore(t.Context(), bytes.NewReader(file), "other", w.recovery); err != nil {
			t.Fatal(err)
		}
		w.eventually("the third epoch has put the second out", func() bool { return errors.Is(w.groupOf(3).groupFile().WhyInactive(), ErrRemoved) })
	})
}

func TestAdminRestoresOnAWipedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		id := w.createGroup(1)[0].ID()
		w.pin(0, id, "a", "b")
		before := w.export(0, id)
		file, _ := w.backup(0, id)
		w.peers[0].crash(t)
		w.peers[0].dir = t.TempDir()
		w.peers[0].start(t)
		if _, err := w.peers[0].Restore(t.Context(), bytes.NewReader(file), "", nil); err != nil {
			t.Fatal(err)
		}
		if after := w.export(0, id); after != before {
			t.Errorf("restored:\n%swant\n%s", after, before)
		}
	})
}

func TestBackupWithoutQuorumHasLocalState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(3)[0].ID()
		w.pin(0, id, "a")
		w.peers[1].crash(t)
		w.peers[2].crash(t)
		w.awaitNoLeader(0, id)
		if _, info := w.backup(0, id); !info.Stale || info.Pins != 1 {
			t.Errorf("backup = %+v, want a stale one of 1 pin", info)
		}
	})
}

func TestModifiedBackupIsRefused(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		id := w.createGroup(1)[0].ID()
		for i := range 20 {
			w.pin(0, id, string(rune('a'+i)))
		}
		file, _ := w.backup(0, id)
		refused := func(what string, data []byte) {
			t.Helper()
			if _, err := VerifyBackup(bytes.NewReader(data)); !errors.Is(err, ErrBackup) {
				t.Errorf("%s: %v, want ErrBackup", what, err)
			}
		}
		random := rand.New(rand.NewPCG(1, 2))
		first := bytes.IndexByte(file, '\n')
		for i := range first + 1 + 1000 { // the complete first line, and 1,000 bytes after it
			at := i
			if i > first {
				at = first + 1 + random.IntN(len(file)-first-1)
			}
			changed := bytes.Clone(file)
			changed[at] ^= 1 << random.IntN(8)
			refused("a flipped bit", changed)
		}
		for range 100 {
			refused("a file that was cut", file[:random.IntN(len(file))])
		}
		refused("a file that goes on", append(bytes.Clone(file), 0))
		refused("nothing", nil)
		// Sign the same state with the key of a peer that is not a member.
		e, h, _, err := backup.Read(bytes.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		for name, change := range map[string]func(*backup.Header){
			"another group":     func(h *backup.Header) { h.Group[0] ^= 1 },
			"another epoch":     func(h *backup.Header) { h.Epoch++ },
			"another index":     func(h *backup.Header) { h.Index++ },
			"a shorter state":   func(h *backup.Header) { h.Size-- },
			"a longer state":    func(h *backup.Header) { h.Size++ },
			"another sum":       func(h *backup.Header) { h.SHA256[0] ^= 1 },
			"another state":     func(h *backup.Header) { h.State[0] ^= 1 },
			"too long a state":  func(h *backup.Header) { h.Size = 1 << 60 },
			"no founder":        func(h *backup.Header) { h.Record = e },
			"records to itself": func(h *backup.Header) { h.Epoch, h.Epochs = 2, []record.KnownEpoch{{Record: h.Record}} },
		} {
			changed := h
			change(&changed)
			data, err := json.Marshal(changed)
			if err != nil {
				t.Fatal(err)
			}
			e, err := node.Seal(w.peers[0].n.Key(), node.KindBackup, data)
			if err != nil {
				t.Fatal(err)
			}
			refused(name, append(append(e.Encode(), '\n'), file[first+1:]...))
		}
	})
}

func TestBackupWithWrongFoundingRecordIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		g := w.createGroup(1)[0]
		file, _ := w.backup(0, g.ID())
		_, h, state, err := backup.Read(bytes.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		info, _ := state.Group()
		evil := w.peers[1]
		forge := func(term uint64, change func(*pinset.Found)) []byte {
			c := &pinset.Found{Header: pinset.Header{Client: pinset.Client{1}, Seq: 1, By: info.Founder, At: 1}, Group: info.ID, Name: info.Name, Recovery: info.Recovery}
			change(c)
			frame, err := pinset.EncodeCommand(c)
			if err != nil {
				t.Fatal(err)
			}
			s := pinset.New()
			if _, err := s.Apply(1, frame); err != nil {
				t.Fatal(err)
			}
			var body bytes.Buffer
			if err := s.Encode(&body); err != nil {
				t.Fatal(err)
			}
			f := h
			f.Term = term
			f.Index = 1
			f.State = s.Hash()
			f.Size = int64(body.Len())
			f.SHA256 = sha256.Sum256(body.Bytes())
			data, err := json.Marshal(f)
			if err != nil {
				t.Fatal(err)
			}
			e, err := node.Seal(evil.n.Key(), node.KindBackup, data)
			if err != nil {
				t.Fatal(err)
			}
			return append(append(e.Encode(), '\n'), body.Bytes()...)
		}
		if _, err := VerifyBackup(bytes.NewReader(forge(1, func(*pinset.Found) {}))); err != nil {
			t.Errorf("a state as it was founded: %v", err)
		}
		for name, file := range map[string][]byte{
			"recovery key": forge(1, func(c *pinset.Found) { c.Recovery[0] ^= 1 }),
			"founder":      forge(1, func(c *pinset.Found) { c.By = Peer(evil.n.ID().String()) }),
			"name":         forge(1, func(c *pinset.Found) { c.Name = "other" }),
			"term":         forge(1<<63, func(*pinset.Found) {}),
		} {
			if _, err := VerifyBackup(bytes.NewReader(file)); !errors.Is(err, ErrBackup) {
				t.Errorf("backup with another %s: %v, want ErrBackup", name, err)
			}
		}
	})
}

// A member of the earlier group joins the restored one. It then has a leader, which is that of the restored
// group.
func TestRestoredGroupContinuesWithFormerMember(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(1)[0].ID()
		w.join(1, AsStorage)
		file, _ := w.backup(0, id)
		w.peers[0].crash(t)
		w.peers[1].crash(t)
		if _, err := w.peers[2].RestoreEnded(t.Context(), bytes.NewReader(file), "", w.recovery); err != nil {
			t.Fatal(err)
		}
		w.peers[1].start(t)
		w.eventually("the former member learns that it is out", func() bool { return errors.Is(w.groupOf(1).groupFile().WhyInactive(), ErrRemoved) })
		token, err := w.peers[2].Client(id).Invite(t.Context(), AsStorage, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.peers[1].Join(t.Context(), token, "", MemberOptions{Capacity: 1 << 30}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * greetEvery)
		if err := w.groupOf(2).groupFile().WhyInactive(); err != nil {
			t.Errorf("the restored group has stopped: %v", err)
		}
		w.pin(2, id, "later")
	})
}
