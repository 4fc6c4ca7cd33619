package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// pickFromCourse lets Ann offer the directory Course, and Bob accept some of its paths.
func (a *album) pickFromCourse(only ...share.Path) share.Offer {
	a.Helper()
	id := a.offerTo(a.bob.ID(), filepath.Join(a.ann.Folder, "Course"))
	librarytest.AwaitOffer(a.T, a.bob.Lib, a.bob.Lib.Inbox, id, share.OfferWaiting)

	a.check(a.bob.Lib.PickFromOffer(a.Context(), id, only))
	accepted, err := a.bob.Lib.AcceptOffer(id, a.bob.Folder, false)
	a.check(err)
	return accepted
}

// writeNamedFiles gives Ann files that contain their own paths.
func (a *album) writeNamedFiles(paths ...string) {
	for _, p := range paths {
		a.ann.Write(a.T, p, []byte(p))
	}
}

// checkBobHas compares the paths of all files in Bob's folder, including hidden ones.
func (a *album) checkBobHas(want ...string) {
	a.Helper()
	var got []string
	a.check(fs.WalkDir(os.DirFS(a.bob.Folder), ".", func(p string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			got = append(got, p)
		}
		return err
	}))

	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		a.Errorf("Bob has %q, want %q", got, want)
	}
}

func TestPickSavesExactlyItsPaths(t *testing.T) {
	t.Parallel()
	a := startAlbum(t, node.NetworkKey{})
	picked := []string{"Course/week1/slides.pdf", "Course/week2/slides.pdf", "Course/[ab]", "Course/[", "Course/!x", "Course/#x", "Course/top"}
	if runtime.GOOS != "windows" {
		picked = append(picked, "Course/*", "Course/?", "Course/**/a")
	}
	a.writeNamedFiles(picked...)
	a.writeNamedFiles("Course/week3/slides.pdf", "Course/a", "Course/x", "Course/week1/top", "Course/week1/a")

	var only []share.Path
	for _, p := range picked {
		only = append(only, share.Path(p))
	}
	accepted := a.pickFromCourse(only...)
	_, err := a.bob.Lib.Take(t.Context(), accepted, share.TakeOptions{})
	a.check(err)

	a.checkBobHas(picked...)
	if size := int64(len(strings.Join(picked, ""))); accepted.Count != 1 || accepted.Items[0].Name != "Course" || accepted.Size != size {
		t.Errorf("Bob has accepted %+v, want one directory with %d bytes", accepted, size)
	}
}

func TestInterruptedPickResumesBesideTheUsersFolder(t *testing.T) {
	t.Parallel()
	a := startAlbum(t, node.NetworkKey{})
	a.bob.Write(t, "Course/mine", []byte("mine"))
	a.writeNamedFiles("Course/other")
	a.ann.Write(t, "Course/week1/film", sharetest.Bytes(8*content.GroupSize, "film"))
	accepted := a.pickFromCourse("Course/week1/film")

	a.bob.Lib.SetLimits(0, content.GroupSize)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	_, err := a.bob.Lib.Take(ctx, accepted, share.TakeOptions{Progress: func(p share.Progress) {
		if p.Done >= content.GroupSize {
			interrupt()
		}
	}})
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("Take = %v, want it interrupted", err)
	}

	a.bob.Lib.SetLimits(0, 0)
	_, err = a.bob.Lib.Take(t.Context(), accepted, share.TakeOptions{})
	a.check(err)
	a.checkBobHas("Course/mine", "Course (2)/week1/film")
}

func TestPickUpdatesNoCopy(t *testing.T) {
	t.Parallel()
	a := startAlbum(t, node.NetworkKey{})
	for _, version := range []string{"first", "second"} {
		a.ann.Write(t, "Course/notes", []byte(version))
		_, err := a.bob.Lib.Take(t.Context(), a.pickFromCourse("Course/notes"), share.TakeOptions{})
		a.check(err)
	}

	a.checkBobHas("Course/notes", "Course (2)/notes")
}

func TestPickReportsAPathThatTheSenderHasLost(t *testing.T) {
	t.Parallel()
	a := startAlbum(t, node.NetworkKey{})
	a.writeNamedFiles("Course/kept", "Course/lost", "Course/other")
	accepted := a.pickFromCourse("Course/kept", "Course/lost")
	a.check(os.Remove(filepath.Join(a.ann.Folder, "Course", "lost")))

	var tally share.Tally
	_, err := a.bob.Lib.Take(t.Context(), accepted, share.TakeOptions{Counted: func(now share.Tally) { tally = now }})
	if !errors.Is(err, share.ErrPartial) || tally != (share.Tally{Files: 1, Of: 4}) {
		t.Errorf("Take = %v with %s, want ErrPartial with 1 of 4 files", err, tally)
	}
	a.checkBobHas("Course/kept")
}

func TestOnePickedFileCanBeStreamed(t *testing.T) {
	t.Parallel()
	a := startAlbum(t, node.NetworkKey{})
	a.writeNamedFiles("Course/week1/notes", "Course/other")

	var out bytes.Buffer
	_, err := a.bob.Lib.Take(t.Context(), a.pickFromCourse("Course/week1/notes"), share.TakeOptions{Output: &out})
	if err != nil || out.String() != "Course/week1/notes" {
		t.Errorf("Take = %v, and has written %q", err, &out)
	}
}

// Release 0.6.0 has stored an item for each picked path.
func TestPickOfAnEarlierReleaseIsDownloaded(t *testing.T) {
	t.Parallel()
	a := startAlbum(t, node.NetworkKey{})
	atBob := node.Config{NoDHT: true, Dir: t.TempDir()}
	bob, stopBob := librarytest.Start(t, atBob)
	a.bob = bob
	a.check(bob.Connect(t.Context(), a.ann.AddrInfo()))
	a.writeNamedFiles("Course/week1/slides", "Course/week2/slides", "Course/week3/slides")
	a.pickFromCourse("Course/week1/slides", "Course/week2/slides")
	stopBob()

	var stored map[string]any
	path := filepath.Join(atBob.Dir, "offers.json")
	data, err := os.ReadFile(path)
	a.check(errors.Join(err, json.Unmarshal(data, &stored)))
	offer := stored["inbox"].([]any)[0].(map[string]any)
	slides := share.OfferItem{Name: "slides", Kind: share.KindFile, Size: 19, ID: content.Root([]byte("Course/week1/slides")), Private: true}
	offer["items"] = []share.OfferItem{slides, slides}
	offer["count"] = 2
	data, err = json.Marshal(stored)
	a.check(errors.Join(err, os.WriteFile(path, data, 0o600)))

	a.bob, _ = librarytest.Start(t, atBob)
	a.check(a.bob.Connect(t.Context(), a.ann.AddrInfo()))
	_, err = a.bob.Lib.Take(t.Context(), a.bob.Lib.Inbox()[0], share.TakeOptions{Dir: a.bob.Folder})
	a.check(err)

	a.checkBobHas("Course/week1/slides", "Course/week2/slides")
	if rows, err := a.bob.Lib.Activity(t.Context(), 0); len(rows) != 1 || rows[0].Count != 1 || rows[0].Tally.Files != 2 {
		t.Errorf("Bob's activity is %+v, %v, want one directory with two files", rows, err)
	}
}
