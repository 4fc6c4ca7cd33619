package download_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestABlockEndsADownload blocks the source, or the content, of a running download.
func TestABlockEndsADownload(t *testing.T) {
	t.Parallel()
	film := sharetest.Bytes(16<<20, "film")
	for name, block := range map[string]func(l *share.Library, p peer.ID, id content.ID) error{
		"source":  func(l *share.Library, p peer.ID, _ content.ID) error { return l.Block(p, content.ID{}) },
		"content": func(l *share.Library, _ peer.ID, id content.ID) error { return l.Block("", id) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
			getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
			id := sharer.Add(t, sharer.Write(t, "film.mkv", film), share.AddOptions{}).ID
			sharer.Lib.SetLimits(1<<20, 0) // so that the block comes during the download
			blocked := false
			_, err := getter.Get(t, id.String(), share.GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, Progress: func(p report.Progress) {
				if p.Phase == report.PhaseFetching && p.Done > 0 && !blocked {
					blocked = true
					if err := block(getter.Lib, sharer.ID(), id); err != nil {
						t.Error(err)
					}
				}
			}})
			if !errors.Is(err, report.ErrBlocked) {
				t.Errorf("Get = %v, want %v", err, report.ErrBlocked)
			}
		})
	}
}

// TestNobodyIsDealtWithWhileABlockCantBeRead also checks that the book is not changed.
func TestNobodyIsDealtWithWhileABlockCantBeRead(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	sharer.Write(t, "plan.txt", []byte("plan"))
	s := sharer.Add(t, filepath.Join(sharer.Folder, "plan.txt"), share.AddOptions{})
	book := filepath.Join(getter.Dir(), "trust.txt")
	for name, text := range map[string]string{
		"a cut ID": "version 1\n" + "block " + sharer.ID().String()[:30] + "\n", "no ID": "version 1\n" + "block\n", "zeros": strings.Repeat("\x00", 300),
	} {
		if err := os.WriteFile(book, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, what := range []string{"plan.txt", s.ID.String()} {
			if _, err := getter.Get(t, what, share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{sharer.AddrInfo()}}); !errors.Is(err, share.ErrBadBook) {
				t.Errorf("%s: get %s = %v, want ErrBadBook", name, what, err)
			}
		}
		if trust, err := getter.Lib.Trust(); err != nil || len(trust.Problems) != 1 {
			t.Errorf("%s: the book tells %q, %v", name, trust.Problems, err)
		}
		sharetest.MustHold(t, book, []byte(text))
	}
	if err := os.Remove(book); err != nil {
		t.Fatal(err)
	}
	if _, err := getter.Get(t, "plan.txt", share.GetOptions{NoServe: true}); err != nil {
		t.Errorf("without the book: %v", err)
	}
}
