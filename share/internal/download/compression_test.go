package download_test

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// slowLine is a rate in bytes per second at which a sender has time to compress.
const slowLine = 512 << 10

// mostOf returns the most bytes that a compressed download may take. The bound is generous, because a sender on a busy
// machine leaves some chunk groups uncompressed.
func mostOf(size int) int64 { return int64(size) * 9 / 10 }

func TestLargeAndSmallFilesAreCompressedUnderALimit(t *testing.T) {
	t.Parallel()
	const size = 800_000
	for name, test := range map[string]struct {
		sharer, getter share.Config
		data           func(int, string) []byte
		files          int
		compressed     bool
	}{
		"upload limit":      {share.Config{UpMax: slowLine}, share.Config{}, sharetest.Table, 1, true},
		"small files":       {share.Config{UpMax: slowLine}, share.Config{}, sharetest.Table, 10, true},
		"download limit":    {share.Config{}, share.Config{DownMax: slowLine}, sharetest.Table, 1, true},
		"random data":       {share.Config{UpMax: slowLine}, share.Config{}, sharetest.Bytes, 1, false},
		"off at the sharer": {share.Config{UpMax: slowLine, NoCompression: true}, share.Config{}, sharetest.Table, 1, false},
		"off at the getter": {share.Config{UpMax: slowLine}, share.Config{NoCompression: true}, sharetest.Table, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sharer, _ := librarytest.StartWith(t, node.Config{NoDHT: true}, test.sharer)
			getter, _ := librarytest.StartWith(t, node.Config{NoDHT: true}, test.getter)
			dir := filepath.Join(sharer.Folder, "tables")
			for i := range test.files {
				sharer.Write(t, fmt.Sprintf("tables/%d.csv", i), test.data(size/test.files, fmt.Sprint(i)))
			}
			link := sharer.Lib.Link(sharer.Add(t, dir, share.AddOptions{}))
			got, err := getter.Get(t, link.String(), share.GetOptions{})
			if err != nil || !sharetest.SameTree(t, got.Path, dir) {
				t.Fatalf("Get = %v, or the files differ", err)
			}
			if got.BytesFetched < size {
				t.Errorf("BytesFetched = %d, want the %d bytes of the files", got.BytesFetched, size)
			}
			if sent := got.BytesReceived; (test.compressed && sent > mostOf(size)) || (!test.compressed && sent < size) {
				t.Errorf("%d bytes were sent for %d, want them compressed: %t", sent, size, test.compressed)
			}
		})
	}
}

func TestUploadLimitAlsoSlowsDataThatShrinksToNothing(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.StartWith(t, node.Config{NoDHT: true}, share.Config{UpMax: slowLine})
	getter, _ := librarytest.StartWith(t, node.Config{NoDHT: true}, share.Config{})
	link := sharer.Lib.Link(sharer.Add(t, sharer.Write(t, "zeros", make([]byte, 8*slowLine)), share.AddOptions{}))
	began := time.Now()
	if _, err := getter.Get(t, link.String(), share.GetOptions{}); err != nil || time.Since(began) < time.Second {
		t.Errorf("Get = %v after %v; at four times the limit it takes 2 s", err, time.Since(began))
	}
}

// No limit is set here, so the receiver has to notice the slow line.
func TestSlowLineIsMeasured(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	_, address, err := manet.DialArgs(sharer.AddrInfo().Addrs[0])
	if err != nil {
		t.Fatal(err)
	}
	tunnel, err := manet.FromNetAddr(sharetest.StartSlowProxy(t, address, 0, 2*slowLine).Addr())
	if err != nil {
		t.Fatal(err)
	}
	data := sharetest.Table(7<<20, "measured") // less than is needed for bulk connections
	id := sharer.Add(t, sharer.Write(t, "table.csv", data), share.AddOptions{}).ID
	got, err := getter.Get(t, id.String(), share.GetOptions{Peers: []peer.AddrInfo{{ID: sharer.ID(), Addrs: []ma.Multiaddr{tunnel}}}})
	if err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, got.Path, data)
	if sent := got.BytesReceived; sent > mostOf(len(data)) {
		t.Errorf("%d bytes were sent for %d, want them compressed", sent, len(data))
	}
}

// repeatFrame returns a zstd frame that states one size, and expands to blocks of 128 KiB.
func repeatFrame(stated uint32, blocks int) []byte {
	head := []byte{0x28, 0xb5, 0x2f, 0xfd, 0xa0, byte(stated), byte(stated >> 8), byte(stated >> 16), byte(stated >> 24)}
	return slices.Concat(head, bytes.Repeat([]byte{0x02, 0, 0x10, 'a'}, blocks-1), []byte{0x03, 0, 0x10, 'a'})
}

func TestSourceOfWrongCompressedDataIsReported(t *testing.T) {
	t.Parallel()
	data := bytes.Repeat([]byte("a"), 3*content.GroupSize)
	for name, test := range map[string]struct {
		frame     []byte
		announced bool
	}{
		"shorter than stated":    {repeatFrame(content.GroupSize, 1), true},
		"longer than stated":     {repeatFrame(content.GroupSize, 50_000), true},
		"longer than a group":    {repeatFrame(3<<17, 3), true},
		"shorter than the group": {repeatFrame(1<<17, 1), true},
		"not zstd":               {[]byte("noise"), true},
		"empty":                  {nil, true},
		"not requested":          {repeatFrame(content.GroupSize, 2), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			liar := peertest.NewLiar(t, data, peertest.InSpans(func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
				if q.Compress != test.announced {
					t.Errorf("Compress = %t, but the protocol is announced: %t", q.Compress, test.announced)
				}
				return peertest.Frame(wire.FrameLast|wire.FrameCompressed, tag, peertest.BE64(q.First), test.frame)
			}))
			handlers := peertest.Handlers{wire.DataProtocol: liar.Serve}
			if test.announced {
				handlers[wire.CompressionProtocol] = func(context.Context, network.Stream) error { return report.ErrRefused }
			}
			n := peertest.Start(t, nil, handlers)
			getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
			link := names.Link{ID: liar.ID, Name: "a.txt", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}
			got, err := getter.Get(t, link.String(), share.GetOptions{})
			peertest.WantCorrupt(t, err, n.ID())
			if !slices.Contains(got.Corrupt, n.ID()) {
				t.Errorf("Corrupt = %v, want %s in it", got.Corrupt, n.ID())
			}

			honest, _ := librarytest.Start(t, node.Config{NoDHT: true})
			honest.Add(t, honest.Write(t, "a.txt", data), share.AddOptions{})
			link.Peers = append(link.Peers, honest.AddrInfo())
			second, _ := librarytest.Start(t, node.Config{NoDHT: true})
			got, err = second.Get(t, link.String(), share.GetOptions{})
			if err != nil {
				t.Fatalf("with an honest source: %v", err)
			}
			sharetest.MustHold(t, got.Path, data)
		})
	}
}
