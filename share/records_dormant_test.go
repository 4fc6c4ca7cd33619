package share

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// recordForPin makes the record of a new pin, and checks how many bytes of the files it has read.
func recordForPin(t *testing.T, l *Library, path string, wantRead int) Share {
	t.Helper()
	settle()
	before := l.files.Hashed.Load()
	made, _, err := RecordsOf(l).MakeForPin(t.Context(), report.Owner{Kind: report.OwnerPin, ID: rand.Text()}, path, false, Backup{})
	if err != nil {
		t.Fatal(err)
	}

	if read := l.files.Hashed.Load() - before; read != int64(wantRead) {
		t.Errorf("the pin has read %d bytes, want %d", read, wantRead)
	}
	return made
}

func makeDormant(t *testing.T, l *Library, s Share) {
	t.Helper()
	if err := RecordsOf(l).MakeDormant(s.Owner, s.Path); err != nil {
		t.Fatal(err)
	}
}

func TestPinAfterRestartReadsOnlyChangedFilesAndServesAll(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	const size = 3 * content.GroupSize
	home := t.TempDir()
	ann, stop := startPeer(t, node.Config{Dir: home, NoDHT: true})
	single := ann.write(t, "single.mp4", slices.Repeat([]byte("s"), size))
	trip := filepath.Dir(ann.write(t, "Trip/film.mp4", slices.Repeat([]byte("f"), size)))
	plan := ann.write(t, "Trip/plan.txt", []byte("monday"))
	gone := ann.write(t, "Trip/gone.txt", []byte("gone"))
	makeDormant(t, ann.lib, recordForPin(t, ann.lib, single, size))
	makeDormant(t, ann.lib, recordForPin(t, ann.lib, trip, size+len("mondaygone")))
	stop()

	ann, _ = startPeer(t, node.Config{Dir: home, NoDHT: true})
	makeDormant(t, ann.lib, recordForPin(t, ann.lib, trip, 0))
	if err := errors.Join(os.WriteFile(plan, []byte("friday"), 0o644), os.Remove(gone)); err != nil {
		t.Fatal(err)
	}
	pins := []Share{recordForPin(t, ann.lib, single, 0), recordForPin(t, ann.lib, trip, len("friday"))}

	if fresh := recordForPin(t, openUnsynced(t), trip, size+len("friday")); fresh.ID != pins[1].ID || fresh.Attrs != pins[1].Attrs {
		t.Errorf("the version is %v, but a new device makes %v", pins[1], fresh)
	}
	nas, _ := startPeer(t, node.Config{NoDHT: true})
	for _, s := range pins {
		nas.hold(t, s.ID, ann.from(s))
	}
}

func TestDormantRecordServesAndShowsNothing(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, "film", string(make([]byte, 2*content.GroupSize)))
	s := recordForPin(t, l, dir, 2*content.GroupSize)
	film, _, _ := l.catalog.File(rowAt(t, l, dir).Key, filepath.Join(dir, "film"))
	makeDormant(t, l, s)

	for _, id := range []content.ID{s.ID, s.Attrs, film.ID} {
		if _, err := l.files.Open(t.Context(), id, func(catalog.Record) bool { return true }); !errors.Is(err, ErrNotShared) {
			t.Errorf("Open(%s) = %v, want ErrNotShared", id, err)
		}
		if has, _ := l.catalog.Has(id); has {
			t.Errorf("the catalog claims to have %s", id)
		}
	}
	for row := range l.List(t.Context()) {
		t.Errorf("the list has %s", row.Path)
	}
	if listings, _ := os.ReadDir(catalog.ListingDir(l.dir)); len(listings) > 0 {
		t.Errorf("the listings %v have stayed", listings)
	}

	if err := RecordsOf(l).SweepDormant(func(id content.ID) bool { return id == s.ID }); err != nil {
		t.Fatal(err)
	}
	makeDormant(t, l, recordForPin(t, l, dir, 0))
	if err := RecordsOf(l).SweepDormant(func(content.ID) bool { return false }); err != nil {
		t.Fatal(err)
	}
	left, _ := l.catalog.CountRecords()
	if left["shares"]+left["files"]+left["contents"]+left["outboards"]+left["dormant"] > 0 {
		t.Errorf("after the sweep, the catalog has %v", left)
	}
}

func rowAt(t *testing.T, l *Library, path string) catalog.Record {
	t.Helper()
	r, ok, err := l.catalog.RowAt(path)
	if !ok {
		t.Fatalf("%s has no row: %v", path, err)
	}
	return r
}

func TestOnlyTheNewestPinOfAPathBecomesDormant(t *testing.T) {
	t.Parallel()
	for _, order := range [][]int{{0, 1}, {1, 0}} {
		l := openUnsynced(t)
		dir := t.TempDir()
		sharetest.WriteFile(t, dir, "plan", "monday")
		older := recordForPin(t, l, dir, len("monday"))
		sharetest.WriteFile(t, dir, "plan", "friday")
		pins := []Share{older, recordForPin(t, l, dir, len("friday"))}
		for _, i := range order {
			makeDormant(t, l, pins[i])
		}

		recordForPin(t, l, dir, 0)
		if left, _ := l.catalog.CountRecords(); left["shares"] != 1 {
			t.Errorf("after ending them in the order %v, the catalog has %d records, want 1", order, left["shares"])
		}
	}
}

func TestPinReadsAFileAgainThatAShareHasFoundDamaged(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, "plan", "monday")
	makeDormant(t, l, recordForPin(t, l, dir, len("monday")))

	addTo(t, l, dir, AddOptions{})
	f := catalog.File{Path: filepath.Join(dir, "plan"), Share: sharedAt(t, l, dir).Key}
	f.FileRecord, _, _ = l.catalog.File(f.Share, f.Path)
	f.Modified = true
	if err := l.catalog.UpdateFile(f); err != nil {
		t.Fatal(err)
	}
	recordForPin(t, l, dir, len("monday"))
}

func TestPinLeavesOutADormantFileThatIsRestrictedNow(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, "Trip/plan", "monday")
	sharetest.WriteFile(t, dir, "Trip/passport", "face")
	trip := filepath.Join(dir, "Trip")
	otherName := filepath.Join(dir, "passport")
	if err := os.Link(filepath.Join(trip, "passport"), otherName); err != nil {
		t.Fatal(err)
	}
	if file, _ := disk.Identify(otherName); file.Ino == 0 {
		t.Skip("this disk does not show that two names are one file")
	}
	makeDormant(t, l, recordForPin(t, l, trip, len("mondayface")))

	addTo(t, l, otherName, AddOptions{Scope: Scope{To: direct(t).ID}})
	if got := listedPaths(t, l, recordForPin(t, l, trip, 0).ID); !slices.Equal(got, []names.Path{"plan"}) {
		t.Errorf("the pin has %q, want only the plan", got)
	}
}

func TestEndedPinWithdrawsAFileThatItKeptAnnounced(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 1)
	helper, bob := net[0], net[1] // a bootstrap peer stores its own record only when it is asked for the key

	for text, hasEnded := range map[string]bool{"monday": false, "friday": true} {
		key := content.Root([]byte(text)).Multihash()
		pin := recordForPin(t, helper.lib, filepath.Dir(helper.write(t, text+"/plan", []byte(text))), len(text))
		if err := errors.Join(helper.KeepProviding(key), helper.lib.publisher.WithdrawKeys([]multihash.Multihash{key})); err != nil {
			t.Fatal(err)
		}
		if hasEnded {
			makeDormant(t, helper.lib, pin)
		}

		if providers := slices.Collect(bob.FindProviders(t.Context(), key)); (len(providers) == 0) != hasEnded {
			t.Errorf("the pin has ended: %v, and its file has the providers %v", hasEnded, providers)
		}
	}
}

func TestPinWithTooManyChangesForOneTransaction(t *testing.T) {
	t.Parallel()
	testset.Long(t, "writes 8,100 files")
	l := openUnsynced(t)
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "z")
	makeDormant(t, l, recordForPin(t, l, dir, 2))
	pinAndCount := func(wantRead, wantFiles int) {
		t.Helper()
		makeDormant(t, l, recordForPin(t, l, dir, wantRead))
		if left, _ := l.catalog.CountRecords(); left["shares"] != 1 || left["files"] != wantFiles {
			t.Errorf("the catalog has %v, want one record with %d files", left, wantFiles)
		}
	}

	const count = 8100
	for i := range count {
		sharetest.WriteFile(t, dir, fmt.Sprintf("m/%d", i), "m")
	}
	pinAndCount(count, count+2)
	pinAndCount(0, count+2)

	if err := os.RemoveAll(filepath.Join(dir, "m")); err != nil {
		t.Fatal(err)
	}
	pinAndCount(0, 2)
}

func TestPinTakesNoDoubtedHashFromALiveRecord(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, "plan", "monday")
	first := recordForPin(t, l, dir, len("monday"))

	addTo(t, l, dir, AddOptions{})
	f := catalog.File{Path: filepath.Join(dir, "plan"), Share: sharedAt(t, l, dir).Key}
	f.FileRecord, _, _ = l.catalog.File(f.Share, f.Path)
	f.Modified = true
	if err := errors.Join(l.catalog.UpdateFile(f), l.adder.Remove(f.Share)); err != nil {
		t.Fatal(err)
	}

	second := recordForPin(t, l, dir, len("monday")) // the first pin has not noticed the damage
	makeDormant(t, l, second)
	recordForPin(t, l, first.Path, len("monday"))
}
