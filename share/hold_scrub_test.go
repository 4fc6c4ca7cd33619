package share

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// rot flips one byte of a content in a peer's store.
func (p *testPeer) rot(t *testing.T, id content.ID, at int64) {
	t.Helper()
	f, err := os.OpenFile(storedAt(p.lib, id), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0x10
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
}

// getDamaged downloads content whose only replica is damaged. It cancels the download when the holder has found
// the damage, and returns its result.
func (p *testPeer) getDamaged(t *testing.T, id content.ID, holder *testPeer) (Got, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ended := p.start(ctx, What{ID: id, Peers: []peer.AddrInfo{holder.AddrInfo()}}, GetOptions{})
	for ctx.Err() == nil {
		if damaged, err := holder.lib.Damaged(ctx); err != nil || slices.Contains(damaged, id) {
			break
		}
		time.Sleep(10 * time.Millisecond) // there is no event to wait for
	}
	cancel()
	r := <-ended
	return r.got, r.err
}

func TestDamageIsNeverServedAndScrubMendsIt(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	for _, size := range []int{100, content.GroupSize - 1, 3*content.GroupSize + 5, 12<<20 + 1} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			data := sharetest.Bytes(size, fmt.Sprint("rot", size))
			s := sharer.add(t, sharer.write(t, fmt.Sprint("rot", size), data), AddOptions{})
			first := holder.hold(t, s.ID, sharer.from(s))
			holder.rot(t, s.ID, int64(size/2))

			if _, err := sharer.lib.Remove(t.Context(), s.Path); err != nil {
				t.Fatal(err)
			}

			// No peer gets a wrong byte. The damaged group is reported as missing, without a reason.
			getter, _ := startPeer(t, node.Config{})
			got, err := getter.getDamaged(t, s.ID, holder)
			if err == nil || errors.Is(err, report.ErrCorrupt) || len(got.Corrupt) > 0 {
				t.Errorf("get of a damaged content = %+v, %v, want an error that blames nobody", got, err)
			}
			peertest.MustHoldOnlyTrueBytes(t, getter.dir, data)
			if h, ok, err := holder.lib.Held(s.ID); err != nil || !ok || !h.Damaged {
				t.Errorf("Held after it was asked for = %+v, %v, %v, want it damaged", h, ok, err)
			}
			if all := holder.holding(t); !all[s.ID].Damaged {
				t.Errorf("Holding does not tell of the damage: %+v", all[s.ID])
			}
			sharer.add(t, s.Path, AddOptions{})
			// With another source, the receiver gets everything, most of it from the damaged replica.
			got, err = getter.get(t, s.ID.String(), GetOptions{Peers: []peer.AddrInfo{holder.AddrInfo(), sharer.AddrInfo()}, NoServe: true})
			if err != nil {
				t.Errorf("get beside another source: %v", err)
			}

			found, err := holder.lib.Scrub(t.Context(), s.ID, ScrubOptions{Sources: []peer.AddrInfo{sharer.AddrInfo()}})
			if err != nil || found.Damaged != 1 || found.Repaired != 1 || found.Fetched > content.GroupSize || found.Fetched == 0 || found.Read != s.Size {
				t.Errorf("Scrub = %+v, %v, want one group found and fetched", found, err)
			}
			h, ok, err := holder.lib.Held(s.ID)
			if err != nil || !ok || h.Damaged || !h.Verified.After(first.Verified) {
				t.Errorf("Held after Scrub = %+v, %v, %v", h, ok, err)
			}
			sharetest.MustHold(t, storedAt(holder.lib, s.ID), data)
			holder.mustBeInOrder(t)
		})
	}
}

func TestScrubMendsAllKindsOfDamage(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	data := sharetest.Bytes(8<<20+1, "kinds")
	s := sharer.add(t, sharer.write(t, "kinds", data), AddOptions{})
	holder.hold(t, s.ID, sharer.from(s))
	path := storedAt(holder.lib, s.ID)
	sources := ScrubOptions{Sources: []peer.AddrInfo{sharer.AddrInfo()}}
	for _, test := range []struct {
		name   string
		damage func() error
		groups int64
	}{
		{"none", func() error { return nil }, 0},
		{"cut", func() error { return os.Truncate(path, 8<<20-1) }, 2},
		{"longer", func() error {
			f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
			if err != nil {
				return err
			}
			_, err = f.Write([]byte("more"))
			return errors.Join(err, f.Close())
		}, 0},
		{"empty", func() error { return os.Truncate(path, 0) }, 33},
		{"gone", func() error { return os.Remove(path) }, 33},
		{"gone with the whole store", func() error { return os.RemoveAll(filepath.Join(holder.lib.dir, "store")) }, 33},
		{"a directory", func() error { return errors.Join(os.Remove(path), os.Mkdir(path, 0o700)) }, 33},
		{"outboard", func() error {
			o, err := holder.lib.catalog.Outboard(s.ID, s.Size)
			if err != nil {
				return err
			}
			o.Set(3, content.CV{})
			return holder.lib.catalog.Replicas.ReplaceOutboard(s.ID, o)
		}, 1},
	} {
		if err := test.damage(); err != nil {
			t.Fatal(err)
		}
		found, err := holder.lib.Scrub(t.Context(), s.ID, sources)
		if err != nil || found.Damaged != test.groups || found.Repaired != test.groups {
			t.Errorf("%s: Scrub = %+v, %v, want %d groups", test.name, found, err, test.groups)
		}
		sharetest.MustHold(t, path, data)
		holder.mustBeInOrder(t)
	}

	// No source has the damaged part, so it stays damaged. The rest stays right.
	s = sharer.add(t, sharer.write(t, "short", data[:1<<20]), AddOptions{})
	holder.hold(t, s.ID, sharer.from(s))
	holder.rot(t, s.ID, 1)
	if _, err := sharer.lib.Remove(t.Context(), s.Path); err != nil {
		t.Fatal(err)
	}
	if found, err := holder.lib.Scrub(t.Context(), s.ID, sources); err == nil || found.Damaged != 1 || found.Repaired != 0 {
		t.Errorf("Scrub without a source = %+v, %v", found, err)
	}
	if h, _, _ := holder.lib.Held(s.ID); !h.Damaged {
		t.Error("what could not be repaired is not damaged any more")
	}
	if _, err := holder.lib.Scrub(t.Context(), contentID([]byte("other")), sources); !errors.Is(err, ErrNotHeld) {
		t.Errorf("Scrub of what is not held = %v, want ErrNotHeld", err)
	}
}

func TestScrubOfADirectory(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	var ids []content.ID
	for i := range 40 {
		data := sharetest.Bytes(1+i*i*500, fmt.Sprint("scrub", i))
		sharer.write(t, fmt.Sprintf("tree/%d", i), data)
		ids = append(ids, contentID(data))
	}
	s := sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	h := holder.hold(t, s.ID, sharer.from(s))
	for _, id := range []content.ID{ids[0], ids[30], s.ID} {
		holder.rot(t, id, 0)
	}
	if err := os.Remove(storedAt(holder.lib, ids[7])); err != nil {
		t.Fatal(err)
	}
	// A request for the content also finds the damage, in whichever part it is.
	if _, err := holder.get(t, ids[0].String(), GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, NoServe: true}); err != nil {
		t.Fatal(err)
	}
	if h := holder.holding(t)[s.ID]; !h.Damaged {
		t.Error("damage in a file is not the directory's")
	}
	if ids, err := holder.lib.Damaged(t.Context()); err != nil || len(ids) != 1 || ids[0] != s.ID {
		t.Errorf("Damaged = %v, %v, want the directory", ids, err)
	}
	found, err := holder.lib.Scrub(t.Context(), s.ID, ScrubOptions{Sources: []peer.AddrInfo{sharer.AddrInfo()}})
	if err != nil || found.Damaged != 4 || found.Repaired != 4 || found.Fetched > 4*content.GroupSize {
		t.Errorf("Scrub = %+v, %v, want four repaired", found, err)
	}
	if again, err := holder.lib.Scrub(t.Context(), s.ID, ScrubOptions{}); err != nil || again.Damaged != 0 || again.Read != h.Bytes || again.Fetched != 0 {
		t.Errorf("Scrub again = %+v, %v, want %d bytes read and none wrong", again, err, h.Bytes)
	}
	if ids, err := holder.lib.Damaged(t.Context()); err != nil || len(ids) != 0 {
		t.Errorf("Damaged after the repair = %v, %v", ids, err)
	}
	holder.mustBeInOrder(t)
}

func TestDamagedOutboardIsNotSent(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	holder, _ := startPeer(t, node.Config{NoDHT: true})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	s := sharer.add(t, sharer.write(t, "outboard", sharetest.Bytes(1<<20, "outboard")), AddOptions{})
	holder.hold(t, s.ID, sharer.from(s))
	o, err := holder.lib.catalog.Outboard(s.ID, s.Size)
	if err != nil {
		t.Fatal(err)
	}
	o.Set(2, content.CV{})
	if err := holder.lib.catalog.Replicas.ReplaceOutboard(s.ID, o); err != nil {
		t.Fatal(err)
	}
	got, err := getter.get(t, s.ID.String(), GetOptions{Peers: []peer.AddrInfo{holder.AddrInfo()}})
	if err == nil || errors.Is(err, report.ErrCorrupt) || len(got.Corrupt) > 0 {
		t.Errorf("get = %+v, %v, want an error that blames nobody", got, err)
	}
	if ids, err := holder.lib.Damaged(t.Context()); err != nil || len(ids) != 1 {
		t.Errorf("Damaged = %v, %v, want the content", ids, err)
	}
	if found, err := holder.lib.Scrub(t.Context(), s.ID, ScrubOptions{Sources: []peer.AddrInfo{sharer.AddrInfo()}}); err != nil || found.Repaired != 1 {
		t.Errorf("Scrub = %+v, %v", found, err)
	}
	if _, err := getter.get(t, s.ID.String(), GetOptions{Peers: []peer.AddrInfo{holder.AddrInfo()}}); err != nil {
		t.Errorf("get after the repair: %v", err)
	}
}

// The listing of another peer may give a wrong size for a content that is stored here. That does not damage
// the replica.
func TestWrongSizeInAListingIsNoDamage(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	s := sharer.add(t, sharer.write(t, "file", sharetest.Bytes(1000, "file")), AddOptions{})
	holder.hold(t, s.ID, sharer.from(s))
	for _, l := range []*Library{sharer.lib, holder.lib} {
		for _, size := range []int64{s.Size - 1, s.Size + 1} {
			file := &fetch.SmallFile{Entry: names.Entry{Path: "file", Kind: names.KindFile, ID: s.ID, Size: size}}
			copier, err := l.files.Copies(false).Small(t.Context(), []*fetch.SmallFile{file})
			if err != nil {
				t.Fatal(err)
			}
			copier(file, new([content.GroupSize]byte)) // the caller verifies the data
		}
	}
	if h, ok, err := holder.lib.Held(s.ID); err != nil || !ok || h.Damaged {
		t.Errorf("Held = %+v, %v, %v, want it undamaged", h, ok, err)
	}
	r := sharedAt(t, sharer.lib, s.Path)
	if err := sharer.lib.files.Examine(t.Context(), &r.Share, r); err != nil || r.State != report.StateShared {
		t.Errorf("the shared file is %s, %v, want %s", r.State, err, report.StateShared)
	}
}
