package share

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// sealFilm encrypts plain as the file film.mp4.
func sealFilm(t *testing.T, plain []byte) (seal.Head, []byte) {
	t.Helper()
	var data bytes.Buffer
	h, err := seal.WriteFile(&data, int64(len(plain)), bytes.NewReader(plain))
	if err != nil {
		t.Fatal(err)
	}
	h.Name = "film.mp4"
	return h, data.Bytes()
}

// startSealed downloads and decrypts the file data with this ID from the given peers.
func (p *testPeer) startSealed(ctx context.Context, h seal.Head, data content.ID, o GetOptions, from ...peer.AddrInfo) <-chan running {
	o.Dir = p.dir
	o.Peers = from
	item := download.Item{Name: h.Name, Kind: h.Kind, Size: h.Size, ID: h.ID, Sealed: &download.SealedItem{Data: data, Head: h}}
	c := make(chan running, 1)
	go func() {
		got, err := p.lib.downloader.GetItem(ctx, item, o)
		c <- running{got, err}
	}()
	return c
}

func mustHaveFilm(t *testing.T, p *testPeer, plain []byte) {
	t.Helper()
	sharetest.MustHold(t, filepath.Join(p.dir, "film.mp4"), plain)
	if left := peertest.Partials(t, p.dir); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	if cached, err := os.ReadDir(filepath.Join(p.Dir(), "cache")); len(cached) > 0 {
		t.Errorf("the encrypted file is in the cache: %v, %v", cached, err)
	}
}

func TestSealedFilesOfAllSizes(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	const segment = seal.SegmentLen
	for _, size := range []int{0, 1, 4096, segment - 1, segment, segment + 1, content.GroupSize, content.GroupSize + 1, 2 * segment, 5*segment + 70, 3 << 20} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			getter.dir = t.TempDir()
			plain := sharetest.Bytes(size, "film")
			h, data := sealFilm(t, plain)
			g := peertest.StartGate(t, data, peertest.OpenGate)
			var last report.Progress
			r := <-getter.startSealed(t.Context(), h, g.Content, GetOptions{Progress: func(p report.Progress) { last = p }}, g.AddrInfo())
			if r.err != nil || r.got.ID != h.ID || r.got.Size != int64(size) {
				t.Fatalf("Get = %+v, %v", r.got, r.err)
			}
			if last.Done != int64(size) || last.Total != int64(size) {
				t.Errorf("the last progress is %d of %d bytes", last.Done, last.Total)
			}
			mustHaveFilm(t, getter, plain)
		})
	}
}

func TestSealedDownloadResumes(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	plain := sharetest.Bytes(8<<20+7, "film")
	h, data := sealFilm(t, plain)
	g := peertest.StartGate(t, data, 4)
	ctx, cancel := context.WithCancel(t.Context())
	get := getter.startSealed(ctx, h, g.Content, GetOptions{}, g.AddrInfo())
	peertest.AwaitGate(t, g, get)
	cancel()
	first := <-get
	if !errors.Is(first.err, context.Canceled) {
		t.Fatalf("Get = %v, want it cancelled", first.err)
	}
	if first.got.BytesFetched == 0 || first.got.BytesFetched >= int64(len(data)) {
		t.Errorf("the first Get fetched %d bytes of %d", first.got.BytesFetched, len(data))
	}
	g.Pass()
	second := <-getter.startSealed(t.Context(), h, g.Content, GetOptions{}, g.AddrInfo())
	if second.err != nil {
		t.Fatal(second.err)
	}
	if sum := first.got.BytesFetched + second.got.BytesFetched; sum != int64(len(data)) {
		t.Errorf("fetched %d + %d bytes, want %d in all", first.got.BytesFetched, second.got.BytesFetched, len(data))
	}
	mustHaveFilm(t, getter, plain)
}

func TestSealedDownloadKeepsValidSegments(t *testing.T) {
	t.Parallel()
	const segments = 12
	plain := sharetest.Bytes(segments*seal.SegmentLen, "film")
	clear(plain[2*seal.SegmentLen : 5*seal.SegmentLen])
	h, data := sealFilm(t, plain)
	getter, _ := startPeer(t, node.Config{})
	g := peertest.StartGate(t, data, peertest.OpenGate)
	damaged := bytes.Clone(plain)
	damaged[3*seal.SegmentLen+9] ^= 1
	damaged[7*seal.SegmentLen-1] ^= 1
	for name, test := range map[string]struct {
		part []byte
		want int64 // chunk groups
	}{
		"whole":                {plain, 0},
		"longer":               {append(bytes.Clone(plain), "and more"...), 0},
		"two damaged segments": {damaged, 2},
		"half":                 {plain[:segments/2*seal.SegmentLen], segments / 2},
		"of another file":      {sharetest.Bytes(len(plain), "another"), segments},
	} {
		t.Run(name, func(t *testing.T) {
			getter.dir = t.TempDir()
			getter.write(t, ".film.mp4.p2p-part", test.part)
			r := <-getter.startSealed(t.Context(), h, g.Content, GetOptions{}, g.AddrInfo())
			if fetched := (r.got.BytesFetched + content.GroupSize - 1) / content.GroupSize; r.err != nil || fetched != test.want {
				t.Errorf("Get fetched %d chunk groups, %v, want %d", fetched, r.err, test.want)
			}
			mustHaveFilm(t, getter, plain)
		})
	}
}

// A source that sends a wrong byte is dropped, and another one sends the chunk group.
func TestDamagedSealedByteFromSource(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	plain := sharetest.Bytes(8<<20, "film")
	h, data := sealFilm(t, plain)
	l := peertest.NewLiar(t, data, peertest.FlipIn(5, 1000))
	liar := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: l.Serve, wire.MetaProtocol: peertest.TellsPublic})

	r := <-getter.startSealed(t.Context(), h, l.ID, GetOptions{}, liar.AddrInfo())
	if !errors.Is(r.err, report.ErrCorrupt) || !slices.Contains(r.got.Corrupt, liar.ID()) {
		t.Errorf("Get from a source with wrong data = %v, %v", r.got.Corrupt, r.err)
	}
	if _, err := os.Lstat(filepath.Join(getter.dir, "film.mp4")); !os.IsNotExist(err) {
		t.Errorf("an incomplete file was saved: %v", err)
	}
	honest := peertest.StartGate(t, data, peertest.OpenGate)
	r = <-getter.startSealed(t.Context(), h, l.ID, GetOptions{}, liar.AddrInfo(), honest.AddrInfo())
	if r.err != nil {
		t.Fatal(r.err)
	}
	mustHaveFilm(t, getter, plain)
}

// The encrypted file is what the group has pinned, but its owner has made a mistake or lies.
func TestSealedFileThatIsNotWhatItsOwnerSays(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	h, data := sealFilm(t, sharetest.Bytes(3<<20, "film"))
	g := peertest.StartGate(t, data, peertest.OpenGate)
	otherID := h
	otherKey := h
	otherSize := h
	otherID.ID[0] ^= 1
	otherKey.Key = seal.NewKey()
	otherSize.Size += 1 << 20
	for _, test := range []struct {
		head seal.Head
		want error
	}{{otherID, report.ErrCorrupt}, {otherKey, seal.ErrDamaged}, {otherSize, seal.ErrDamaged}} {
		r := <-getter.startSealed(t.Context(), test.head, g.Content, GetOptions{}, g.AddrInfo())
		if !errors.Is(r.err, test.want) || len(r.got.Corrupt) > 0 {
			t.Errorf("Get = %v, blaming %v; want %v", r.err, r.got.Corrupt, test.want)
		}
		if _, err := os.Lstat(filepath.Join(getter.dir, "film.mp4")); !os.IsNotExist(err) {
			t.Errorf("a wrong file was saved: %v", err)
		}
		if left := peertest.Partials(t, getter.dir); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
}

// Another download of the same file copies from the first one, although that has only plain bytes.
func TestSealedDownloadFollowsAnother(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	plain := sharetest.Bytes(8<<20+7, "film")
	h, data := sealFilm(t, plain)
	g := peertest.StartGate(t, data, 4)
	first := getter.startSealed(t.Context(), h, g.Content, GetOptions{}, g.AddrInfo())
	peertest.AwaitGate(t, g, first)
	other := getter.fresh(t)
	copies := make(chan struct{})
	noteCopy := sync.OnceFunc(func() { close(copies) })
	second := other.startSealed(t.Context(), h, g.Content, GetOptions{Progress: func(p report.Progress) {
		if p.Phase == report.PhaseFetching && p.Done > 0 {
			noteCopy()
		}
	}}, g.AddrInfo())
	select {
	case <-copies:
	case r := <-second:
		t.Fatalf("the second download has ended before the first: %v", r.err)
	}
	g.Pass()
	a, b := <-first, <-second
	if a.err != nil || b.err != nil {
		t.Fatalf("the downloads return %v and %v", a.err, b.err)
	}
	if sum := a.got.BytesFetched + b.got.BytesFetched; sum != int64(len(data)) {
		t.Errorf("fetched %d + %d bytes, want %d in all", a.got.BytesFetched, b.got.BytesFetched, len(data))
	}
	mustHaveFilm(t, getter, plain)
	mustHaveFilm(t, other, plain)
}
