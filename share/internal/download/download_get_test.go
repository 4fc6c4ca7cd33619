package download_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestTwoGetsOfOneThingMakeOneFile(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	one, _ := librarytest.Start(t, node.Config{NoDHT: true})
	two, _ := librarytest.Start(t, node.Config{NoDHT: true})
	dir := t.TempDir()
	data := sharetest.Bytes(16<<20, "film")
	file := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{})
	tree := sharer.Add(t, sharetest.MakeTree(t, sharer.Folder, "album", 50), share.AddOptions{})
	for _, s := range []report.Share{file, tree} {
		link := sharer.Lib.Link(s).String()
		var wg sync.WaitGroup
		errs := make([]error, 4)
		for i, p := range []*librarytest.Peer{one, one, two, two} {
			wg.Go(func() { _, errs[i] = p.Get(t, link, share.GetOptions{Dir: dir}) })
		}
		wg.Wait()
		if err := errors.Join(errs...); err != nil {
			t.Errorf("four Gets of %s at once: %v", s.Name, err)
		}
	}
	sharetest.MustHold(t, filepath.Join(dir, "film.mkv"), data)
	if entries, _ := os.ReadDir(dir); len(entries) != 2 {
		t.Errorf("the directory holds %v, want the file and the directory", entries)
	}
}

func TestServerSurvivesHostileGetters(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	honest, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(5*content.GroupSize, "film")
	s := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{})
	one := sharer.Add(t, sharer.Write(t, "one.txt", []byte("one group")), share.AddOptions{})
	hostile, _ := librarytest.Start(t, node.Config{NoDHT: true})
	if err := hostile.Connect(t.Context(), sharer.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	open := func() network.Stream {
		st, err := hostile.Open(t.Context(), sharer.ID(), wire.DataProtocol, node.OpenOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return st
	}
	send := func(b []byte) {
		st := open()
		defer st.Reset()
		st.SetDeadline(time.Now().Add(5 * time.Second))
		st.Write(b)
		st.CloseWrite()
		io.Copy(io.Discard, st) // until the server resets the stream
	}
	span := func(id content.ID, first, count int64) []byte {
		return wire.DataRequest{Kind: wire.FrameSpan, ID: id, First: first, Count: count}.Append(nil, 7)
	}
	send(sharetest.Bytes(10_000, "noise"))
	send([]byte("GET / HTTP/1.1\r\n\r\n"))
	send(wire.AppendHeader(nil, wire.FrameSpan, 1, 1<<30))
	send(span(s.ID, 1<<40, 1))
	send(span(s.ID, 4, 2))
	send(append(span(s.ID, 0, 1), span(s.ID, 0, 1)...)) // the same tag twice
	for _, id := range []content.ID{s.ID, one.ID, {}} {
		send(wire.DataRequest{Kind: wire.FrameOutboard, ID: id, Level: 1, First: 0, Count: 1}.Append(nil, 1))
		send(wire.DataRequest{Kind: wire.FrameOutboard, ID: id, Level: 0, First: 0, Count: 1 << 16}.Append(nil, 1))
	}
	// Many requests, whose answers are not read.
	flood := open()
	defer flood.Reset()
	flood.SetWriteDeadline(time.Now().Add(time.Second))
	for tag := range uint32(100_000) {
		if _, err := flood.Write(wire.DataRequest{Kind: wire.FrameSpan, ID: s.ID, First: 0, Count: 5}.Append(nil, tag)); err != nil {
			break // the server has stopped reading
		}
	}
	// More streams than are allowed.
	for range 100 {
		st := open()
		defer st.Reset()
		st.Write([]byte{1})
	}
	if _, err := honest.Get(t, sharer.Lib.Link(s).String(), share.GetOptions{}); err != nil {
		t.Fatalf("an honest Get beside hostile ones: %v", err)
	}
	sharetest.MustHold(t, filepath.Join(honest.Folder, "film.mkv"), data)
}

func TestHomesAreNeitherSharedNorSavedInto(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	// The data directory of another peer, inside a shared directory.
	other, err := node.New(t.Context(), node.Config{Dir: filepath.Join(sharer.Folder, "album", "other"), Offline: true})
	if err != nil {
		t.Fatal(err)
	}
	other.Close()
	sharer.Write(t, "album/a.txt", []byte("a"))
	s := sharer.Add(t, filepath.Join(sharer.Folder, "album"), share.AddOptions{})
	got, err := getter.Get(t, sharer.Lib.Link(s).String(), share.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if tree := sharetest.ReadTree(t, got.Path); len(tree) != 1 || tree["a.txt"] != "a" {
		t.Errorf("shared with somebody's home inside: %v", tree)
	}
	key := filepath.Join(sharer.Folder, "album", "other", "identity.key")
	if _, err := sharer.Lib.Add(t.Context(), key, share.AddOptions{}); !errors.Is(err, report.ErrNotShareable) {
		t.Errorf("Add of somebody's key = %v, want ErrNotShareable", err)
	}
	catalog := filepath.Join(getter.Dir(), "catalog.db")
	_, err = getter.Get(t, sharer.Lib.Link(s).String(), share.GetOptions{Path: "a.txt", Target: catalog, Force: true})
	if !errors.Is(err, report.ErrRefused) {
		t.Errorf("Get over the own catalog = %v, want ErrRefused", err)
	}
}

func TestGetToADeviceLeavesItADevice(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/dev/null"); err != nil {
		t.Skip("there is no /dev/null here")
	}
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	s := sharer.Add(t, sharer.Write(t, "a.txt", sharetest.Bytes(300_000, "a")), share.AddOptions{})
	got, err := getter.Get(t, sharer.Lib.Link(s).String(), share.GetOptions{Target: "/dev/null", Force: true})
	if err != nil || got.BytesFetched != 300_000 {
		t.Errorf("Get to /dev/null = %+v, %v", got, err)
	}
	if info, err := os.Lstat("/dev/null"); err != nil || info.Mode()&os.ModeDevice == 0 {
		t.Fatalf("/dev/null is now %v, %v", info, err)
	}
}
