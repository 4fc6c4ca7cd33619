package integration

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// writeFiveFiles returns the paths of a file and two directories.
func writeFiveFiles(t *testing.T, p *librarytest.Peer) []string {
	for _, name := range []string{"trip/a", "trip/day/b", "work/c", "work/d"} {
		p.Write(t, name, []byte(name))
	}
	return []string{p.Write(t, "letter", []byte("hello")), filepath.Join(p.Folder, "trip"), filepath.Join(p.Folder, "work")}
}

func checkOnlyRow(t *testing.T, who string, p *librarytest.Peer, want share.Tally) {
	t.Helper()
	rows, err := p.Lib.Activity(t.Context(), 0)
	rows = slices.DeleteFunc(rows, func(a share.Activity) bool { return a.Offer == "" })
	if err != nil || len(rows) != 1 || rows[0].Tally != want {
		t.Fatalf("the activity of %s is %+v, %v; want one row with %s", who, rows, err, want)
	}
	if a := rows[0]; a.Outcome == share.OutcomeDone && a.Picked.Count == 0 && want.IsPartial() {
		t.Errorf("the activity of %s calls %s done", who, want)
	}
}

func TestBothSidesStoreOneOutcome(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		restricted, deleted, deletedLate string
		picked                           []share.Path
		files                            int64
		err                              error
	}{
		"whole":              {files: 5},
		"left out":           {restricted: "trip/a", files: 4},
		"subfolder deleted":  {deleted: "trip/day", files: 4},
		"item deleted":       {deleted: "work", files: 3, err: share.ErrPartial},
		"fails while saving": {deletedLate: "work/c", files: 4, err: share.ErrPartial},
		"picked":             {picked: []share.Path{"trip/day", "work", "work/c"}, files: 3},
		"picked, left out":   {restricted: "trip/a", picked: []share.Path{"trip"}, files: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			atAnn := node.Config{Dir: t.TempDir()}
			atBob := node.Config{Dir: t.TempDir()}
			ann, stopAnn := librarytest.Start(t, atAnn)
			bob, stopBob := librarytest.Start(t, atBob)
			check(ann.Connect(t.Context(), bob.AddrInfo()))
			remove := func(name string) {
				if name != "" {
					check(os.RemoveAll(filepath.Join(ann.Folder, name)))
				}
			}
			paths := writeFiveFiles(t, ann)
			if x.restricted != "" {
				cat, _ := librarytest.Start(t, node.Config{})
				ann.Add(t, filepath.Join(ann.Folder, x.restricted), share.AddOptions{Scope: share.Scope{To: cat.ID()}})
			}
			o, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: paths, To: bob.ID()})
			check(err)
			librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, o.ID, share.OfferWaiting)
			remove(x.deleted)
			if x.picked != nil {
				check(bob.Lib.PickFromOffer(t.Context(), o.ID, x.picked))
			}
			o, err = bob.Lib.AcceptOffer(o.ID, bob.Folder, false)
			check(err)
			_, err = bob.Lib.Take(t.Context(), o, share.TakeOptions{Taken: func(share.Got) { remove(x.deletedLate) }})
			if !errors.Is(err, x.err) {
				t.Fatalf("Take: %v, want %v", err, x.err)
			}
			want := share.Tally{Files: x.files, Of: 5}
			for changed := ann.Lib.OffersChanged(); ann.Lib.Offers()[0].Takers[0].Tally != want; changed = ann.Lib.OffersChanged() {
				select {
				case <-changed:
				case <-time.After(time.Minute):
					t.Fatalf("Ann has %+v, want %s", ann.Lib.Offers(), want)
				}
			}

			stopAnn()
			stopBob()
			ann, _ = librarytest.Start(t, atAnn)
			bob, _ = librarytest.Start(t, atBob)
			sent, received := ann.Lib.Offers()[0].Takers[0].Tally, bob.Lib.Inbox()[0].Tally
			if sent != want || received != want {
				t.Errorf("after a restart, Ann has %s and Bob %s, want %s", sent, received, want)
			}
			checkOnlyRow(t, "Ann", ann, want)
			checkOnlyRow(t, "Bob", bob, want)
		})
	}
}

func TestOutcomeOfALeftOfferStaysHiddenFromItsHolder(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	n := startLeftNet(t, 1<<20)
	bob := n.receiver(t)
	paths := writeFiveFiles(t, n.ann)
	n.ann.Add(t, filepath.Join(n.ann.Folder, "trip/a"), share.AddOptions{Scope: share.Scope{To: n.nas.ID()}})
	want := share.Tally{Files: 4, Of: 5}
	left := n.leave(t, share.SendOptions{Paths: paths})
	checkOnlyRow(t, "Ann", n.ann, want)
	o, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, left.Code), share.ReceiveOptions{})
	if err == nil {
		_, err = bob.Lib.Take(t.Context(), o, share.TakeOptions{Dir: bob.Folder})
	}
	if err != nil {
		t.Fatal(err)
	}
	librarytest.AwaitOffer(t, n.ann.Lib, n.ann.Lib.Offers, left.ID, share.OfferDelivered)
	checkOnlyRow(t, "Ann", n.ann, want)
	checkOnlyRow(t, "Bob", bob, want)
	if held := n.nas.Lib.Offers()[0]; held.Tally.Of+held.Takers[0].Tally.Of > 0 {
		t.Errorf("the holder knows %+v", held)
	}
}
