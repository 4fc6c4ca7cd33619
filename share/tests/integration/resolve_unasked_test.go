package integration

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

// stoppedPeer returns the address of a peer that no longer runs. Its real port is replaced, because the system may
// give that to a peer of another test.
func stoppedPeer(t *testing.T) peer.AddrInfo {
	p, stop := librarytest.Start(t, node.Config{NoDHT: true})
	defer stop()
	return peer.AddrInfo{ID: p.AddrInfo().ID, Addrs: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/1")}}
}

func TestEverySearchNamesWhoCouldNotBeAsked(t *testing.T) {
	t.Parallel()
	gone := stoppedPeer(t)
	other, _ := librarytest.Start(t, node.Config{NoDHT: true})
	query, _ := share.ParseQuery("film")
	code, err := share.ParseCode("4821-guitar-river-lamp")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		config node.Config
		peers  []peer.AddrInfo
		want   string
	}{
		"everybody answers": {node.Config{}, []peer.AddrInfo{other.AddrInfo()}, ""},
		"bootstrap peer":    {node.Config{Bootstrap: []peer.AddrInfo{gone}}, nil, "the bootstrap peer /ip4/127.0.0.1/"},
		"typo in its name":  {node.Config{Bootstrap: []peer.AddrInfo{{Addrs: []ma.Multiaddr{ma.StringCast("/dnsaddr/not..a.name")}}}}, nil, "/dnsaddr/not..a.name"},
		"no ID":             {node.Config{Bootstrap: []peer.AddrInfo{{Addrs: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/1")}}}}, nil, "peer 127.0.0.1:1 does not answer"},
		"IPFS":              {node.Config{IPFS: true, IPFSPeers: []peer.AddrInfo{gone}}, nil, "IPFS network"},
		"IPFS without DHT":  {node.Config{IPFS: true, IPFSPeers: []peer.AddrInfo{gone}, NoDHT: true}, nil, "switched off"},
		"one of two peers":  {node.Config{}, []peer.AddrInfo{other.AddrInfo(), gone}, "connection refused"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ben, _ := librarytest.Start(t, c.config)
			errs := map[string]error{}
			_, errs["name"] = ben.Get(t, "film", share.GetOptions{Peers: c.peers})
			_, errs["ID"] = ben.Get(t, content.Root([]byte("film")).String(), share.GetOptions{Peers: c.peers})
			_, errs["words"] = ben.Lib.Search(t.Context(), query, share.SearchOptions{Peers: c.peers})
			if c.peers == nil { // the short time limit would be too short for a dial on a busy machine
				ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
				defer cancel()
				_, errs["code"] = ben.Lib.ReceiveCode(ctx, code, share.ReceiveOptions{})
			}
			for by, err := range errs {
				complete := errors.Is(err, share.ErrNotFound) && !errors.Is(err, share.ErrUnasked)
				if err == nil || complete != (c.want == "") {
					t.Errorf("search by %s: %v, want a plain ErrNotFound only if everybody answers", by, err)
				} else if text := node.PlainText(err); !strings.Contains(text, c.want) || strings.Contains(text, "dial") {
					t.Errorf("search by %s: %q, want %q, and no report of libp2p", by, text, c.want)
				}
			}
		})
	}
}

// The share appears only after the first search has failed. It is a directory, which must not be saved as a file.
func TestSearchContinuesUntilItsDeadline(t *testing.T) {
	t.Parallel()
	twin, _ := librarytest.Start(t, node.Config{NoDHT: true})
	photos := func(p *librarytest.Peer) share.Share {
		return p.Add(t, strings.TrimSuffix(p.Write(t, "photos/a.txt", []byte("a")), "a.txt"), share.AddOptions{})
	}
	for _, what := range []names.What{{Name: "photos"}, {ID: photos(twin).ID}} {
		t.Run(what.String(), func(t *testing.T) {
			t.Parallel()
			peers := librarytest.StartNetwork(t, 2)
			ann, ben := peers[1], peers[2]
			failed := make(chan struct{}, 1)
			running := ben.StartGet(share.WithSearchDeadline(t.Context(), time.Now().Add(time.Minute)), what, share.GetOptions{Dir: ben.Folder, Note: func(text string) {
				if strings.HasPrefix(text, "not found yet") {
					failed <- struct{}{}
				}
			}})
			select {
			case <-failed:
			case r := <-running:
				t.Fatalf("Get = %v before the deadline", r)
			}
			photos(ann)
			if r := <-running; r.Err != nil || r.Got.Kind != names.KindDir {
				t.Errorf("Get = %v, want the directory", r)
			}
		})
	}
}

func TestWithdrawnNameOfAnotherPublisherIsAConflict(t *testing.T) {
	t.Parallel()
	old, _ := librarytest.Start(t, node.Config{NoDHT: true})
	successor, _ := librarytest.Start(t, node.Config{NoDHT: true})
	web, _ := librarytest.Start(t, node.Config{NoDHT: true})
	o := share.GetOptions{Peers: []peer.AddrInfo{old.AddrInfo(), successor.AddrInfo()}, Force: true}
	old.Add(t, old.Write(t, "app.tar", []byte("1")), share.AddOptions{})
	if _, err := web.Get(t, "app.tar", o); err != nil {
		t.Fatal(err)
	}
	if _, err := old.Lib.Remove(t.Context(), "app.tar"); err != nil {
		t.Fatal(err)
	}
	if _, err := web.Get(t, "app.tar", o); !errors.Is(err, share.ErrNotFound) {
		t.Errorf("Get while nobody else has the name: %v, want ErrNotFound", err)
	}
	build := successor.Add(t, successor.Write(t, "app.tar", []byte("2")), share.AddOptions{})
	if _, err := web.Get(t, "app.tar", o); !errors.Is(err, share.ErrChanged) {
		t.Errorf("Get = %v, want ErrChanged", err)
	}
	for _, o.AcceptChange = range []bool{true, false} {
		if got, err := web.Get(t, "app.tar", o); err != nil || got.ID != build.ID {
			t.Errorf("Get with AcceptChange %v = %s, %v, want the new build", o.AcceptChange, got.ID, err)
		}
	}
}
