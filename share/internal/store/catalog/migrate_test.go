package catalog

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"go.etcd.io/bbolt"
)

func TestOnlyANewCatalogNeedsNoMigration(t *testing.T) {
	const spellings = StepLinkedPaths | StepSpellings
	for name, x := range map[string]struct {
		write   func(*bbolt.Tx) error
		repairs bool
		want    Step
	}{
		"new":      {write: func(*bbolt.Tx) error { return nil }, want: allSteps},
		"repaired": {write: func(*bbolt.Tx) error { return nil }, repairs: true},
		"of 0.5.0": {write: func(tx *bbolt.Tx) error { return tx.DeleteBucket(bucketMigrated) }},
		"of 0.7.0": {want: spellings, write: func(tx *bbolt.Tx) error {
			return errors.Join(tx.DeleteBucket(bucketMigrated), tx.Bucket(bucketSpellings).SetSequence(uint64(tx.ID())))
		}},
	} {
		path := filepath.Join(t.TempDir(), "catalog.db")
		c := reopen(t, path)
		err := errors.Join(c.db.Update(x.write), c.Close())
		if err == nil && x.repairs {
			_, err = Repair(path)
		}
		if err != nil {
			t.Fatal(err)
		}

		for range 2 {
			c = reopen(t, path)
			if got, err := c.FinishedSteps(); got != x.want || err != nil {
				t.Errorf("%s: the finished steps are %b, %v, want %b", name, got, err, x.want)
			}
			c.Close()
		}
	}
}

func TestMigrationKeepsTheExclusionsOfAShare(t *testing.T) {
	c := reopen(t, filepath.Join(t.TempDir(), "catalog.db"))
	r := putShareOf(t, c, "/album", "album", sharetest.NumberID(1))
	err := c.Amend(r.Key, func(r *Record) { r.How = &HowAdded{ExcludedByShare: []string{"*.raw"}} })
	if err := errors.Join(err, c.MigrateExclusions()); err != nil {
		t.Fatal(err)
	}

	r, _, err = c.Share(r.Key)
	want := &HowAdded{Inherited: []Exclusion{{Dir: "/album", Patterns: []string{"*.raw"}}}}
	if diff := cmp.Diff(want, r.How); diff != "" || err != nil {
		t.Errorf("the record differs (%v):\n%s", err, diff)
	}
}

func TestRestrictionWithoutCauseIsTheUsersUnlessMigrated(t *testing.T) {
	c := reopen(t, filepath.Join(t.TempDir(), "catalog.db"))
	private := report.Scope{To: sharetest.ID(t, sharetest.Key(t, 1))}
	check := func(path string, want Cause) {
		t.Helper()
		if r, err := c.RestrictionUnder(path); r == nil || r.Cause != want {
			t.Errorf("the restriction of %s is %+v, %v, want the cause %q", path, r, err, want)
		}
	}
	err := errors.Join(
		c.RestrictPaths(Restriction{Scope: private}, []string{"/download"}, nil),
		c.RestrictPaths(Restriction{Scope: report.Scope{Unlisted: true}}, []string{"/own"}, nil),
		c.RestrictPaths(Restriction{private, CauseUser}, []string{"/later"}, nil))
	if err != nil {
		t.Fatal(err)
	}
	check("/download", CauseUser)

	if err := c.MigrateCauses(func(s report.Scope) bool { return s.To == private.To }); err != nil {
		t.Fatal(err)
	}
	check("/download", CauseDownload)
	check("/own", CauseUser)
	check("/later", CauseUser)
}

func TestOnlyTheCommandsOfFormat1AreKept(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalog.db")
	c := reopen(t, path)
	addByCommand := func(command string, n int) error {
		r := putShareOf(t, c, "/"+command, "album", sharetest.NumberID(n))
		return c.Amend(r.Key, func(r *Record) { r.Term.Commands = []string{command} })
	}
	makeFormat1 := func(tx *bbolt.Tx) error {
		return errors.Join(tx.DeleteBucket(bucketMigrated), tx.DeleteBucket(bucketKeptCommands))
	}
	if err := errors.Join(addByCommand("old", 1), c.db.Update(makeFormat1), c.Close()); err != nil {
		t.Fatal(err)
	}

	c = reopen(t, path)
	if err := errors.Join(addByCommand("new", 2), c.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := Repair(path); err != nil {
		t.Fatal(err)
	}

	if kept, err := reopen(t, path).KeptCommands(); err != nil || !cmp.Equal(kept, []string{"old"}) {
		t.Errorf("KeptCommands = %q, %v, want old", kept, err)
	}
}
