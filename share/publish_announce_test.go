package share

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func keysAt(t *testing.T, l *Library, path string) publish.Keys {
	t.Helper()
	k, err := l.publisher.KeysOf(sharedAt(t, l, path))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// hexKeys returns the keys in hexadecimal, sorted, so that they can be compared.
func hexKeys(keys []multihash.Multihash) []string {
	out := []string{}
	for _, k := range keys {
		out = append(out, k.HexString())
	}
	return out
}

func sortedKeys(keys []multihash.Multihash) []string {
	return slices.Sorted(slices.Values(hexKeys(keys)))
}

func TestKeysOfAShare(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := sharetest.MakeFiles(t, filepath.Join(t.TempDir(), "album"), "mm", "a/lll", "empty/", "s")
	sharetest.WriteFile(t, dir, "twin1", "the same")
	sharetest.WriteFile(t, dir, "twin2", "the same")
	file := sharetest.WriteFile(t, t.TempDir(), "Report.pdf", "x")

	s := addTo(t, l, file, AddOptions{})
	k := keysAt(t, l, file)
	if want := hexKeys([]multihash.Multihash{names.Name("report.PDF").Key(), s.ID.Multihash()}); !cmp.Equal(hexKeys(k.First), want) || len(k.Files) != 0 || k.Reach != node.ReachAll {
		t.Errorf("keys of a file: %+v", k)
	}

	s = addTo(t, l, dir, AddOptions{Scope: report.Scope{Unlisted: true}})
	k = keysAt(t, l, dir)
	var want []multihash.Multihash // the largest first, each once, without the listing
	for _, data := range []string{"the same", "a/lll", "mm", "s"} {
		want = append(want, content.Root([]byte(data)).Multihash())
	}
	if !cmp.Equal(hexKeys(k.Files), hexKeys(want)) || !cmp.Equal(hexKeys(k.First), hexKeys([]multihash.Multihash{names.Name("album").Key(), s.ID.Multihash()})) {
		t.Errorf("keys of a directory: %+v", k)
	}
	for _, inner := range []names.Name{"mm", "lll", "twin1"} {
		if slices.Contains(hexKeys(append(k.First, k.Files...)), inner.Key().HexString()) {
			t.Errorf("the inner name %s is announced", inner)
		}
	}

	addTo(t, l, dir, AddOptions{Scope: report.Scope{LANOnly: true}})
	k = keysAt(t, l, dir)
	if k.Reach != node.ReachLAN {
		t.Errorf("a share for the LAN only reaches %v", k.Reach)
	}
}

func TestSweepHasEveryShareButThoseForTheLAN(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	public := addTo(t, l, sharetest.MakeFiles(t, filepath.Join(dir, "public"), "a", "b"), AddOptions{})
	addTo(t, l, sharetest.MakeFiles(t, filepath.Join(dir, "private"), "c"), AddOptions{Scope: report.Scope{LANOnly: true}})
	bound := addTo(t, l, sharetest.WriteFile(t, dir, "bound", "d"), AddOptions{Scope: report.Scope{To: sharetest.ID(t, sharetest.Key(t, 7))}})
	var failed error
	got := slices.Collect(l.publisher.SweptKeys(&failed))
	want := []multihash.Multihash{
		names.Name("public").Key(), public.ID.Multihash(), content.Root([]byte("a")).Multihash(), content.Root([]byte("b")).Multihash(),
		names.Name("bound").Key(), bound.ID.Multihash(),
		names.WordKey("public"), names.WordKey("bound"),
	}
	if failed != nil || !cmp.Equal(sortedKeys(got), sortedKeys(want)) {
		t.Errorf("the sweep gets %q, %v, want %q", sortedKeys(got), failed, sortedKeys(want))
	}
	for range l.publisher.SweptKeys(&failed) { // a sweep that ends early
		break
	}
}

func TestWithdrawKeepsKeysThatOtherSharesNeed(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	album := sharetest.MakeFiles(t, filepath.Join(dir, "album"), "a", "b", "c")
	one := addTo(t, l, album, AddOptions{})
	addTo(t, l, sharetest.WriteFile(t, dir, "alone", "a"), AddOptions{})                                                     // has one content of the album
	addTo(t, l, sharetest.WriteFile(t, dir, "lan/album", "b"), AddOptions{Scope: report.Scope{LANOnly: true}})               // has another one, and its name
	addTo(t, l, sharetest.MakeFiles(t, filepath.Join(dir, "lan tree"), "c"), AddOptions{Scope: report.Scope{LANOnly: true}}) // has the third one
	k := keysAt(t, l, album)
	if stop, err := l.publisher.UnneededKeys(k); err != nil || len(stop) != 0 {
		t.Errorf("while it is shared, %d keys are unneeded, %v", len(stop), err)
	}
	if err := l.catalog.Remove(sharedAt(t, l, album).Key); err != nil {
		t.Fatal(err)
	}
	// A share that is now for the local network only must not remain announced in the other DHTs.
	want := []multihash.Multihash{names.Name("album").Key(), names.WordKey("album"), one.ID.Multihash(), content.Root([]byte("b")).Multihash(), content.Root([]byte("c")).Multihash()}
	stop, err := l.publisher.UnneededKeys(k)
	if err != nil || !cmp.Equal(sortedKeys(stop), sortedKeys(want)) {
		t.Errorf("unneeded after its removal: %q, %v, want %q", sortedKeys(stop), err, sortedKeys(want))
	}
}

// TestWhatChangedMeanwhileIsNotAnnounced: a share is removed, or restricted to the local network, after its
// keys were read and before the sweep gets them.
func TestWhatChangedMeanwhileIsNotAnnounced(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	var found []publish.Keys
	for _, name := range []string{"kept", "removed", "narrowed", "edited"} {
		path := sharetest.WriteFile(t, t.TempDir(), name, name)
		addTo(t, l, path, AddOptions{})
		found = append(found, keysAt(t, l, path))
		if stop, err := l.publisher.OutdatedKeys(found); name == "kept" && (err != nil || len(stop) > 0) {
			t.Errorf("while nothing changes %d keys are outdated, %v", len(stop), err)
		}
		switch name {
		case "removed":
			if _, err := l.Remove(t.Context(), path); err != nil {
				t.Fatal(err)
			}
		case "narrowed":
			addTo(t, l, path, AddOptions{Scope: report.Scope{LANOnly: true}})
		case "edited":
			sharetest.WriteFile(t, filepath.Dir(path), name, "something else")
			addTo(t, l, path, AddOptions{})
		}
	}
	want := []multihash.Multihash{content.Root([]byte("edited")).Multihash()}
	for _, k := range found[1:3] {
		want = append(append(want, k.First...), k.Words...)
	}
	if stop, err := l.publisher.OutdatedKeys(found); err != nil || !cmp.Equal(sortedKeys(stop), sortedKeys(want)) {
		t.Errorf("%q are outdated, %v, want %q", sortedKeys(stop), err, sortedKeys(want))
	}
}

func TestAddAgainForTheLANOnlyEndsTheAnnouncement(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	path := sharetest.WriteFile(t, t.TempDir(), "a", "x")
	addTo(t, l, path, AddOptions{})
	k := keysAt(t, l, path)
	addTo(t, l, path, AddOptions{Scope: report.Scope{LANOnly: true}})
	if stop, err := l.publisher.UnneededKeys(k); err != nil || len(stop) != 3 { // for the name, its word, and the content
		t.Errorf("%d of two keys are unneeded, %v", len(stop), err)
	}
}

func TestKeysOfALargeDirectoryAreBounded(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	key, err := l.catalog.Begin("/dir")
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < catalog.FilesAnnouncedMax+catalog.BatchMax; i += catalog.BatchMax {
		var files []catalog.HashedFile
		for n := range catalog.BatchMax {
			files = append(files, catalog.HashedFile{Path: fmt.Sprintf("/dir/%d", i+n), Record: catalog.FileRecord{ID: sharetest.NumberID(i + n), Identity: disk.Identity{Size: 10}}})
		}
		if err := l.catalog.PutFiles(key, files); err != nil {
			t.Fatal(err)
		}
	}
	r := catalog.Record{Share: report.Share{Name: "dir", ID: sharetest.NumberID(1), Kind: names.KindDir, Path: "/dir"}, Key: key}
	if err := l.catalog.Finish(&r); err != nil {
		t.Fatal(err)
	}
	if k, err := l.publisher.KeysOf(r); err != nil || len(k.Files) != catalog.FilesAnnouncedMax {
		t.Errorf("keysOf has %d files, %v, want %d", len(k.Files), err, catalog.FilesAnnouncedMax)
	}
}
