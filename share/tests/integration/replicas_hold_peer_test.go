package integration

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// optionsFor returns the options that download a replica of s from p.
func optionsFor(p *librarytest.Peer, s report.Share) share.HoldOptions {
	return share.HoldOptions{Kind: s.Kind, Size: s.Size, Sources: []peer.AddrInfo{p.AddrInfo()}}
}

func mustHold(t *testing.T, p *librarytest.Peer, id content.ID, o share.HoldOptions) share.Held {
	t.Helper()
	h, err := p.Lib.Hold(t.Context(), id, o)
	if err != nil {
		t.Fatalf("Hold(%s): %v", id, err)
	}
	return h
}

// storeDir returns the directory of the store, and storedAt the path of a content in it. Existing data
// directories depend on these paths.
func storeDir(p *librarytest.Peer) string { return filepath.Join(p.Dir(), "store") }

func storedAt(p *librarytest.Peer, id content.ID) string {
	return filepath.Join(storeDir(p), id.Hex()[:2], id.Hex())
}

func TestVisitorCopiesWhatIsHeldAndServesNothing(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{})
	home := t.TempDir()
	holder, stop := librarytest.Start(t, node.Config{Dir: home})
	data := sharetest.Bytes(1<<20, "visitor")
	s := sharer.Add(t, sharer.Write(t, "visitor", data), share.AddOptions{})
	mustHold(t, holder, s.ID, optionsFor(sharer, s))
	stop()
	visitor, _ := librarytest.Start(t, node.Config{Dir: home, Role: node.RoleVisitor})
	got, err := visitor.Get(t, s.ID.String(), share.GetOptions{})
	if err != nil || got.BytesFetched != 0 {
		t.Fatalf("get of what is held = %+v, %v, want nothing fetched", got, err)
	}
	sharetest.MustHold(t, got.Path, data)
	if _, err := visitor.Lib.Hold(t.Context(), content.Root(nil), share.HoldOptions{}); !errors.Is(err, report.ErrRefused) {
		t.Errorf("Hold of a visitor = %v, want ErrRefused", err)
	}
	if err := sharer.Lib.Challenge(t.Context(), s.ID, names.KindFile, visitor.AddrInfo()); err == nil {
		t.Error("a visitor gives what is held")
	}
}

func TestHoldRate(t *testing.T) {
	testset.Long(t, "measures rates on the real clock")
	sharer, _ := librarytest.Start(t, node.Config{})
	holder, _ := librarytest.Start(t, node.Config{})
	s := sharer.Add(t, sharer.Write(t, "slow", sharetest.Bytes(2<<20, "slow")), share.AddOptions{})
	holder.Lib.SetHoldRate(4 << 20)
	start := time.Now()
	mustHold(t, holder, s.ID, optionsFor(sharer, s))
	if took := time.Since(start); took < 300*time.Millisecond {
		t.Errorf("2 MiB at 4 MiB/s took %s", took)
	}
	// The limit does not apply to Get.
	const slow, size = 256 << 10, 32 << 20
	holder.Lib.SetHoldRate(slow)
	got, err := holder.Get(t, sharer.Lib.Link(sharer.Add(t, sharer.Write(t, "fast", sharetest.Bytes(size, "fast")), share.AddOptions{})).String(), share.GetOptions{})
	if limited := size / slow * time.Second; err != nil || got.Took > limited/4 {
		t.Errorf("get of 32 MiB = %+v, %v", got, err)
	}
}

func TestCancelledHoldDoesNotTrustAnUnrecordedFile(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	id := content.Root([]byte("right"))
	sharetest.WriteFile(t, filepath.Dir(storedAt(p, id)), id.Hex(), "wrong")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := p.Lib.Hold(ctx, id, share.HoldOptions{Kind: names.KindFile, Size: 5, Progress: func(now report.Progress) {
		if now.Phase == report.PhaseVerifying {
			cancel()
		}
	}})
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("Hold: %v, want context.Canceled", err)
	}
	if h, held, err := p.Lib.Held(id); held || err != nil {
		t.Errorf("Held = %+v, %v, want no replica", h, err)
	}
}
