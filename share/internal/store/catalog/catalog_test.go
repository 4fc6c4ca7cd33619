package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"go.etcd.io/bbolt"
)

func newCatalog(t *testing.T) *Catalog {
	t.Helper()
	return reopen(t, filepath.Join(t.TempDir(), "catalog.db"))
}

// reopen opens the catalog at path until the test ends.
func reopen(t *testing.T, path string) *Catalog {
	t.Helper()
	c, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// numberFile is a file of one group whose content is sharetest.NumberID(n).
func numberFile(path string, n int) HashedFile {
	return HashedFile{Path: path, Record: FileRecord{ID: sharetest.NumberID(n), Identity: disk.Identity{Ino: uint64(n), Size: 10}}}
}

// largeFile is a file of many groups with an outboard that is made up.
func largeFile(path string, n int, size int64) HashedFile {
	o := content.NewOutboard(size)
	for i := range o.Groups() {
		var cv content.CV
		binary.BigEndian.PutUint64(cv[:], uint64(n)<<32|uint64(i))
		o.Set(i, cv)
	}
	f := numberFile(path, n)
	f.Record.Identity.Size = size
	f.Outboard = o
	return f
}

// putShareOf makes a live share of files at path.
func putShareOf(t *testing.T, c *Catalog, path string, name names.Name, id content.ID, files ...HashedFile) Record {
	t.Helper()
	key, err := c.Begin(path)
	if err != nil {
		t.Fatal(err)
	}
	for len(files) > 0 {
		n := min(len(files), BatchMax)
		if err := c.PutFiles(key, files[:n]); err != nil {
			t.Fatal(err)
		}
		files = files[n:]
	}
	r := Record{Share: report.Share{Name: name, ID: id, Kind: names.KindFile, Path: path, State: report.StateShared}, Key: key}
	if err := c.Finish(&r); err != nil {
		t.Fatal(err)
	}
	r.Stage = StageLive
	return r
}

func TestFileRecordRoundTrip(t *testing.T) {
	for _, f := range []FileRecord{
		{},
		{ID: sharetest.NumberID(7), Identity: disk.Identity{Dev: 1, Ino: 2, Size: 3, Mtime: 4, Ctime: 5}, Modified: true},
		{ID: sharetest.NumberID(7), Identity: disk.Identity{Dev: 1, Ino: 2, Size: 3, Mtime: -4, Ctime: disk.CtimeUnknown}},
	} {
		got, err := decodeFileRecord(f.encode())
		if err != nil || got != f {
			t.Errorf("%+v comes back as %+v, %v", f, got, err)
		}
	}
	for _, n := range []int{0, fileRecordLen - 1, fileRecordLen + 1} {
		if _, err := decodeFileRecord(make([]byte, n)); err == nil {
			t.Errorf("a record of %d bytes is taken", n)
		}
	}
}

func TestCatalogKeepsShares(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalog.db")
	c := reopen(t, path)
	key := sharetest.Key(t, 7)
	e := envelopeOf(t, key)
	at := time.Date(2026, 1, 2, 3, 4, 5, 678e6, time.UTC)
	k, err := c.Begin("/a")
	if err != nil {
		t.Fatal(err)
	}
	want := Record{
		Share: report.Share{
			Name: "a", ID: sharetest.NumberID(1), Kind: names.KindFile, Size: 10, Files: 1, Path: "/a", State: report.StateShared,
			Scope: report.Scope{LANOnly: true, Unlisted: true, To: sharetest.ID(t, key)}, Added: at,
		},
		Stage: StageLive, Envelope: &e, Own: true, Seq: 5, Expires: at, Key: k,
	}
	if err := c.Finish(&want); err != nil {
		t.Fatal(err)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	c = reopen(t, path)
	got, ok, err := c.ByPath("/a")
	if err != nil || !ok {
		t.Fatalf("byPath = %v, %v", ok, err)
	}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(Record{})); diff != "" {
		t.Errorf("the record came back differently (-put +got):\n%s", diff)
	}
}

func TestFinishReplacesTheShareAtItsPath(t *testing.T) {
	c := newCatalog(t)
	for i := 1; i <= 3; i++ {
		putShareOf(t, c, "/a", names.Name(fmt.Sprintf("name %d", i)), sharetest.NumberID(i), numberFile("/a", i))
	}
	want := map[string]int{"shares": 1, "paths": 1, "names": 1, "ids": 1, "files": 1, "contents": 1}
	if got := bucketSizes(t, c); !cmp.Equal(got, want) {
		t.Errorf("after three shares of one path: %v, want %v", got, want)
	}
	for i := 1; i <= 3; i++ {
		named, err := c.ByName(names.Name(fmt.Sprintf("name %d", i)).Digest())
		if err != nil || len(named) != i/3 {
			t.Errorf("name %d finds %d shares, %v", i, len(named), err)
		}
	}
}

func TestOutboardLivesAsLongAsAShareNeedsIt(t *testing.T) {
	c := newCatalog(t)
	size := int64(3 * content.GroupSize)
	first := putShareOf(t, c, "/a", "a", sharetest.NumberID(1), largeFile("/a", 1, size))
	known := largeFile("/b", 1, size)
	known.Outboard = nil // as for a file that the catalog knows
	second := putShareOf(t, c, "/b", "b", sharetest.NumberID(1), known, largeFile("/b/twice", 1, size))
	for _, key := range []Key{first.Key, second.Key} {
		b, err := c.OutboardRange(sharetest.NumberID(1), 0, 3)
		if err != nil || len(b) != 96 {
			t.Errorf("the outboard has %d bytes, %v", len(b), err)
		}
		if err := c.Remove(key); err != nil {
			t.Fatal(err)
		}
	}
	if got := bucketSizes(t, c); len(got) != 0 {
		t.Errorf("left after removing both: %v", got)
	}
}

func TestPutFilesRefusesAFileWhoseOutboardIsGone(t *testing.T) {
	c := newCatalog(t)
	key, err := c.Begin("/a")
	if err != nil {
		t.Fatal(err)
	}
	known := largeFile("/a", 1, 3*content.GroupSize)
	known.Outboard = nil
	if err := c.PutFiles(key, []HashedFile{numberFile("/b", 2), known}); err != ErrOutboardGone {
		t.Errorf("putFiles = %v, want errOutboardGone", err)
	}
	if got := bucketSizes(t, c); !cmp.Equal(got, map[string]int{"shares": 1}) {
		t.Errorf("it recorded %v", got)
	}
}

func TestOutboardRangeAcrossSegments(t *testing.T) {
	c := newCatalog(t)
	groups := int64(2*content.SegmentGroups + 5)
	f := largeFile("/a", 1, groups*content.GroupSize-7)
	putShareOf(t, c, "/a", "a", f.Record.ID, f)
	all := f.Outboard.Bytes()
	seg := int64(content.SegmentGroups)
	for _, r := range [][2]int64{
		{0, 1}, {0, seg - 1}, {0, seg}, {0, seg + 1}, {0, groups}, {1, seg}, {seg - 1, 1}, {seg - 1, 2}, {seg, seg}, {seg - 1, seg + 2},
		{2 * seg, 5}, {2*seg + 4, 1}, {2*seg - 3, 8},
	} {
		got, err := c.OutboardRange(f.Record.ID, r[0], r[1])
		if err != nil || !bytes.Equal(got, all[32*r[0]:32*(r[0]+r[1])]) {
			t.Errorf("values %d from %d: %d bytes, %v", r[1], r[0], len(got), err)
		}
	}
	for _, r := range [][2]int64{{groups, 1}, {groups - 1, 2}, {0, groups + 1}, {3 * seg, 1}, {1 << 40, 1}} {
		if got, err := c.OutboardRange(f.Record.ID, r[0], r[1]); got != nil || err != nil {
			t.Errorf("values %d from %d, which are not there: %d bytes, %v", r[1], r[0], len(got), err)
		}
	}
	if got, err := c.OutboardRange(sharetest.NumberID(2), 0, 1); got != nil || err != nil {
		t.Errorf("an unknown content has %d bytes, %v", len(got), err)
	}
	o, err := c.Outboard(f.Record.ID, f.Record.Identity.Size)
	if err != nil || !bytes.Equal(o.Bytes(), all) {
		t.Errorf("outboard: %v", err)
	}
}

func TestIndexesFindSharesNewestFirst(t *testing.T) {
	c := newCatalog(t)
	for i := range 10 {
		putShareOf(t, c, fmt.Sprintf("/%d", i), []names.Name{"Report.pdf", "report.PDF", "other"}[i%3], sharetest.NumberID(i%2), numberFile(fmt.Sprintf("/%d", i), i%2))
	}
	if err := c.Remove(7); err != nil { // "/6"
		t.Fatal(err)
	}
	paths := func(r []Record, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		var s []string
		for _, r := range r {
			s = append(s, r.Path)
		}
		return strings.Join(s, " ")
	}
	for _, tt := range []struct{ what, got, want string }{
		{"name in any case", paths(c.ByName(names.Name("REPORT.pdf").Digest())), "/9 /7 /4 /3 /1 /0"},
		{"ID", paths(c.ByID(sharetest.NumberID(0))), "/8 /4 /2 /0"},
		{"unknown name", paths(c.ByName(names.Name("none").Digest())), ""},
		{"unknown ID", paths(c.ByID(sharetest.NumberID(5))), ""},
	} {
		if tt.got != tt.want {
			t.Errorf("by %s: %q, want %q", tt.what, tt.got, tt.want)
		}
	}
	var all []Record
	for r, err := range c.Shares() {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, r)
	}
	if got := paths(all, nil); got != "/0 /1 /2 /3 /4 /5 /7 /8 /9" {
		t.Errorf("shares yields %q", got)
	}
}

func TestSharesPagesThroughChanges(t *testing.T) {
	t.Parallel()
	c := newCatalog(t)
	err := c.db.Update(func(tx *bbolt.Tx) error {
		for i := range 2*PageMax + 10 {
			r := Record{Share: report.Share{Path: fmt.Sprint(i)}, Stage: StageLive, Key: Key(i + 1)}
			if i%5 == 0 {
				r.Stage = stageAdding
			}
			if err := putShare(tx, r); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for r, err := range c.Shares() {
		if err != nil || r.Stage != StageLive || seen[r.Path] {
			t.Fatalf("share %s, stage %s, %v, seen %v", r.Path, r.Stage, err, seen[r.Path])
		}
		seen[r.Path] = true
		// Writing while iterating must neither block nor repeat.
		if err := c.Remove(r.Key); err != nil {
			t.Fatal(err)
		}
	}
	if want := (2*PageMax + 10) * 4 / 5; len(seen) != want {
		t.Errorf("%d shares, want %d", len(seen), want)
	}
	for range c.Shares() {
		t.Error("a share is left")
	}
}

func TestUpdateLeavesARemovedShareAlone(t *testing.T) {
	c := newCatalog(t)
	r := putShareOf(t, c, "/a", "a", sharetest.NumberID(1), numberFile("/a", 1))
	// Another goroutine has begun to remove it.
	err := c.db.Update(func(tx *bbolt.Tx) error {
		removing := r
		removing.Stage = stageRemoving
		return putShare(tx, removing)
	})
	if err != nil {
		t.Fatal(err)
	}
	r.Seq = 9
	if err := c.Update(r); err != nil {
		t.Fatal(err)
	}
	for r := range c.Shares() {
		t.Errorf("%s is live again", r.Path)
	}
	if err := c.Remove(r.Key); err != nil {
		t.Fatal(err)
	}
	if err := c.Update(r); err != nil {
		t.Fatal(err)
	}
	if got := bucketSizes(t, c)["shares"]; got != 0 {
		t.Error("update brought a removed share back")
	}
}

func TestUpdateFile(t *testing.T) {
	c := newCatalog(t)
	r := putShareOf(t, c, "/a", "a", sharetest.NumberID(1), numberFile("/a", 1))
	held, _, err := c.Files(sharetest.NumberID(1))
	if err != nil || len(held) != 1 {
		t.Fatal(held, err)
	}
	outdated := held[0]
	outdated.ID[0]++
	if err := c.UpdateFile(outdated); err != nil {
		t.Fatal(err)
	}
	if now, _, err := c.File(outdated.Share, outdated.Path); err != nil || now != held[0].FileRecord {
		t.Errorf("after an update for another content, the record is %v, %v; want it unchanged", now, err)
	}
	held[0].Modified = true
	if err := c.UpdateFile(held[0]); err != nil {
		t.Fatal(err)
	}
	if f, ok, err := c.File(r.Key, "/a"); err != nil || !ok || !f.Modified {
		t.Errorf("file = %+v, %v, %v, want it modified", f, ok, err)
	}
	if err := c.Remove(r.Key); err != nil {
		t.Fatal(err)
	}
	if err := c.UpdateFile(held[0]); err != nil {
		t.Fatal(err)
	}
	if got := bucketSizes(t, c); len(got) != 0 {
		t.Errorf("updateFile brought a removed file back: %v", got)
	}
}

func TestCatalogOfAHundredThousandFiles(t *testing.T) {
	testset.Long(t, "stores 100,000 files")
	if testing.Short() {
		t.Skip("takes seconds")
	}
	const files = 100_000
	c := newCatalog(t)
	c.DisableSync() // the disk is not what is measured
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := heap()
	peak := uint64(0)
	start := time.Now()
	key, err := c.Begin("/dir")
	if err != nil {
		t.Fatal(err)
	}
	batch := make([]HashedFile, 0, BatchMax)
	for i := range files {
		batch = append(batch, numberFile(fmt.Sprintf("/dir/%d/a file with a name of some length %d", i%100, i), i))
		if len(batch) == BatchMax {
			if err := c.PutFiles(key, batch); err != nil {
				t.Fatal(err)
			}
			batch = batch[:0]
			if i%(20*BatchMax) > 19*BatchMax-1 {
				peak = max(peak, heap())
			}
		}
	}
	r := Record{Share: report.Share{Name: "dir", ID: sharetest.NumberID(1), Kind: names.KindDir, Path: "/dir"}, Key: key}
	if err := c.Finish(&r); err != nil {
		t.Fatal(err)
	}
	lookups := time.Now()
	for i := 0; i < files; i += 100 {
		if held, _, err := c.Files(sharetest.NumberID(i)); err != nil || len(held) != 1 {
			t.Fatalf("content %d: %d files, %v", i, len(held), err)
		}
	}
	if took := time.Since(lookups); took > 10*time.Second {
		t.Errorf("1,000 lookups took %s", took)
	}
	peak = max(peak, heap())
	if err := c.Remove(key); err != nil {
		t.Fatal(err)
	}
	peak = max(peak, heap())
	if got := bucketSizes(t, c); len(got) != 0 {
		t.Errorf("left after removal: %v", got)
	}
	// A million of them must fit too, so next to nothing may be kept for each.
	if grown := int64(peak) - int64(before); grown > 32<<20 {
		t.Errorf("the heap grew by %d KiB for %d files", grown>>10, files)
	}
	if took := time.Since(start); took > 2*time.Minute {
		t.Errorf("it took %s", took)
	}
}

func bucketSizes(t *testing.T, c *Catalog) map[string]int {
	t.Helper()
	sizes, err := c.CountRecords()
	if err != nil {
		t.Fatal(err)
	}
	return sizes
}

// envelopeOf is an envelope as a share has one; the catalog does not look into it.
func envelopeOf(t *testing.T, key crypto.PrivKey) node.Envelope {
	t.Helper()
	e, err := node.Seal(key, node.KindName, []byte("{}"))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// TestWhatWasSavedAgainLeavesNothingBehind: a watched file that a get has repaired has another inode.
func TestWhatWasSavedAgainLeavesNothingBehind(t *testing.T) {
	c := newCatalog(t)
	f := numberFile("/a/b", 1)
	f.Watched = true
	r := putShareOf(t, c, "/a", "a", sharetest.NumberID(2), f)
	f.Record.Identity.Ino++
	if err := c.UpdateSavedFiles(r.Key, 0, []HashedFile{f}); err != nil {
		t.Fatal(err)
	}
	if err := c.Remove(r.Key); err != nil {
		t.Fatal(err)
	}
	if got := bucketSizes(t, c); len(got) != 0 {
		t.Errorf("left behind: %v", got)
	}
}

// Earlier versions shared files before they were on the disk, and noted those shares. Their files are read
// again after an update.
func TestSharesOfEarlierVersionsAreReadAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalog.db")
	c, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	f := numberFile("/a/b", 1)
	r := putShareOf(t, c, "/a", "a", sharetest.NumberID(2), f)
	err = c.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucket([]byte("unsynced"))
		return errors.Join(err, b.Put(r.Key.Bytes(), []byte(`{"boot":"x","id":"1"}`)))
	})
	if err := errors.Join(err, c.Close()); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		c, err = Open(path)
		if err == nil {
			err = c.MigrateUnsynced()
		}
		if err != nil {
			t.Fatal(err)
		}
		got, ok, err := c.File(r.Key, f.Path)
		if err != nil || !ok || got.Identity.Ctime != disk.CtimeDoubted {
			t.Errorf("File = %+v, %t, %v, want one to be read again", got, ok, err)
		}
		err = c.db.View(func(tx *bbolt.Tx) error {
			if tx.Bucket([]byte("unsynced")) != nil {
				t.Error("the bucket is still there")
			}
			return nil
		})
		if err := errors.Join(err, c.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

// TestANewVersionStandsWhateverBecomesOfTheOldOne: a record of that is damaged here.
func TestANewVersionStandsWhateverBecomesOfTheOldOne(t *testing.T) {
	c := newCatalog(t)
	old := putShareOf(t, c, "/a", "a", sharetest.NumberID(1), numberFile("/a/b", 1))
	err := c.db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucketFiles).Put(append(old.Key.Bytes(), "/a/c"...), []byte("damaged"))
	})
	if err != nil {
		t.Fatal(err)
	}
	now := putShareOf(t, c, "/a", "a", sharetest.NumberID(2), numberFile("/a/b", 2))
	if r, ok, err := c.ByPath("/a"); err != nil || !ok || r.Key != now.Key {
		t.Errorf("at its path is %+v, %v, %v", r, ok, err)
	}
}

// TestFilesFillTheirPages adds files in the order of their paths, like the walk of a directory.
func TestFilesFillTheirPages(t *testing.T) {
	c := newCatalog(t)
	c.DisableSync()
	var files []HashedFile
	for i := range 10 * BatchMax {
		files = append(files, numberFile(fmt.Sprintf("/dir/%06d", i), i))
	}
	putShareOf(t, c, "/dir", "dir", sharetest.NumberID(1), files...)
	err := c.db.View(func(tx *bbolt.Tx) error {
		if s := tx.Bucket(bucketFiles).Stats(); s.LeafInuse < s.LeafAlloc*4/5 {
			t.Errorf("%d of %d bytes are in use", s.LeafInuse, s.LeafAlloc)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
