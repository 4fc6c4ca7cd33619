package download_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

var (
	firstSeed = flag.Uint64("seed", 0, "of the first history")
	histories = flag.Int("histories", 0, "number of histories; 0: one with -seed, and otherwise as many as TESTS asks for")
)

// Ann changes a share at random, and Bob updates his copy after some of her changes. After each complete update, Carl downloads
// the same into a new place, and both must have the same. compareWithFirstDownload lists the exceptions.
//
// A seed does not fix the moment at which a download is cancelled, so a rare failure may need -count 20.
func TestUpdatesEqualAFirstDownload(t *testing.T) {
	runHistories(t, testset.Count(5, 100, 1000), func(h *history) {
		mishaps := []func(){h.cancelAtReport, h.cancelAfterDelay, h.cancelWhileHeld, h.getDuringRewrite}
		if h.oneIn(3) {
			pick(h, mishaps)()
		} else {
			h.updateAndCompare()
		}

		// Most histories have only one habit, because the first fault hides the later ones.
		habits := []func(){h.backUpOrRestore, h.swapDisks, h.editAndUndo, h.updateSomeFiles}
		if !h.oneIn(4) {
			habit := pick(h, habits)
			habits = []func(){habit, habit, habit}
		}
		mishaps = append(mishaps, habits...)

		for range 6 {
			h.changeAndPublish()
			if h.oneIn(2) {
				pick(h, mishaps)()
			}
			if h.oneIn(2) {
				h.updateAndCompare()
			}
		}
		h.updateAndCompare()
	})
}

// Bob changes modes and times in his copy. They must stay for as long as Ann changes nothing about that file or folder.
func TestUpdatesKeepOwnModesAndTimes(t *testing.T) {
	runHistories(t, testset.Count(2, 30, 300), func(h *history) {
		h.updateAndCompare()

		for range 4 {
			h.adjustCopy()
			if !h.oneIn(3) {
				h.changeAndPublish()
			}
			if h.oneIn(4) {
				h.cancelAfterDelay()
			}
			h.updateAndCompare()
		}
	})
}

// shape is a way to download Ann's files.
type shape struct {
	title   string
	shared  string // Ann adds this path of her folder
	part    names.Path
	include []string
	target  string // the name that Bob chooses; empty: none
	isFile  bool
}

var shapes = []shape{
	{title: "the whole folder", shared: "."},
	{title: "a subfolder under another name", shared: ".", part: fixedDir, target: "data"},
	{title: "the files that match a pattern", shared: ".", include: []string{"*.txt"}},
	{title: "a single shared file", shared: mainFile, isFile: true},
	{title: "one file of a folder", shared: ".", part: mainFile, isFile: true},
}

// history is the state of one random history. Its paths have slashes.
type history struct {
	t      *testing.T
	random *rand.Rand
	steps  []string

	ann, bob, carl person
	name           string // of the share
	shape          shape
	noServe        bool

	publisherState
	receiverState
}

// runHistories runs count histories, unless the flags choose others.
func runHistories(t *testing.T, count int, play func(*history)) {
	t.Parallel()
	first := testset.Seed()
	if *firstSeed != 0 {
		first = *firstSeed
		count = 1
	}
	if *histories != 0 {
		count = *histories
	}

	// Peers are reused, but serve one history at a time, because HoldUploads affects all uploads of a peer.
	idle := make(chan [3]*librarytest.Peer, min(count, testset.Count(2, 6, 6)))
	for range cap(idle) {
		var peers [3]*librarytest.Peer
		for i := range peers {
			peers[i], _ = librarytest.Start(t, node.Config{NoDHT: true})
		}
		idle <- peers
	}

	for i := range uint64(count) {
		seed := first + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			peers := <-idle
			t.Cleanup(func() { idle <- peers })

			h := newHistory(t, seed, peers)
			defer h.finish(seed)
			h.createFolder()
			play(h)
		})
	}
}

func newHistory(t *testing.T, seed uint64, peers [3]*librarytest.Peer) *history {
	h := &history{
		t:       t,
		random:  rand.New(rand.NewPCG(seed, 0)),
		ann:     person{peers[0].Fresh(t), t},
		bob:     person{peers[1].Fresh(t), t},
		carl:    person{peers[2].Fresh(t), t},
		name:    fmt.Sprint("set-", seed),
		shape:   shapes[seed%uint64(len(shapes))],
		noServe: seed%2 == 0,
	}
	h.logStep("Bob wants %s; NoServe is %t", h.shape.title, h.noServe)
	return h
}

// finish prints the steps of a failed history, and ends the shares, so that later histories stay cheap.
func (h *history) finish(seed uint64) {
	if h.t.Failed() {
		h.t.Logf("repeat this history with -seed %d:\n%s", seed, strings.Join(h.steps, "\n"))
	}

	// An error means that the path is not shared.
	h.ann.Lib.Remove(h.t.Context(), h.annPath(h.shape.shared))
	h.bob.Lib.Remove(h.t.Context(), h.bobPath(h.copyName()))
}

func (h *history) logStep(format string, args ...any) {
	h.steps = append(h.steps, fmt.Sprintf(format, args...))
}

func (h *history) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *history) oneIn(n int) bool { return h.random.IntN(n) == 0 }

func pick[T any](h *history, choices []T) T { return choices[h.random.IntN(len(choices))] }

// copyName returns the name of the file or folder that a download creates.
func (h *history) copyName() string {
	switch {
	case h.shape.target != "":
		return h.shape.target
	case h.shape.part != "":
		return path.Base(string(h.shape.part))
	}
	return h.name
}

// findOriginal returns Ann's path for a path on Bob's disk, or "" if that is outside the copy.
func (h *history) findOriginal(local string) string {
	top, rest, _ := strings.Cut(local, "/")
	if top != h.copyName() {
		return ""
	}
	return path.Join(h.shape.shared, string(h.shape.part), rest)
}

// chooseOptions returns the options with which p downloads into the directory dir.
func (h *history) chooseOptions(p person, dir string) share.GetOptions {
	o := share.GetOptions{
		Peers:   h.ann.asPeers(),
		From:    h.ann.ID(),
		Dir:     p.path(dir),
		Path:    h.shape.part,
		Include: h.shape.include,
		Force:   h.shape.isFile,
		NoServe: h.noServe,
	}
	if h.shape.target != "" {
		o.Target = p.path(path.Join(dir, h.shape.target))
	}
	return o
}
