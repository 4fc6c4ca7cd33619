package share_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

func start(t *testing.T, ctx context.Context, c share.Config) *share.Peer {
	t.Helper()
	p, err := share.Start(ctx, onlyHere(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
	})
	return p
}

// sharing runs a peer that shares data, and returns a link to it.
func sharing(t *testing.T, c share.Config, data string) (p *share.Peer, link string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "talk.txt")
	if err := os.WriteFile(path, []byte(data), 0o644); err != nil {
		t.Fatal(err)
	}
	p = start(t, t.Context(), c)
	l, err := p.Share(t.Context(), path, share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return p, l.String()
}

func TestStartTellsWhatIsFetched(t *testing.T) {
	t.Parallel()
	told := make(chan share.Serving)
	calls := 0
	ann, link := sharing(t, share.Config{Serving: func(s share.Serving) {
		calls++
		if calls == 1 {
			panic("a mistake of who embeds this")
		}
		told <- s // blocks, while ann continues to serve
	}}, "hello")
	bob := start(t, t.Context(), share.Config{})
	for range 2 {
		got, err := bob.Download(t.Context(), link, share.GetOptions{Dir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		if text, err := os.ReadFile(got.Path); string(text) != "hello" {
			t.Fatalf("got %q, %v", text, err)
		}
	}
	s := <-told
	for s.Ended.IsZero() {
		s = <-told
	}
	if s.Peer != bob.Node.ID() || s.Name != "talk.txt" || s.Bytes == 0 || s.Ended.Before(s.Began) {
		t.Errorf("told %+v, want that bob fetched talk.txt", s)
	}
	go func() {
		for range told {
		}
	}()
	if err := ann.Close(); err != nil {
		t.Error(err)
	}
	close(told)
}

func TestNoContextIsOneWithoutEnd(t *testing.T) {
	t.Parallel()
	var none context.Context
	p := start(t, none, share.Config{})
	if _, err := p.Download(none, "nobody has this", share.GetOptions{}); !errors.Is(err, share.ErrNotFound) {
		t.Errorf("Download without a context: %v, want ErrNotFound", err)
	}
}

func TestStartSaysWhyItCannot(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c := onlyHere()
	c.Dir = t.TempDir()
	c.Listen = []ma.Multiaddr{at(taken)}
	for range 2 { // the data directory is free again
		if _, err := share.Start(t.Context(), c, share.Config{}); !errors.Is(err, node.ErrListen) {
			t.Fatalf("Start at a port that is taken: %v, want ErrListen", err)
		}
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := share.Start(over, onlyHere(), share.Config{}); !errors.Is(err, context.Canceled) {
		t.Errorf("Start with a context that has ended: %v, want Canceled", err)
	}
	refused := errors.New("no")
	_, err = share.Start(t.Context(), onlyHere(), share.Config{}, func(*node.Node, *share.Library) (share.Part, error) { return nil, refused })
	if !errors.Is(err, refused) {
		t.Errorf("Start with a part that can't be opened: %v, want its error", err)
	}
}

// at returns the address of l.
func at(l net.Listener) ma.Multiaddr {
	a, err := manet.FromNetAddr(l.Addr())
	if err != nil {
		panic(err)
	}
	return a
}

type part struct{ run, closed chan error }

func (p part) Run(ctx context.Context) error {
	select {
	case err := <-p.run:
		return err
	case <-ctx.Done():
		return nil
	}
}

func (p part) Close() error { close(p.closed); return nil }

func TestPeerEndsAsAWhole(t *testing.T) {
	t.Parallel()
	broken := errors.New("broken")
	hole, err := net.Listen("tcp4", "127.0.0.1:0") // accepts connections, and never answers
	if err != nil {
		t.Fatal(err)
	}
	defer hole.Close()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	silent := share.Link{ID: content.Root([]byte("x")), Name: "x", Kind: share.KindFile,
		Peers: []peer.AddrInfo{{ID: id, Addrs: []ma.Multiaddr{at(hole)}}}}
	for name, end := range map[string]func(*share.Peer, context.CancelFunc, part){
		"closed":         func(p *share.Peer, _ context.CancelFunc, _ part) { p.Close() },
		"context ended":  func(_ *share.Peer, cancel context.CancelFunc, _ part) { cancel() },
		"a part's error": func(_ *share.Peer, _ context.CancelFunc, x part) { x.run <- broken },
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			x := part{make(chan error), make(chan error)}
			p, err := share.Start(ctx, onlyHere(), share.Config{}, func(*node.Node, *share.Library) (share.Part, error) { return x, nil })
			if err != nil {
				t.Fatal(err)
			}
			contentDownload := make(chan struct{})
			ended := make(chan error, 1)
			begun := sync.OnceFunc(func() { close(contentDownload) })
			go func() {
				_, err := p.Download(context.Background(), silent.String(), share.GetOptions{Dir: t.TempDir(),
					Progress: func(share.Progress) { begun() }})
				ended <- err
			}()
			<-contentDownload
			end(p, cancel, x)
			want := error(nil)
			if name == "a part's error" {
				want = broken
			}
			if err := p.Wait(); !errors.Is(err, want) || (err != nil && want == nil) {
				t.Errorf("Wait = %v, want %v", err, want)
			}
			<-x.closed
			if err := <-ended; !errors.Is(err, share.ErrClosed) {
				t.Errorf("Download, when the peer ended: %v, want ErrClosed", err)
			}
			if _, err := p.Share(t.Context(), "x", share.AddOptions{}); !errors.Is(err, share.ErrClosed) {
				t.Errorf("Share after the end: %v, want ErrClosed", err)
			}
		})
	}
}
