package share

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/follow"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// ring is peers that watch a directory "d", and follow that of the next peer.
type ring struct {
	t       *testing.T
	peers   []*testPeer
	records []catalog.Followed
}

// startRing starts n peers. The first followers of them follow into the paths in into, in turn. These are separated by
// spaces, and relative to "d".
func startRing(t *testing.T, n, followers int, into string) *ring {
	r := &ring{t: t}
	for i := range n {
		p, _ := startPeer(t, node.Config{})
		r.peers = append(r.peers, p)
		if os.MkdirAll(r.path(i, "."), 0o755) != nil {
			t.Fatal("can't create the directory")
		}
	}
	places := strings.Fields(into)
	for i := range followers {
		next := r.peers[(i+1)%n]
		f := catalog.Followed{Dir: r.path(i, places[i%len(places)]), Name: "d", Publisher: next.ID(), Peers: []peer.AddrInfo{next.AddrInfo()}}
		if err := r.peers[i].lib.catalog.PutFollowed(&f); err != nil {
			t.Fatal(err)
		}
		r.records = append(r.records, f)
	}
	return r
}

func (r *ring) path(i int, name string) string {
	return filepath.Join(r.peers[i].dir, "top", "d", name)
}

func (r *ring) write(i int, name, text string) {
	(&following{t: r.t}).write(r.path(i, "."), tree{name: text})
}

// run lets all peers publish and update several times. It returns the errors of the last round, and the number of
// files and directories.
func (r *ring) run(rounds int, watch bool) (entries int, last error) {
	for range rounds {
		last = nil
		for i, p := range r.peers {
			addTo(r.t, p.lib, r.path(i, "."), AddOptions{Watch: watch})
		}
		for i := range r.records {
			_, err := r.peers[i].lib.follower.UpdateDir(r.t.Context(), &r.records[i], 0, nil)
			last = errors.Join(last, err)
		}
	}
	for i := range r.peers {
		filepath.WalkDir(r.path(i, "."), func(string, fs.DirEntry, error) error { entries++; return nil })
	}
	return entries, last
}

func TestCirclesOfFollowersEnd(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, into  string
		peers       int
		file        string // each peer edits it; empty: there are no files
		followFirst bool
		long        bool
	}{
		{name: "same directory", into: ".", peers: 2, file: "f"},
		{name: "follow before watch", into: ".", peers: 2, file: "f", followFirst: true, long: true},
		{name: "three", into: ".", peers: 3, file: "f", long: true},
		{name: "empty and nested", into: "in", peers: 2, long: true},
		{name: "file in the followed part", into: "in", peers: 3, file: "in/f", long: true},
		{name: "share in the followed directory", into: ".. d/in", peers: 2, file: "f", long: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.long {
				testset.Long(t, "runs many updates")
			}
			t.Parallel()
			r := startRing(t, tt.peers, tt.peers, tt.into)
			if tt.followFirst {
				r.run(1, false)
			}
			for i := range r.peers {
				if tt.file != "" {
					r.write(i, tt.file, r.peers[i].ID().String())
				}
			}
			before, _ := r.run(testset.Count(3, 8, 8), true)
			after, err := r.run(tt.peers, true)
			if stopped := errors.As(err, new(*follow.Question)) || errors.As(err, new(*follow.NestedError)); after != before || !stopped {
				t.Errorf("%d entries have become %d, and the updates return %v", before, after, err)
			}
		})
	}
}

func TestFollowedDirectoryCanBeWatchedWithoutACircle(t *testing.T) {
	t.Parallel()
	r := startRing(t, 2, 1, ".")
	r.write(0, "same", "on both")
	r.write(1, "same", "on both")
	_, err := r.run(1, true)
	question, asked := errors.AsType[*follow.Question](err)
	if !asked {
		t.Fatalf("the update with this peer's own file returns %v, want a question", err)
	}
	question.Accept(&r.records[0])
	r.run(1, true)
	r.write(0, "mine", "mine")
	r.write(1, "a/a/a/new", "new")
	if _, err := r.run(2, true); err != nil {
		t.Errorf("later updates return %v", err)
	}
	if got, err := os.ReadFile(r.path(0, "a/a/a/new")); string(got) != "new" {
		t.Errorf("the new file has %q, %v", got, err)
	}
}
