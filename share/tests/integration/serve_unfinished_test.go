package integration

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/recipe"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// groupAsker requests all chunk groups of some files of one size from a peer.
type groupAsker struct {
	remote *fetch.Remote
	ids    []content.ID
	size   int64
}

func newGroupAsker(t *testing.T, from, to *librarytest.Peer, ids []content.ID, size int) groupAsker {
	t.Helper()
	must(t, from.Connect(t.Context(), to.AddrInfo()))
	remote, err := fetch.NewEngine(from.Node, nil, nil).OpenRemote(t.Context(), to.ID(), nil)
	must(t, err)
	t.Cleanup(remote.Close)
	return groupAsker{remote, ids, int64(size)}
}

func (a groupAsker) countServed(ctx context.Context) (groups int) {
	for _, id := range a.ids {
		for i := range content.GroupCount(a.size) {
			err := a.remote.Span(ctx, id, a.size, content.Span{First: i, Count: 1}, func(int64, []byte) error { return nil })
			if err == nil {
				groups++
			}
		}
	}
	return groups
}

func (a groupAsker) awaitServed(t *testing.T, groups int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for a.countServed(ctx) < groups {
		must(t, chans.Await(ctx, time.After(10*time.Millisecond)))
	}
}

func TestUnfinishedFolderIsServedWithoutAGap(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"get", "get into a folder", "get a part", "visitor", "follow", "pin", "sync"} {
		for kind, size := range map[string]int{"small": 200 * kib, "large": 2 * content.GroupSize} {
			t.Run(way+"/"+kind, func(t *testing.T) {
				t.Parallel()
				testUnfinishedFolder(t, way, size)
			})
		}
	}
}

func testUnfinishedFolder(t *testing.T, way string, size int) {
	const files = 8
	config := node.Config{NoDHT: true}
	if way == "visitor" {
		config.Role = node.RoleVisitor
	}
	ann := startPeer(t)
	bob, _ := librarytest.Start(t, config)
	dir := filepath.Join(ann.Folder, "album")
	ids := make([]content.ID, files)
	for i := range ids {
		data := sharetest.Bytes(size, fmt.Sprint(i))
		ids[i], _ = peertest.HashOf(t, data)
		sharetest.WriteBelow(t, filepath.Join(dir, "sub", fmt.Sprint(i)), data)
	}
	all := files * int(content.GroupCount(int64(size)))
	release := ann.HoldUploads(files*size - 1)
	download := prepareFolderDownload(t, way, ann, bob, dir)
	ended := make(chan error, 1)
	go func() { ended <- download() }()
	asker := newGroupAsker(t, ann, bob, ids, size)
	served := all - 1
	asker.awaitServed(t, served)
	toStranger := newGroupAsker(t, startPeer(t), bob, ids, size).countServed(t.Context())
	if (toStranger == 0) != (way == "sync") {
		t.Errorf("a stranger gets %d chunk groups", toStranger)
	}
	release()
	isReshared := way != "visitor" && way != "get a part"
	for isReshared && len(ended) == 0 {
		now := asker.countServed(t.Context())
		if now < served {
			t.Errorf("%d chunk groups are served after %d", now, served)
		}
		served = now
	}
	must(t, <-ended)
	if !isReshared {
		all = 0
	}
	if got := asker.countServed(t.Context()); got != all {
		t.Errorf("%d chunk groups are served at the end, want %d", got, all)
	}
}

// prepareFolderDownload lets ann offer dir, and returns the function by which bob downloads it.
func prepareFolderDownload(t *testing.T, way string, ann, bob *librarytest.Peer, dir string) func() error {
	ctx := t.Context()
	target := filepath.Join(bob.Folder, "album")
	peers := []peer.AddrInfo{ann.AddrInfo()}
	errorOf := func(_ any, err error) error { return err }
	if way == "sync" {
		s, err := ann.Lib.Sync(ctx, dir, share.SyncOptions{})
		must(t, err)
		code := peertest.ParseCode(t, s.Code)
		return func() error { return errorOf(bob.Lib.JoinSync(ctx, code, target, share.SyncOptions{Peers: peers})) }
	}
	s := ann.Add(t, dir, share.AddOptions{})
	what := names.What{Name: s.Name, Publisher: ann.ID()}
	options := share.GetOptions{Dir: bob.Folder, Peers: peers}
	switch way {
	case "follow":
		return func() error { return errorOf(bob.Lib.Follow(ctx, what, target, share.FollowOptions{Peers: peers})) }
	case "pin":
		return func() error {
			return errorOf(bob.Lib.Hold(ctx, s.ID, share.HoldOptions{Kind: names.KindDir, Sources: peers}))
		}
	case "get into a folder":
		must(t, os.Mkdir(target, 0o700))
	case "get a part":
		options.Include = []string{"sub"}
	}
	return func() error { return errorOf(bob.Lib.Get(ctx, what, options)) }
}

// The device that has proved the size lacks the changed chunk group, and the complete one is still being dialled.
func TestUnfinishedDeviceDoesNotSpoilRecipes(t *testing.T) {
	t.Parallel()
	old := makeOldVersion()
	data := insertLine(old, 1000)
	id, outboard := peertest.HashOf(t, data)
	origin := startPeer(t)
	partial := startPeer(t)
	complete := startPeer(t)
	for _, p := range []*librarytest.Peer{origin, complete} {
		p.Add(t, p.Write(t, "film", data), share.AddOptions{})
	}
	release := origin.HoldUploads(content.GroupSize) // only the last group
	ended := make(chan error, 1)
	go func() {
		_, err := partial.Lib.Get(t.Context(), names.What{ID: id}, share.GetOptions{Dir: partial.Folder, Peers: []peer.AddrInfo{origin.AddrInfo()}})
		ended <- err
	}()
	getter := startPeer(t)
	opener := newGroupAsker(t, getter, partial, []content.ID{id}, len(data))
	opener.awaitServed(t, 1)

	engine := fetch.NewEngine(getter.Node, func(peer.ID) bool { return false }, func(bool) fetch.Source { return opener.remote })
	sources := engine.NewSourceSet(report.NewMeter(nil, report.PhaseFetching), fetch.SourceOptions{Private: true})
	defer sources.Close()
	port, err := complete.AddrInfo().Addrs[0].ValueForProtocol(ma.P_TCP)
	must(t, err)
	proxy := sharetest.StartDelayProxy(t, "127.0.0.1:"+port, 100*time.Millisecond)
	far := ma.StringCast(fmt.Sprint("/ip4/127.0.0.1/tcp/", proxy.Addr().(*net.TCPAddr).Port))
	sources.TryPeer(t.Context(), peer.AddrInfo{ID: complete.ID(), Addrs: []ma.Multiaddr{far}})
	assembly := recipe.Assembly{Sources: sources, Budget: new(recipe.Budget), Meter: sources.Meter, ID: id, Outboard: outboard,
		Old: io.NewSectionReader(bytes.NewReader(old), 0, int64(len(old)))}
	have := bitfield.New(outboard.Groups())
	must(t, assembly.Run(t.Context(), opener.remote, recipe.Progress{Have: have}, func(recipe.Group) error { return nil }))
	if !have.Has(0) {
		t.Error("the changed chunk group was left to the ordinary download")
	}
	release()
	must(t, <-ended)
}

// A second source that never answers keeps the download waiting after the publisher has refused it.
func TestDownloadStopsSeedingWhenItsShareIsRestricted(t *testing.T) {
	t.Parallel()
	peertest.Simulate(t, func(t *testing.T) {
		ann, bob := startPeer(t), startPeer(t)
		ignore := func(*peertest.Liar, uint32, wire.DataRequest) []byte { return []byte{} }
		silent := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: peertest.NewLiar(t, nil, ignore).Serve})
		path := ann.Write(t, "film", sharetest.Bytes(4*mib, "film"))
		s := ann.Add(t, path, share.AddOptions{})
		release := ann.HoldUploads(mib)
		options := share.GetOptions{Dir: bob.Folder, Peers: []peer.AddrInfo{ann.AddrInfo(), silent.AddrInfo()}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := make(chan error, 1)
		go func() {
			_, err := bob.Lib.Get(ctx, names.What{Name: s.Name, Publisher: ann.ID()}, options)
			ended <- err
		}()
		stranger := newGroupAsker(t, startPeer(t), bob, []content.ID{s.ID}, 4*mib)
		stranger.awaitServed(t, 1)

		ann.Add(t, path, share.AddOptions{Scope: share.Scope{To: bob.ID()}})
		release()
		time.Sleep(time.Second) // virtual time
		if groups := stranger.countServed(t.Context()); groups > 0 {
			t.Errorf("a stranger still gets %d chunk groups", groups)
		}
		cancel()
		<-ended
	})
}
