package catalog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/copies"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"go.etcd.io/bbolt"
)

func TestNoRecordOfTheUserIsEvicted(t *testing.T) {
	c := newCatalog(t)
	c.DisableSync()
	put := func(n int) error {
		path := fmt.Sprintf("/gone/%d", n)
		id := sharetest.NumberID(n)
		return errors.Join(
			c.Restrict(path, report.Scope{Unlisted: true}, id),
			c.KeepInNetwork([]content.ID{id}),
			c.RememberExclusion(Exclusion{Dir: path, Patterns: []string{"*.key"}}),
			c.PutSaved(copies.Record{Path: path}),
			c.PutSavedFile(copies.Record{Path: path}, FileRecord{}),
			c.PutVersion("ann", names.Name(fmt.Sprint(n)), Version{Seq: 1}),
			c.PutLinked(id, path),
			c.PutFarCommand(path))
	}
	if err := put(1); err != nil {
		t.Fatal(err)
	}
	first, _ := c.CountRecords()

	// A bucket's sequence number is its count of entries.
	err := c.db.Update(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(_ []byte, b *bbolt.Bucket) error { return b.SetSequence(10_000_000) })
	})
	if err := errors.Join(err, put(2)); err != nil {
		t.Fatal(err)
	}

	second, err := c.CountRecords()
	if err != nil || len(first) != 9 {
		t.Fatalf("the buckets are %v, %v; want 9", first, err)
	}
	for bucket, n := range first {
		if second[bucket] != 2*n {
			t.Errorf("%s has %d entries, want %d", bucket, second[bucket], 2*n)
		}
	}
}

func TestEveryFileOfALargeDirectoryIsRestricted(t *testing.T) {
	c := newCatalog(t)
	c.DisableSync()
	ids := make([]content.ID, 20_500)
	for i := range ids {
		ids[i] = content.Root(fmt.Append(nil, i))
	}
	if err := errors.Join(c.Restrict("/dir", report.Scope{Unlisted: true}, ids...), c.KeepInNetwork(ids)); err != nil {
		t.Fatal(err)
	}

	counts, err := c.CountRecords()
	if err != nil || counts["restricted"] != len(ids)+1 || counts["closed_contents"] != len(ids) {
		t.Errorf("the counts are %v, %v; want %d files in both buckets, and the path", counts, err, len(ids))
	}
}

func TestShareBehindALinkIsFoundAfterManyOthers(t *testing.T) {
	c := newCatalog(t)
	c.DisableSync()
	dir := t.TempDir()
	real := filepath.Join(dir, "disk", "papers")
	if err := os.MkdirAll(real, 0o755); err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{"papers": real, "parent": filepath.Dir(real)} {
		if err := os.Symlink(target, filepath.Join(dir, link)); err != nil {
			t.Skipf("this system makes no symbolic links: %v", err)
		}
	}
	if _, err := os.Readlink(filepath.Join(dir, "papers")); err != nil {
		t.Skipf("this system reads no symbolic links: %v", err)
	}

	want := []string{filepath.Join(dir, "papers"), filepath.Join(dir, "parent", "papers")}
	var paths []string
	for i := range 1001 {
		paths = append(paths, filepath.Join(dir, fmt.Sprint(i)))
	}
	var shares []*NewFile
	for i, path := range append(paths, want...) {
		f := &NewFile{Record: Record{Own: true, Share: report.Share{Name: names.Name(fmt.Sprint(i)), Path: path}}, File: numberFile(path, i)}
		if err := f.Encode(); err != nil {
			t.Fatal(err)
		}
		shares = append(shares, f)
	}
	if err := c.AddNew(shares); err != nil {
		t.Fatal(err)
	}

	around, err := c.SharesAround(real)
	var got []string
	for _, r := range around {
		got = append(got, r.Path)
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("SharesAround = %q, %v; want %q", got, err, want)
	}
}

func TestEveryDamagedFileCounts(t *testing.T) {
	c := newCatalog(t)
	c.DisableSync()
	const damagedCount = 10_010
	damagedID := func(i int) content.ID { return content.ID{byte(i >> 8), byte(i), 1} }
	intactID := func(i int) content.ID { return content.ID{byte(i >> 8), byte(i), 2} }
	replicas := map[content.ID]map[content.ID]bool{ // whether each part is stored
		{1}: {intactID(3): true, damagedID(4): false, damagedID(damagedCount - 1): true},
		{2}: {intactID(0): true, damagedID(7): false, intactID(damagedCount): true},
	}
	err := c.db.Update(func(tx *bbolt.Tx) (err error) {
		for i := range damagedCount {
			id := damagedID(i)
			err = errors.Join(err, tx.Bucket(bucketDamaged).Put(append(id[:], make([]byte, 8)...), nil))
		}
		for replica, files := range replicas {
			for id, isStored := range files {
				err = errors.Join(err, tx.Bucket(bucketParts).Put(partKey(replica, id), PartRecord{There: isStored}.encode()))
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	damaged, err := c.Replicas.Damaged()
	if err != nil {
		t.Fatal(err)
	}
	for replica, want := range map[content.ID]bool{{1}: true, {2}: false, {3}: false} {
		if got, err := c.Replicas.IsDamaged(replica, names.KindDir, damaged); got != want || err != nil {
			t.Errorf("IsDamaged(%d) = %v, %v; want %v", replica[0], got, err, want)
		}
	}
}
