package download_test

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Mirrors in a manifest are used if its publisher is this peer or was named by the user, or with AnyMirrors.
// In this test they are on loopback addresses, so they are not contacted, but reported.
func TestGetAsksMirrorsOfNamedPublishersOnly(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(3*content.GroupSize, "published")
	s, conns := peertest.StartMirror(t, peertest.HonestMirror(data))
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	film := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{Mirrors: []string{s.URL + "/film.mkv"}})
	peers := []peer.AddrInfo{sharer.AddrInfo()}
	const refused, stranger = "its address is not public", "mirrors named by an unknown publisher are not used"
	for _, tt := range []struct {
		what    string
		options share.GetOptions
		note    string
	}{
		{"film.mkv", share.GetOptions{}, stranger},
		{film.ID.String(), share.GetOptions{}, stranger},
		{sharer.Lib.Link(film).String(), share.GetOptions{}, stranger},
		{"film.mkv", share.GetOptions{From: sharer.ID()}, refused},
		{sharer.ID().String() + "/film.mkv", share.GetOptions{}, refused},
		{film.ID.String(), share.GetOptions{From: sharer.ID()}, refused},
		{"film.mkv", share.GetOptions{AnyMirrors: true}, refused},
		{film.ID.String(), share.GetOptions{AnyMirrors: true}, refused},
	} {
		getter, stop := librarytest.Start(t, node.Config{NoDHT: true})
		var notes []string
		tt.options.Peers = peers
		tt.options.NoServe = true
		tt.options.Dir = t.TempDir()
		// A mirror is reported after the attempt to use it, and a download does not wait for that. So this
		// one writes nothing until the mirror was reported.
		held := make(chan struct{})
		release := sync.OnceFunc(func() { close(held) })
		tt.options.Note = func(line string) {
			notes = append(notes, line)
			if strings.Contains(line, tt.note) {
				release()
			}
		}
		tt.options.Output = writerFunc(func(p []byte) (int, error) { <-held; return len(p), nil })
		timer := time.AfterFunc(time.Minute, release)
		got, err := getter.Get(t, tt.what, tt.options)
		timer.Stop()
		if err != nil || got.BytesFetched != int64(len(data)) || len(got.CorruptMirrors) != 0 {
			t.Errorf("%s %+v: Get = %+v, %v", tt.what, tt.options, got, err)
		}
		if all := strings.Join(notes, "\n"); !strings.Contains(all, tt.note) || (strings.Contains(all, stranger) && strings.Contains(all, refused)) {
			t.Errorf("%s from %q, any %v: notes %q, want one that says %q", tt.what, tt.options.From, tt.options.AnyMirrors, notes, tt.note)
		}
		stop()
	}
	if n := conns.Load(); n != 0 {
		t.Errorf("the mirror had %d connections", n)
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// A mirror that the user names is used at any address, and the data from it is reported. A lying one does not
// spoil the download.
func TestGetFromMirrorsThatAPersonNames(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(2000, "named")
	id, _ := peertest.HashOf(t, data)
	good, _ := peertest.StartMirror(t, peertest.HonestMirror(data))
	wrong := slices.Clone(data)
	wrong[7] ^= 1
	bad, _ := peertest.StartMirror(t, peertest.HonestMirror(wrong))
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})

	// Only the lying mirror.
	got, err := getter.Get(t, id.String(), share.GetOptions{Mirrors: []string{bad.URL}})
	if !errors.Is(err, report.ErrCorrupt) || !strings.Contains(err.Error(), bad.URL) || !cmp.Equal(got.CorruptMirrors, []string{bad.URL}) {
		t.Errorf("Get from the liar = %+v, %v, want ErrCorrupt that names it", got, err)
	}
	peertest.MustHoldOnlyTrueBytes(t, getter.Folder, data)

	// Both: the honest one answers after the lying one was found out.
	caught := make(chan struct{})
	late, _ := peertest.StartMirror(t, func(w http.ResponseWriter, r *http.Request) {
		<-caught
		peertest.HonestMirror(data)(w, r)
	})
	got, err = getter.Get(t, id.String(), share.GetOptions{Mirrors: []string{bad.URL, late.URL}, Note: func(line string) {
		if strings.Contains(line, bad.URL) {
			close(caught)
		}
	}})
	want := []report.SourceStat{{Mirror: late.URL, Bytes: 2000, Via: report.ViaMirror}}
	if err != nil || !cmp.Equal(got.CorruptMirrors, []string{bad.URL}) || !cmp.Equal(got.Sources, want) || got.BytesFetched != 2000 {
		t.Errorf("Get = %+v, %v, want all from %s", got, err, late.URL)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, id.Hex()), data)

	for what, o := range map[string]share.GetOptions{
		"no URL":   {Mirrors: []string{"x"}},
		"too many": {Mirrors: slices.Repeat([]string{good.URL}, names.MirrorsMax+1)},
	} {
		if _, err := getter.Get(t, id.String(), o); !errors.Is(err, names.ErrBadMirror) {
			t.Errorf("%s: Get = %v, want ErrBadMirror", what, err)
		}
	}
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	tree := sharer.Add(t, sharetest.MakeTree(t, sharer.Folder, "tree", 3), share.AddOptions{})
	if _, err := getter.Get(t, sharer.Lib.Link(tree).String(), share.GetOptions{Mirrors: []string{good.URL}}); !errors.Is(err, names.ErrBadMirror) {
		t.Errorf("Get of a directory with a mirror = %v, want ErrBadMirror", err)
	}
}

// A download that has ended does not wait for a mirror that does not respond.
func TestGetDoesNotWaitForASilentMirror(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(100, "silent")
	id, _ := peertest.HashOf(t, data)
	asked := make(chan struct{})
	s, _ := peertest.StartMirror(t, func(_ http.ResponseWriter, r *http.Request) {
		close(asked)
		<-r.Context().Done()
	})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ctx, cancel := context.WithCancel(t.Context())
	cancelled := make(chan time.Time, 1)
	go func() {
		<-asked
		cancelled <- time.Now()
		cancel()
	}()
	if _, err := getter.Lib.Get(ctx, names.What{ID: id}, share.GetOptions{Dir: getter.Folder, Mirrors: []string{s.URL}}); !errors.Is(err, context.Canceled) {
		t.Fatalf("Get = %v, want that it was cancelled", err)
	}
	if took := time.Since(<-cancelled); took > 2*fetch.DialMax { // shorter than the timeout for a silent mirror
		t.Errorf("it took %v to end", took)
	}
}
