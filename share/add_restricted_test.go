package share

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/add/sealing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestFolderLeavesOutWhatIsRestrictedInEitherOrder(t *testing.T) {
	t.Parallel()
	forBob := AddOptions{Scope: Scope{To: sharetest.ID(t, sharetest.Key(t, 7))}}
	for _, order := range []string{"folder first", "folder last", "after rm", "folder widened"} {
		t.Run(order, func(t *testing.T) {
			ann, _ := startPeer(t, node.Config{NoDHT: true})
			docs := filepath.Dir(ann.write(t, "docs/menu.txt", []byte("soup")))
			restricted := []string{ann.write(t, "docs/letter.txt", []byte("dear bob")), filepath.Dir(ann.write(t, "docs/work/bob/pay.txt", []byte("100")))}
			switch order {
			case "folder first":
				ann.add(t, docs, AddOptions{})
				ann.write(t, "docs/never added.txt", []byte("new"))
			case "folder widened":
				ann.add(t, docs, forBob)
			}
			for _, path := range restricted {
				ann.add(t, path, forBob)
				if order != "after rm" {
					continue
				}
				if _, err := ann.lib.Remove(t.Context(), path); err != nil {
					t.Fatal(err)
				}
			}
			if order != "folder first" {
				ann.add(t, docs, AddOptions{DropRestrictions: true})
			}
			r, _, _ := ann.lib.catalog.ByPath(docs)
			if got := listedPaths(t, ann.lib, r.ID); !slices.Equal(got, []names.Path{"menu.txt", "work"}) || r.Files != 1 || r.ProblemCount != 2 {
				t.Errorf("the folder lists %q, and is %+v", got, r.Share)
			}
			if _, has, _ := ann.lib.catalog.File(r.Key, restricted[0]); has {
				t.Error("the folder serves the letter by its ID")
			}
			os.Remove(filepath.Join(docs, "never added.txt"))
			if same, err := ann.lib.Unchanged(t.Context(), docs); !same {
				t.Errorf("Unchanged = false, %v", err)
			}
		})
	}
}

func TestOwnPathWidensAWholeFolder(t *testing.T) {
	t.Parallel()
	ann, _ := startPeer(t, node.Config{NoDHT: true})
	forBob := AddOptions{Scope: Scope{To: sharetest.ID(t, sharetest.Key(t, 7))}}
	inner := filepath.Dir(ann.write(t, "album/inner/a.jpg", []byte("a")))
	album := filepath.Dir(ann.write(t, "album/b.jpg", []byte("b")))
	ann.add(t, album, forBob)
	if s := ann.add(t, inner, AddOptions{}); s.Files != 1 {
		t.Errorf("the inner folder is %+v", s)
	}
	if err := os.Rename(album, album+"2"); err != nil {
		t.Fatal(err)
	}
	if s := ann.add(t, album+"2", AddOptions{MovedFrom: album}); s.Files != 2 {
		t.Errorf("the moved folder is %+v", s)
	}
}

func TestSentFolderLeavesOutWhatIsRestricted(t *testing.T) {
	t.Parallel()
	ann, _ := startPeer(t, node.Config{NoDHT: true})
	docs := filepath.Dir(ann.write(t, "docs/menu.txt", []byte("soup")))
	ann.add(t, ann.write(t, "docs/letter.txt", []byte("dear bob")), AddOptions{Scope: Scope{To: sharetest.ID(t, sharetest.Key(t, 7))}})
	if _, err := ann.lib.Send(t.Context(), SendOptions{Paths: []string{filepath.Join(docs, "menu.txt")}}); err != nil { // this restricts nothing
		t.Fatal(err)
	}
	o, err := ann.lib.Send(t.Context(), SendOptions{Paths: []string{docs}})
	if err != nil {
		t.Fatal(err)
	}
	checkOfferedPaths(t, ann.lib, o.ID, "menu.txt")

	check, err := ann.lib.adder.NewEntryCheck(t.Context(), docs)
	if err != nil {
		t.Fatal(err)
	}
	_, problems, err := sealing.SealAsShared(t.Context(), ann.lib.access, docs, sealing.Selection{Check: check}, io.Discard, nil)
	if err != nil || len(problems.First) != 1 || problems.First[0].Path != "letter.txt" {
		t.Errorf("sealing left out %v, %v, want the letter", problems, err)
	}
}

func TestSealedFolderLeavesOutARestrictedFileButNotItsCopy(t *testing.T) {
	t.Parallel()
	ann, _ := startPeer(t, node.Config{NoDHT: true})
	ann.add(t, ann.write(t, "letter.txt", []byte("dear bob")), AddOptions{Scope: Scope{To: sharetest.ID(t, sharetest.Key(t, 7))}})
	docs := filepath.Dir(ann.write(t, "docs/copy.txt", []byte("dear bob")))
	if err := os.Rename(filepath.Join(ann.dir, "letter.txt"), filepath.Join(docs, "moved.txt")); err != nil {
		t.Fatal(err)
	}

	check, err := ann.lib.adder.NewEntryCheck(t.Context(), docs)
	if err != nil {
		t.Fatal(err)
	}
	_, problems, err := sealing.SealAsShared(t.Context(), ann.lib.access, docs, sealing.Selection{Check: check}, io.Discard, nil)
	if err != nil || len(problems.First) != 1 || problems.First[0].Path != "moved.txt" {
		t.Errorf("sealing left out %v, %v, want moved.txt", problems, err)
	}
}
