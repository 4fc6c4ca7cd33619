package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"go.etcd.io/bbolt"
)

// useAll reads and writes what a running peer does, and returns the first error.
func useAll(c *Catalog, shares int) (found []string, err error) {
	for r, err := range c.Shares() {
		if err != nil {
			return found, err
		}
		found = append(found, r.Path)
		for f, err := range c.FilesOfShare(r.Key) {
			if err != nil {
				return found, err
			}
			if o, err := c.Outboard(f.ID, f.Identity.Size); err != nil || o == nil {
				return found, errors.Join(err, fmt.Errorf("%s: no outboard", f.Path))
			}
		}
		if list, err := c.ByID(r.ID); err != nil || len(list) != 1 {
			return found, errors.Join(err, fmt.Errorf("%s: not found by its ID", r.Path))
		}
	}
	for i := range shares {
		if _, _, err := c.Files(sharetest.NumberID(i)); err != nil {
			return found, err
		}
	}
	key, err := c.Begin("/new")
	return found, errors.Join(err, c.Remove(key))
}

// TestDamagedPages damages each page of a catalog in turn. The program must never end with a panic, and Repair
// must save what the other pages have.
func TestDamagedPages(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	const shares = 30
	path := filepath.Join(t.TempDir(), "catalog.db")
	c := reopen(t, path)
	var all []string
	for i := range shares {
		p := fmt.Sprintf("/%02d", i)
		all = append(all, p)
		putShareOf(t, c, p, names.Name(fmt.Sprint("share ", i)), sharetest.NumberID(i), largeFile(p, i, 20*content.GroupSize))
	}
	if err := c.PruneWithdrawals(func([]byte) bool { return true }); err != nil { // one more transaction: without its first page, a catalog lacks the last one
		t.Fatal(err)
	}
	inUse := 0
	c.db.View(func(tx *bbolt.Tx) error {
		inUse = int(tx.Size())
		return nil
	})
	c.Close()
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	page := os.Getpagesize()
	stopped := 0
	saved := 0
	for from := 0; from < inUse; from += page {
		at := filepath.Join(t.TempDir(), "catalog.db")
		data := bytes.Clone(whole)
		copy(data[from:], sharetest.Bytes(page, fmt.Sprint(from)))
		if err := os.WriteFile(at, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := Open(at); err == nil {
			if _, err := useAll(c, shares); errors.Is(err, ErrDamaged) {
				stopped++
				var damaged *DamagedError
				if _, again := c.Count(); !errors.As(again, &damaged) || damaged.Path != at {
					t.Errorf("page %d: after the damage was found, Count = %v", from/page, again)
				}
				<-c.Damaged()
			}
			c.Close()
		} else if !errors.Is(err, ErrDamaged) {
			t.Errorf("page %d: Open = %v, want ErrDamaged", from/page, err)
		}

		copied := filepath.Join(t.TempDir(), "catalog.db") // because a failed Open leaves the file locked
		if err := os.WriteFile(copied, data, 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := Repair(copied)
		if err != nil {
			t.Errorf("page %d: Repair = %v", from/page, err)
			continue
		}
		if kept, err := os.ReadFile(r.Kept); err != nil || !bytes.Equal(kept, data) {
			t.Errorf("page %d: the damaged file was not kept as it was: %v", from/page, err)
		}
		c := reopen(t, copied)
		found, err := useAll(c, shares)
		if err != nil || len(found) != int(r.Shares) {
			t.Errorf("page %d: the new catalog has %d shares, want %d: %v", from/page, len(found), r.Shares, err)
		}
		if r.Intact && len(found) != shares {
			t.Errorf("page %d: the catalog is called intact, but only %d shares are saved", from/page, len(found))
		}
		saved += len(found)
		if known := append(found, r.Lost...); len(found) > 0 {
			slices.Sort(known)
			if !slices.Equal(known, all) {
				t.Errorf("page %d: %d shares are saved, and %q is lost, want all %d", from/page, len(found), r.Lost, shares)
			}
		}
		c.Close()
	}
	if n := inUse / page; stopped == 0 || saved < n*shares*3/4 {
		t.Errorf("%d of %d pages were found while the catalog was in use, and %d of %d shares saved", stopped, n, saved, n*shares)
	}
}

func TestRepairKeepsRestrictions(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalog.db")
	c := reopen(t, path)
	r := putShareOf(t, c, "/private", "private", sharetest.NumberID(1), largeFile("/private", 1, 2*content.GroupSize))
	r.Scope.Unlisted = true
	if err := errors.Join(c.Update(r), c.db.Update(func(tx *bbolt.Tx) error { return tx.DeleteBucket(bucketFiles) }), c.Close()); err != nil {
		t.Fatal(err)
	}
	// Damage the record of the file, by a bucket that is none.
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucket(bucketFiles)
		return errors.Join(err, b.Put(append(r.Key.Bytes(), "/private"...), []byte("noise")))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	repaired, err := Repair(path)
	if err != nil || !slices.Equal(repaired.Lost, []string{"/private"}) || !repaired.Replicas {
		t.Errorf("Repair = %+v, %v", repaired, err)
	}
	if scope, err := reopen(t, path).RestrictedAt("/private"); err != nil || scope == nil || *scope != (report.Scope{Unlisted: true}) {
		t.Errorf("the scope of a lost share is %+v, %v: it must not become public", scope, err)
	}
}
