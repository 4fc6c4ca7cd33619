package integration

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/serve"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Peers that send invalid or excessive requests. A server must survive that, serve others meanwhile, and free
// all resources afterwards.

// besieged is a peer that shares one file, and a connected node that sends raw requests to it.
type besieged struct {
	*librarytest.Peer
	stop func()
	id   content.ID
	data []byte
	raw  *node.Node
}

func startBesieged(t *testing.T) *besieged {
	t.Helper()
	b := &besieged{data: sharetest.Bytes(16<<20, "besieged")}
	// All goroutines of the peer inherit the label, which tells them from those of parallel tests.
	pprof.Do(t.Context(), pprof.Labels("besieged", t.Name()), func(context.Context) {
		b.Peer, b.stop = librarytest.Start(t, node.Config{})
	})
	b.id = b.Add(t, b.Write(t, "film.mp4", b.data), share.AddOptions{}).ID
	b.raw = peertest.Start(t, nil, nil)
	if err := b.raw.Connect(t.Context(), b.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	return b
}

// open opens a stream to the sharing peer, with a deadline for everything on it.
func (b *besieged) open(t *testing.T, proto protocol.ID) network.Stream {
	t.Helper()
	s, err := b.raw.Open(t.Context(), b.ID(), proto, node.OpenOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Reset() })
	return s
}

// mustServe checks that an honest peer that has just connected can download the file.
func (b *besieged) mustServe(t *testing.T) {
	t.Helper()
	getter, stop := librarytest.Start(t, node.Config{})
	defer stop()
	w := names.What{ID: b.id, Name: "film.mp4", Kind: names.KindFile, Peers: []peer.AddrInfo{b.AddrInfo()}}
	if _, err := getter.Lib.Get(t.Context(), w, share.GetOptions{Dir: getter.Folder, NoServe: true}); err != nil {
		t.Fatalf("an honest Get: %v", err)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "film.mp4"), b.data)
}

// mustEndClean stops the sharing peer, which waits for its handlers, and checks that no goroutine still
// serves a stream.
func (b *besieged) mustEndClean(t *testing.T) {
	t.Helper()
	if len(b.listGoroutines(t)) == 0 {
		t.Error("the goroutines of a running peer are not recognised")
	}
	b.stop()
	for _, s := range b.listGoroutines(t) {
		if strings.Contains(s, reflect.TypeFor[serve.Server]().PkgPath()+".") {
			t.Errorf("a goroutine is left:\n%s", s)
		}
	}
}

// listGoroutines returns the stacks of the sharing peer's goroutines.
func (b *besieged) listGoroutines(t *testing.T) []string {
	t.Helper()
	var stacks bytes.Buffer
	if err := pprof.Lookup("goroutine").WriteTo(&stacks, 1); err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(stacks.String(), "\n\n"), func(s string) bool {
		return !strings.Contains(s, `"besieged":"`+t.Name()+`"`)
	})
}

func TestServerRefusesWhatCanNotBeAnswered(t *testing.T) {
	t.Parallel()
	b := startBesieged(t)
	small := []byte("one group")
	smallID := b.Add(t, b.Write(t, "small", small), share.AddOptions{}).ID
	s := b.open(t, wire.DataProtocol)
	for tag, test := range []struct {
		q    wire.DataRequest
		want wire.ErrorCode // 0: the request is answered
	}{
		{wire.DataRequest{Kind: wire.FrameSpan, ID: b.id, First: 64, Count: 1}, wire.CodeMalformed},
		{wire.DataRequest{Kind: wire.FrameSpan, ID: b.id, First: 60, Count: 5}, wire.CodeMalformed},
		{wire.DataRequest{Kind: wire.FrameSpan, ID: b.id, First: content.SizeMax / content.GroupSize, Count: 64}, wire.CodeMalformed},
		{wire.DataRequest{Kind: wire.FrameOutboard, ID: b.id, First: 0, Count: 65}, wire.CodeMalformed},
		{wire.DataRequest{Kind: wire.FrameOutboard, ID: b.id, First: 1, Count: wire.OutboardCountMax}, wire.CodeMalformed},
		{wire.DataRequest{Kind: wire.FrameOutboard, ID: b.id, Level: 1, Count: 1}, wire.CodeMalformed},
		{wire.DataRequest{Kind: wire.FrameOutboard, ID: smallID, Level: 1, Count: 1}, wire.CodeMalformed},
		{wire.DataRequest{Kind: wire.FrameOutboard, ID: smallID, Count: 2}, wire.CodeMalformed},
		{wire.DataRequest{Kind: wire.FrameInfo, ID: content.Root([]byte("not held"))}, wire.CodeNotHeld},
		{wire.DataRequest{Kind: wire.FrameSpan, ID: content.Root([]byte("not held")), Count: 1}, wire.CodeNotHeld},
		{wire.DataRequest{Kind: wire.FrameInfo}, wire.CodeNotHeld},
		{wire.DataRequest{Kind: wire.FrameOutboard, ID: smallID, Count: 1}, 0},
		{wire.DataRequest{Kind: wire.FrameSpan, ID: smallID, Count: 1}, 0},
		{wire.DataRequest{Kind: wire.FrameInfo, ID: b.id}, 0},
	} {
		if _, err := s.Write(test.q.Append(nil, uint32(tag))); err != nil {
			t.Fatal(err)
		}
		h, a := peertest.ReadAnswer(t, s)
		if h.Tag != uint32(tag) || a.Code != test.want {
			t.Errorf("answer to %+v is %#x with code %d, want code %d", test.q, h.Kind, a.Code, test.want)
		}
	}
	b.mustServe(t)
	b.mustEndClean(t)
}

func TestServerEndsMalformedStreams(t *testing.T) {
	t.Parallel()
	b := startBesieged(t)
	span := wire.DataRequest{Kind: wire.FrameSpan, ID: b.id, Count: wire.SpanCountMax}
	var flood []byte // requests for 3.75 GiB, followed by invalid data
	for tag := range uint32(240) {
		flood = span.Append(flood, tag)
	}
	for name, bad := range map[string][]byte{
		"text":                       []byte("GET / HTTP/1.1\r\nHost: example.com\r\n\r\n"),
		"noise":                      sharetest.Bytes(1000, "noise"),
		"unknown type":               peertest.Frame(0x7f, 1, make([]byte, 32)),
		"an answer":                  peertest.Frame(wire.FrameLast, 1, make([]byte, 20)),
		"payload too long":           peertest.Frame(wire.FrameInfo, 1, make([]byte, 33)),
		"payload too short":          peertest.Frame(wire.FrameInfo, 1, make([]byte, 31)),
		"payload of 4 GiB":           append(wire.AppendHeader(nil, wire.FrameInfo, 1, min(1<<32-1, math.MaxInt)), make([]byte, 1000)...),
		"no count":                   wire.DataRequest{Kind: wire.FrameSpan, ID: b.id}.Append(nil, 1),
		"count above the limit":      wire.DataRequest{Kind: wire.FrameSpan, ID: b.id, Count: wire.SpanCountMax + 1}.Append(nil, 1),
		"values above the limit":     wire.DataRequest{Kind: wire.FrameOutboard, ID: b.id, Count: wire.OutboardCountMax + 1}.Append(nil, 1),
		"level 2":                    wire.DataRequest{Kind: wire.FrameOutboard, ID: b.id, Level: 2, Count: 1}.Append(nil, 1),
		"index above the limit":      wire.DataRequest{Kind: wire.FrameSpan, ID: b.id, First: -1, Count: 1}.Append(nil, 1),
		"nonsense after many spans":  append(flood, peertest.Frame(0x7f, 1000)...),
		"a tag in use by many spans": append(bytes.Clone(flood), span.Append(nil, 200)...),
	} {
		t.Run(name, func(t *testing.T) {
			s := b.open(t, wire.DataProtocol)
			if _, err := s.Write(bad); err != nil {
				t.Fatal(err)
			}
			n, err := io.Copy(io.Discard, s)
			if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("the stream ends with %v after %d bytes, want it reset", err, n)
			}
			if n > 1<<30 {
				t.Errorf("%d MiB came after the nonsense", n>>20)
			}
		})
	}
	b.mustServe(t)
	b.mustEndClean(t)
}

func TestServerAnswersMalformedQuestionsAboutNames(t *testing.T) {
	t.Parallel()
	b := startBesieged(t)
	s := b.open(t, wire.MetaProtocol)
	in := wire.NewLineReader(s)
	for _, line := range []string{
		"", "null", "[]", "7", "{}", "{", "\xff", `{"op":"nonsense"}`, `{"op":"name"}`, `{"op":"name","key":"zz"}`, `{"op":"name","key":"1220"}`,
		`{"op":"id","id":"b3:12"}`, `{"op":"id","op":"id"}`, `{"op":"name","key":"` + strings.Repeat("ab", 20_000) + `"}`,
		strings.Repeat("[", 50_000),
	} {
		if _, err := io.WriteString(s, line+"\n"); err != nil {
			t.Fatal(err)
		}
		answer, err := wire.ReadLine(in)
		if err != nil {
			t.Fatalf("after %.40q: %v", line, err)
		}
		if a, err := wire.DecodeMetaAnswer(answer); err != nil || !a.End || a.Error == "" {
			t.Errorf("answer to %.40q is %s, %v, want an error", line, answer, err)
		}
	}
	if _, err := s.Write(bytes.Repeat([]byte("x"), wire.MetaLineMax+10)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, s); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after a line without end the stream ends with %v, want it reset", err)
	}
	b.mustServe(t)
	b.mustEndClean(t)
}

func TestServerIsBoundedByWhatItAnswers(t *testing.T) {
	testset.Long(t, "takes much processor time")
	b := startBesieged(t)
	before := heapInUse()
	// 100,000 requests for 16 MiB each, on as many streams as one peer may have, whose answers are not read.
	var flood []byte
	for tag := range uint32(100_000) {
		flood = wire.DataRequest{Kind: wire.FrameSpan, ID: b.id, Count: wire.SpanCountMax}.Append(flood, tag)
	}
	for range serve.DataStreamsMax {
		s := b.open(t, wire.DataProtocol)
		sent := make(chan struct{})
		go func() {
			defer close(sent)
			s.Write(flood) // blocks when the window is full, until the stream is reset
		}()
		t.Cleanup(func() {
			s.Reset()
			<-sent
		})
	}
	b.mustServe(t)
	// The windows of the streams, 4 MiB each way, and what the earlier download left.
	if grown := heapInUse() - before; grown > 128<<20 {
		t.Errorf("the heap has grown by %d MiB", grown>>20)
	}
	b.mustEndClean(t)
}

func heapInUse() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapInuse)
}

// A peer opens many streams, sends one request for a size on each, and keeps them all. Each request is
// answered, and the number of open streams stays within the limit.
func TestServerLimitsTheStreamsOfOnePeer(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	b := startBesieged(t)
	info := wire.DataRequest{Kind: wire.FrameInfo, ID: b.id}.Append(nil, 0)
	ask := func(s network.Stream) error {
		if err := s.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Write(info); err != nil {
			return err
		}
		h, _, err := wire.ReadFrame(s, make([]byte, wire.AnswerMax))
		if err == nil && h.Kind != wire.FrameSize {
			t.Errorf("answered by a frame %#x, want the size", h.Kind)
		}
		return err
	}
	var streams []network.Stream
	for i := range serve.DataStreamsMax + 16 {
		s := b.open(t, wire.DataProtocol)
		if err := ask(s); err != nil {
			t.Fatalf("stream %d is not served: %v", i, err)
		}
		streams = append(streams, s)
	}
	kept := 0
	for _, s := range streams {
		if ask(s) == nil {
			kept++
		}
	}
	if kept != serve.DataStreamsMax {
		t.Errorf("%d streams of one peer are kept, want %d", kept, serve.DataStreamsMax)
	}
	b.mustServe(t)
	b.mustEndClean(t)
}
