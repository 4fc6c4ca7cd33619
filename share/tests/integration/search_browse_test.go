package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// listPeer runs a peer that answers the n-th request for a list with what answer returns for it.
func listPeer(t *testing.T, answer func(n int, q wire.MetaRequest) []byte) peer.AddrInfo {
	t.Helper()
	return peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: answerLists(t, answer)}).AddrInfo()
}

func answerLists(t *testing.T, answer func(n int, q wire.MetaRequest) []byte) func(context.Context, network.Stream) error {
	var mu sync.Mutex
	n := 0
	return func(_ context.Context, s network.Stream) error {
		in := wire.NewLineReader(s)
		for {
			line, err := wire.ReadLine(in)
			if err != nil {
				return err
			}
			q, err := wire.DecodeMetaRequest(line)
			if err != nil || q.Op != wire.OpList {
				t.Errorf("asked %q, want a list", line)
			}
			mu.Lock()
			n++
			a := answer(n, q)
			mu.Unlock()
			if _, err := s.Write(a); err != nil {
				return err
			}
		}
	}
}

func listEnd(total int, next string) []byte {
	return fmt.Appendf(nil, `{"end":true,"total":%d,"next":%q}`+"\n", total, next)
}

func TestSharesOfBlamesWhoTellsLies(t *testing.T) {
	testset.Long(t, "takes much processor time")
	asker, _ := librarytest.Start(t, node.Config{NoDHT: true})
	p := peertest.NewPublisher(t)
	line := func(i int) []byte {
		return peertest.ManifestLine(p.Sign(t, p.Manifest(names.Name(fmt.Sprint("file ", i)), sharetest.NumberID(i), 10)))
	}
	always := func(answer []byte) func(int, wire.MetaRequest) []byte {
		return func(int, wire.MetaRequest) []byte { return answer }
	}
	lies := map[string]func(n int, q wire.MetaRequest) []byte{
		"negative total":           always(listEnd(-1, "")),
		"absurd total":             always(listEnd(wire.ListTotalMax+1, "")),
		"total beyond all numbers": always([]byte(`{"end":true,"total":1e40}` + "\n")),
		"total of a half":          always([]byte(`{"end":true,"total":0.5}` + "\n")),
		"total as text":            always([]byte(`{"end":true,"total":"3"}` + "\n")),
		"less than it shows":       always(append(line(1), listEnd(0, "")...)),
		"no total":                 always(append(line(1), peertest.EndLine...)),
		"two totals":               always([]byte(`{"end":true,"total":1,"total":2}` + "\n")),
		"long cursor":              always(listEnd(5, strings.Repeat("c", wire.CursorMax+1))),
		"cursor as a number":       always([]byte(`{"end":true,"total":1,"next":7}` + "\n")),
		"the same cursor again":    always(listEnd(5, "c")),
		"the same page again":      always(slices.Concat(line(1), listEnd(5, "c"))),
		"cursors that go round":    func(n int, _ wire.MetaRequest) []byte { return append(line(n), listEnd(9, fmt.Sprint(n%5))...) },
		"empty pages without end":  func(n int, _ wire.MetaRequest) []byte { return listEnd(9, fmt.Sprint(n)) },
		"one manifest without end": func(n int, _ wire.MetaRequest) []byte { return append(line(1), listEnd(9, fmt.Sprint(n))...) },
		"good page, then a bad manifest": func(n int, _ wire.MetaRequest) []byte {
			return append([][]byte{line(1), peertest.ManifestLine([]byte(`{}`))}[min(n-1, 1)], listEnd(9, "c")...)
		},
		"end cut off":  func(n int, _ wire.MetaRequest) []byte { return append(line(1), `{"end":true,"to`+"\n"...) },
		"65 manifests": always(append(bytes.Repeat(line(1), wire.MetaManifestsMax+1), listEnd(65, "")...)),
	}
	for _, lie := range peertest.ManifestLies {
		if lie.Name == "another name" { // any name is right here
			continue
		}
		answer := append(lie.Answer(t, p, "report.pdf", sharetest.NumberID(1)), listEnd(1000, "")...)
		lies[lie.Name] = always(answer)
	}
	for name, answer := range lies {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			liar := listPeer(t, answer)
			got, err := asker.Lib.SharesOf(t.Context(), liar, 1000)
			peertest.WantCorrupt(t, err, liar.ID)
			if !equalShares(got, share.Shared{}) {
				t.Errorf("SharesOf = %+v, want nothing of a liar's answer", got)
			}
		})
	}
}

// A simulated clock is used because a busy machine takes long to verify thousands of signatures.
func TestSharesOfPagesOnUpToItsLimit(t *testing.T) {
	testset.Long(t, "shares thousands of files")
	home := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		endless, asker := nodetest.NewPair(t, time.Millisecond)
		lib, err := share.Open(asker, share.Config{Dir: home})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { lib.Close() })
		p := peertest.NewPublisher(t)
		lines := make([][]byte, 10_100)
		for i := range lines {
			lines[i] = peertest.ManifestLine(p.Sign(t, p.Manifest(names.Name(fmt.Sprint("file ", i)), sharetest.NumberID(i), int64(i))))
		}
		var asked atomic.Int32
		endless.Handle(wire.MetaProtocol, node.HandlerConfig{}, answerLists(t, func(_ int, q wire.MetaRequest) []byte {
			first := 0
			if q.After != "" {
				fmt.Sscanf(q.After, "after %d", &first)
			}
			asked.Add(1)
			page := lines[first:min(first+64, len(lines))]
			return append(slices.Concat(page...), listEnd(wire.ListTotalMax, fmt.Sprintf("after %d", first+len(page)))...)
		}))
		defer nodetest.Run(t, []*node.Node{endless})()
		defer nodetest.Run(t, []*node.Node{asker}, lib.Run)()
		for _, tt := range []struct {
			limit, want int
			asked       int32
		}{
			{-1, 1, 1}, {0, 1, 1}, {1, 1, 1}, {20, 20, 1}, {64, 64, 1}, {65, 65, 2}, {200, 200, 4}, {1000, 1000, 16}, {min(1<<40, math.MaxInt), 10_000, 157},
		} {
			asked.Store(0)
			got, err := lib.SharesOf(t.Context(), endless.AddrInfo(), tt.limit)
			if err != nil || len(got.First) != tt.want || asked.Load() != tt.asked || !got.More || got.Total != wire.ListTotalMax {
				t.Fatalf("limit %d: %d shares after %d questions, more %v, total %d, %v, want %d after %d", tt.limit, len(got.First), asked.Load(), got.More, got.Total, err, tt.want, tt.asked)
			}
			for i, s := range got.First {
				want := listed(names.Name(fmt.Sprint("file ", i)), sharetest.NumberID(i), names.KindFile, int64(i), p.ID)
				want.Dates.Time = s.Dates.Time // the time of signing
				if s != want {
					t.Fatalf("limit %d: share %d is %+v, want %+v", tt.limit, i, s, want)
				}
			}
		}
	})
}

func TestSharesOfShowsDuplicatesOnce(t *testing.T) {
	t.Parallel()
	asker, _ := librarytest.Start(t, node.Config{NoDHT: true})
	p, q := peertest.NewPublisher(t), peertest.NewPublisher(t)
	a := peertest.ManifestLine(p.Sign(t, p.Manifest("a", sharetest.NumberID(1), 1)))
	again := peertest.ManifestLine(q.Sign(t, q.Manifest("a", sharetest.NumberID(1), 1)))
	renamed := peertest.ManifestLine(p.Sign(t, p.Manifest("b", sharetest.NumberID(1), 1)))
	other := peertest.ManifestLine(p.Sign(t, p.Manifest("a", sharetest.NumberID(2), 1)))
	from := listPeer(t, func(_ int, q wire.MetaRequest) []byte {
		switch q.After {
		case "":
			return slices.Concat(a, again, renamed, listEnd(6, "2"))
		case "2":
			return slices.Concat(again, a, listEnd(6, "3")) // no new shares, and another page
		}
		return slices.Concat(other, listEnd(6, ""))
	})
	got, err := asker.Lib.SharesOf(t.Context(), from, 64)
	want := share.Shared{Total: 6, First: []share.Listed{
		listed("a", sharetest.NumberID(1), names.KindFile, 1, p.ID), listed("b", sharetest.NumberID(1), names.KindFile, 1, p.ID), listed("a", sharetest.NumberID(2), names.KindFile, 1, p.ID),
	}}
	if err != nil || !equalShares(got, want) {
		t.Errorf("SharesOf = %+v, %v, want %+v", got, err, want)
	}
	got, err = asker.Lib.SharesOf(t.Context(), from, 2)
	want.First = want.First[:2]
	want.More = true
	if err != nil || !equalShares(got, want) {
		t.Errorf("SharesOf two = %+v, %v, want %+v", got, err, want)
	}
}

func TestSharesOfReturnsWhatCameBeforeAnError(t *testing.T) {
	t.Parallel()
	asker, _ := librarytest.Start(t, node.Config{NoDHT: true})
	p := peertest.NewPublisher(t)
	line := peertest.ManifestLine(p.Sign(t, p.Manifest("a", sharetest.NumberID(1), 1)))
	waiting := make(chan struct{}, 1)
	from := listPeer(t, func(n int, q wire.MetaRequest) []byte {
		switch {
		case q.After == "":
			return append(line, listEnd(3, []string{"busy", "silent"}[n/2])...)
		case q.After == "busy":
			return []byte(`{"end":true,"error":"busy\u001b[2J"}` + "\n")
		}
		waiting <- struct{}{}
		return nil
	})
	want := share.Shared{First: []share.Listed{listed("a", sharetest.NumberID(1), names.KindFile, 1, p.ID)}, Total: 3, More: true}
	got, err := asker.Lib.SharesOf(t.Context(), from, 64)
	if err == nil || !strings.Contains(err.Error(), "busy") || strings.Contains(err.Error(), "\x1b") || errors.Is(err, report.ErrCorrupt) || !equalShares(got, want) {
		t.Errorf("SharesOf a busy peer = %+v, %v, want %+v, and its word", got, err, want)
	}
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-waiting
		cancel()
	}()
	got, err = asker.Lib.SharesOf(ctx, from, 64)
	if !errors.Is(err, context.Canceled) || !equalShares(got, want) {
		t.Errorf("SharesOf a silent peer = %+v, %v, want %+v, canceled", got, err, want)
	}
}

func TestSharesOfARealPeer(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	const files = 130 // they need three answers
	sharer, stop := librarytest.Start(t, node.Config{NoDHT: true})
	asker, _ := librarytest.Start(t, node.Config{NoDHT: true})
	other, _ := librarytest.Start(t, node.Config{NoDHT: true})
	sharesOf := func(p *librarytest.Peer, limit int) share.Shared {
		t.Helper()
		got, err := p.Lib.SharesOf(t.Context(), sharer.AddrInfo(), limit)
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	if got := sharesOf(asker, 64); !equalShares(got, share.Shared{}) {
		t.Errorf("an empty peer shares %+v", got)
	}

	var want []share.Listed // newest first
	add := func(name string, s report.Scope) {
		t.Helper()
		r := librarytest.Add(t, sharer.Lib, sharer.Write(t, name, []byte(name)), share.AddOptions{Scope: s})
		want = append([]share.Listed{listed(r.Name, r.ID, r.Kind, r.Size, sharer.ID())}, want...)
	}
	for i := range files {
		add(fmt.Sprintf("file %d", i), report.Scope{})
	}
	add("lan", report.Scope{LANOnly: true}) // loopback counts as a local network
	add("yours", report.Scope{To: asker.ID()})
	librarytest.Add(t, sharer.Lib, sharer.Write(t, "unlisted", []byte("u")), share.AddOptions{Scope: report.Scope{Unlisted: true}})
	sharer.Write(t, "album/1.jpg", []byte("1"))
	r := librarytest.Add(t, sharer.Lib, filepath.Join(sharer.Folder, "album"), share.AddOptions{})
	want = append([]share.Listed{listed("album", r.ID, names.KindDir, 1, sharer.ID())}, want...)
	want[0].Watched = new(false)
	if got := sharesOf(asker, 20); !equalShares(got, share.Shared{First: want[:20], Total: files + 3, More: true}) {
		t.Errorf("the first 20 are %+v", got)
	}
	if got := sharesOf(asker, 1000); !equalShares(got, share.Shared{First: want, Total: files + 3, More: false}) {
		t.Errorf("all are %+v, want %+v", got, want)
	}
	others := slices.Delete(slices.Clone(want), 1, 2)
	if got := sharesOf(other, files+2); !equalShares(got, share.Shared{First: others, Total: files + 2, More: false}) {
		t.Errorf("what another peer sees is %+v, want %+v", got, others)
	}
	if _, err := sharer.Lib.Remove(t.Context(), "album"); err != nil {
		t.Fatal(err)
	}
	if got := sharesOf(asker, 1); !equalShares(got, share.Shared{First: want[1:2], Total: files + 2, More: true}) {
		t.Errorf("without the album the first is %+v", got)
	}

	// The other peer lists only the download that it passes on, with the name of the original publisher.
	for name, passOn := range map[string]bool{"file 7": true, "file 6": false} {
		if _, err := other.Get(t, name, share.GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, PassOn: passOn}); err != nil {
			t.Fatal(err)
		}
	}
	got, err := asker.Lib.SharesOf(t.Context(), other.AddrInfo(), 64)
	if want := (share.Shared{First: []share.Listed{want[len(want)-8]}, Total: 1}); err != nil || !equalShares(got, want) {
		t.Errorf("the getter shares %+v, %v, want %+v", got, err, want)
	}

	info := sharer.AddrInfo()
	stop()
	late, _ := librarytest.Start(t, node.Config{NoDHT: true})
	if got, err := late.Lib.SharesOf(t.Context(), info, 64); !errors.Is(err, report.ErrUnreachable) || len(got.First) != 0 {
		t.Errorf("SharesOf a stopped peer = %+v, %v, want ErrUnreachable", got, err)
	}
}

func listed(name names.Name, id content.ID, kind names.Kind, size int64, publisher peer.ID) share.Listed {
	return share.Listed{Name: name, ID: id, Kind: kind, Size: size, Publisher: publisher}
}

func equalShares(a, b share.Shared) bool { return cmp.Equal(a, b, cmpopts.IgnoreTypes(report.Dates{})) }

func TestAllSharesAreWholeOrAnError(t *testing.T) {
	asker, _ := librarytest.Start(t, node.Config{NoDHT: true})
	p := peertest.NewPublisher(t)
	for name, c := range map[string]struct{ years, laterVersions, want int }{
		"expired": {-1, 0, 2}, "not valid yet": {1, 0, 2}, "of a later version": {0, 1, 1},
	} {
		good := p.Manifest("good", sharetest.NumberID(1), 10)
		odd := p.Manifest("odd", sharetest.NumberID(2), 10)
		odd.Issued = odd.Issued.AddDate(c.years, 0, 0)
		odd.Expires = odd.Expires.AddDate(c.years, 0, 0)
		odd.V += c.laterVersions
		answer := slices.Concat(peertest.ManifestLine(p.Sign(t, odd)), peertest.ManifestLine(p.Sign(t, good)), listEnd(2, ""))
		from := listPeer(t, func(int, wire.MetaRequest) []byte { return answer })
		got, err := asker.Lib.SharesOf(share.WithAllShares(t.Context()), from, 64)
		if len(got.First) != c.want || (err == nil) != (c.want == 2) {
			t.Errorf("%s: %d shares, %v, want %d, and an error if one is missing", name, len(got.First), err, c.want)
		}
		got, err = asker.Lib.SharesOf(t.Context(), from, 64)
		if len(got.First) != 1 || err != nil {
			t.Errorf("%s: an ordinary list has %d shares, %v, want one", name, len(got.First), err)
		}
	}
}
