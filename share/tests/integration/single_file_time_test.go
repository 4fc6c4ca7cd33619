package integration

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// scanTime has no more digits than Windows stores.
var scanTime = time.Unix(1e9, 123_456_700)

// writeScan writes a file with scanTime and this mode.
func writeScan(t *testing.T, p *librarytest.Peer, name string, mode fs.FileMode) string {
	t.Helper()
	path := p.Write(t, name, []byte(name))
	if err := errors.Join(os.Chmod(path, mode), os.Chtimes(path, scanTime, scanTime)); err != nil {
		t.Fatal(err)
	}
	return path
}

func mustHaveTimeAndMode(t *testing.T, path string, mtime time.Time, mode fs.FileMode) {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}

	if !info.ModTime().Equal(mtime) {
		t.Errorf("%s has the time %s, want %s", path, info.ModTime(), mtime)
	}
	if info.Mode() != mode && runtime.GOOS != "windows" {
		t.Errorf("%s has the mode %v, want %v", path, info.Mode(), mode)
	}
}

// singleFileModes has the modes of originals, and of their copies before the umask.
var singleFileModes = map[string]struct{ original, copy fs.FileMode }{
	"plain":           {0o666, 0o644},
	"program":         {0o744, 0o755},
	"private":         {0o640, 0o600},
	"private-program": {0o750, 0o700},
}

func TestGetGivesASingleFileItsTime(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	seeder, _ := librarytest.Start(t, node.Config{NoDHT: true})

	for name, modes := range singleFileModes {
		s := ann.Add(t, writeScan(t, ann, name, modes.original), share.AddOptions{})
		mustGet := func(getter, source *librarytest.Peer, what string) {
			got, err := getter.Get(t, what, share.GetOptions{Peers: []peer.AddrInfo{source.AddrInfo()}})
			if err != nil {
				t.Fatal(err)
			}
			mustHaveTimeAndMode(t, got.Path, scanTime, modes.copy&^sharetest.Umask(t))
		}

		mustGet(seeder, ann, name)
		for _, what := range []string{name, s.ID.String()} {
			bob, stop := librarytest.Start(t, node.Config{NoDHT: true})
			mustGet(bob, seeder, what)
			stop()
		}
	}
}

func TestAddPublishesANewTimeOfASingleFile(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	path := writeScan(t, ann, "scan.pdf", 0o644)
	ann.Add(t, path, share.AddOptions{})

	for i, isListed := range []bool{false, true} {
		touched := scanTime.AddDate(1+i, 0, 0)
		if err := os.Chtimes(path, touched, touched); err != nil {
			t.Fatal(err)
		}
		if isListed { // List records the new time, so that Add finds the file unchanged
			for range ann.Lib.List(t.Context()) {
			}
		}
		ann.Add(t, path, share.AddOptions{})

		target := filepath.Join(t.TempDir(), "scan.pdf")
		if _, err := bob.Get(t, "scan.pdf", share.GetOptions{Target: target, NoServe: true, Peers: []peer.AddrInfo{ann.AddrInfo()}}); err != nil {
			t.Fatal(err)
		}
		mustHaveTimeAndMode(t, target, touched, 0o644&^sharetest.Umask(t))
	}
}

func TestSendGivesASingleFileItsTime(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	bob := n.receiver(t)
	var paths []string
	for name, modes := range singleFileModes {
		paths = append(paths, writeScan(t, n.ann, name, modes.original))
	}

	mustTake := func(offer report.Offer) (dir string) {
		dir = t.TempDir()
		if _, err := bob.Lib.Take(t.Context(), offer, share.TakeOptions{Dir: dir}); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	mustReceive := func(made report.Offer) report.Offer {
		offer, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, made.Code), share.ReceiveOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return offer
	}

	for _, to := range []peer.ID{"", bob.ID()} {
		made, err := n.ann.Lib.Send(t.Context(), share.SendOptions{Paths: paths, To: to})
		if err != nil {
			t.Fatal(err)
		}

		var dir string
		if to == "" {
			dir = mustTake(mustReceive(made))
		} else {
			librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, made.ID, report.OfferWaiting)
			accepted, err := bob.Lib.AcceptOffer(made.ID, bob.Folder, false)
			if err != nil {
				t.Fatal(err)
			}
			dir = mustTake(accepted)
		}
		for name, modes := range singleFileModes {
			mustHaveTimeAndMode(t, filepath.Join(dir, name), scanTime, modes.copy&^sharetest.Umask(t))
		}
	}

	left := n.leave(t, share.SendOptions{Paths: []string{filepath.Join(n.ann.Folder, "plain")}})
	mustHaveTimeAndMode(t, filepath.Join(mustTake(mustReceive(left)), "plain"), scanTime, 0o644&^sharetest.Umask(t))
}

func TestReplacedSingleFileKeepsItsMode(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ann.Add(t, writeScan(t, ann, "scan.pdf", 0o644), share.AddOptions{})

	for _, mode := range []fs.FileMode{0o664, 0o755, 0o600} {
		path := bob.Write(t, "scan.pdf", []byte("old"))
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}

		if _, err := bob.Get(t, "scan.pdf", share.GetOptions{Force: true, NoServe: true, Peers: []peer.AddrInfo{ann.AddrInfo()}}); err != nil {
			t.Fatal(err)
		}
		mustHaveTimeAndMode(t, path, scanTime, mode)
	}
}
