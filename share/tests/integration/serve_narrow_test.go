package integration

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestWhoMayHaveAShareChangesInTheMiddle changes the scope of a share during a download. Only peers in the
// new scope get the rest.
func TestWhoMayHaveAShareChangesInTheMiddle(t *testing.T) {
	t.Parallel()
	film := sharetest.Bytes(4<<20, "film")
	for name, test := range map[string]struct {
		change func(t *testing.T, sharer *librarytest.Peer, path string, id content.ID, getter peer.ID)
		want   error
	}{
		"the peer is blocked": {func(t *testing.T, sharer *librarytest.Peer, _ string, _ content.ID, getter peer.ID) {
			try(t, sharer.Lib.Block(getter, content.ID{}))
		}, report.ErrRefused},
		"the peer is blocked in the file": {func(t *testing.T, sharer *librarytest.Peer, _ string, _ content.ID, getter peer.ID) {
			try(t, os.WriteFile(filepath.Join(sharer.Dir(), "trust.txt"), []byte("version 1\nblock "+getter.String()+" since 2026-01-02\n"), 0o600))
			time.Sleep(2 * time.Second) // the file is read once a second
		}, report.ErrRefused},
		"the content is blocked": {func(t *testing.T, sharer *librarytest.Peer, _ string, id content.ID, _ peer.ID) {
			try(t, sharer.Lib.Block("", id))
		}, fetch.ErrNotHeld},
		"the share is removed": {func(t *testing.T, sharer *librarytest.Peer, path string, _ content.ID, _ peer.ID) {
			_, err := sharer.Lib.Remove(t.Context(), path)
			try(t, err)
		}, fetch.ErrNotHeld},
		"the share is for somebody else": {func(t *testing.T, sharer *librarytest.Peer, path string, _ content.ID, _ peer.ID) {
			_, err := sharer.Lib.Add(t.Context(), path, share.AddOptions{Scope: report.Scope{To: sharer.ID()}})
			try(t, err)
		}, fetch.ErrNotHeld},
		"the share is unlisted": {func(t *testing.T, sharer *librarytest.Peer, path string, _ content.ID, _ peer.ID) {
			_, err := sharer.Lib.Add(t.Context(), path, share.AddOptions{Scope: report.Scope{Unlisted: true}})
			try(t, err)
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			peertest.Simulate(t, func(t *testing.T) {
				sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
				getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
				path := sharer.Write(t, "film.mkv", film)
				id := sharer.Add(t, path, share.AddOptions{}).ID
				try(t, getter.Connect(t.Context(), sharer.AddrInfo()))
				release := sharer.HoldUploads(content.GroupSize)
				source, err := fetch.NewEngine(getter.Node, nil, nil).OpenRemote(t.Context(), sharer.ID(), nil)
				if err != nil {
					t.Fatal(err)
				}
				defer source.Close()
				change := sync.OnceFunc(func() { test.change(t, sharer, path, id, getter.ID()) })
				size := int64(len(film))
				err = source.Span(t.Context(), id, size, content.Span{Count: content.GroupCount(size)}, func(index int64, _ []byte) error {
					change()
					release()
					return nil
				})
				if !errors.Is(err, test.want) {
					t.Errorf("the rest: %v, want %v", err, test.want)
				}
			})
		})
	}
}

// try reports an error. It can be called from any goroutine.
func try(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}
