package integration

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestSharesIsOfWhatIsStillThere(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{})
	path := p.Write(t, "film", sharetest.Bytes(1000, "film"))
	s := p.Add(t, path, share.AddOptions{})
	check := func(when string, id content.ID, want bool) {
		t.Helper()
		if got, err := p.Lib.Shares(id); err != nil || got != want {
			t.Errorf("%s: Shares = %v, %v, want %v", when, got, err, want)
		}
	}
	check("a shared file", s.ID, true)
	check("anything else", content.ID{1}, false)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	check("a file that is gone", s.ID, false)
}

func TestFindMissingFindsAnEmptiedStore(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{})
	holder, _ := librarytest.Start(t, node.Config{})
	gone := sharer.Add(t, sharer.Write(t, "gone", sharetest.Bytes(1000, "gone")), share.AddOptions{})
	there := sharer.Add(t, sharer.Write(t, "there", sharetest.Bytes(1000, "there")), share.AddOptions{})
	mustHold(t, holder, gone.ID, optionsFor(sharer, gone))
	mustHold(t, holder, there.ID, optionsFor(sharer, there))
	if err := os.Remove(storedAt(holder, gone.ID)); err != nil {
		t.Fatal(err)
	}
	if err := holder.Lib.FindMissing(t.Context()); err != nil {
		t.Fatal(err)
	}
	if ids, err := holder.Lib.Damaged(t.Context()); err != nil || len(ids) != 1 || ids[0] != gone.ID {
		t.Errorf("Damaged = %v, %v, want what is gone", ids, err)
	}
}

// getDamaged downloads content whose only replica is damaged. It cancels the download when the holder has found
// the damage, and returns its result.
func getDamaged(t *testing.T, p *librarytest.Peer, id content.ID, holder *librarytest.Peer) (share.Got, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ended := p.StartGet(ctx, share.What{ID: id, Peers: []peer.AddrInfo{holder.AddrInfo()}}, share.GetOptions{})
	for ctx.Err() == nil {
		if damaged, err := holder.Lib.Damaged(ctx); err != nil || slices.Contains(damaged, id) {
			break
		}
		time.Sleep(10 * time.Millisecond) // there is no event to wait for
	}
	cancel()
	r := <-ended
	return r.Got, r.Err
}

// A replica can lose its end in a power failure. Then the other peers get no data, and this peer keeps running.
func TestTruncatedReplicaIsDamaged(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{})
	holder, _ := librarytest.Start(t, node.Config{})
	s := sharer.Add(t, sharer.Write(t, "film", sharetest.Bytes(3*content.GroupSize, "film")), share.AddOptions{})
	mustHold(t, holder, s.ID, optionsFor(sharer, s))
	_, err := sharer.Lib.Remove(t.Context(), s.Path)
	if err := errors.Join(err, os.Truncate(storedAt(holder, s.ID), content.GroupSize)); err != nil {
		t.Fatal(err)
	}
	other, _ := librarytest.Start(t, node.Config{})
	if _, err := getDamaged(t, other, s.ID, holder); err == nil {
		t.Error("a download from a truncated replica succeeds")
	}
	if ids, err := holder.Lib.Damaged(t.Context()); err != nil || len(ids) != 1 || ids[0] != s.ID {
		t.Errorf("Damaged = %v, %v", ids, err)
	}
}
