package catalog

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"go.etcd.io/bbolt"
)

func TestListCountsUpToTheMost(t *testing.T) {
	c := newCatalog(t)
	c.DisableSync()
	later := time.Now().Add(time.Hour)
	err := c.db.Update(func(tx *bbolt.Tx) error {
		for i := range 6000 {
			for _, s := range []report.Scope{{}, {LANOnly: true}} {
				r := Record{Share: report.Share{Scope: s}, Envelope: &node.Envelope{}, Own: true, Expires: later, Key: Key(i)}
				if err := indexAudiencesAndWords(tx, r); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	to := sharetest.ID(t, sharetest.Key(t, 101))
	direct := []Audience{{}, {To: to}}
	for _, tt := range []struct {
		from []Audience
		at   time.Time
		want int
	}{{direct, time.Now(), 6000}, {append(direct, Audience{LAN: true}, Audience{LAN: true, To: to}), time.Now(), 10_000}, {direct, later.Add(time.Second), 0}} {
		if n, err := c.CountListed(tt.from, nil, tt.at, 10_000); err != nil || n != tt.want {
			t.Errorf("%v at %s: counted %d, %v, want %d", tt.from, tt.at, n, err, tt.want)
		}
	}
}

func TestOpenIndexesACatalogThatHasNoList(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalog.db")
	c := reopen(t, path)
	e := envelopeOf(t, sharetest.Key(t, 7))
	for _, s := range []report.Scope{{}, {LANOnly: true}, {Unlisted: true}, {To: sharetest.ID(t, sharetest.Key(t, 1))}} {
		for i := range 3 {
			key, err := c.Begin("")
			if err != nil {
				t.Fatal(err)
			}
			r := Record{Share: report.Share{Name: "a", ID: sharetest.NumberID(i), Path: fmt.Sprintf("/nowhere/%d", key), Scope: s}, Envelope: &e, Own: true, Expires: time.Now(), Key: key}
			if _, err := c.MakeLive(&r); err != nil {
				t.Fatal(err)
			}
		}
	}
	if _, err := c.Begin("/being added"); err != nil {
		t.Fatal(err)
	}
	entries := func() (all []string) {
		err := c.db.View(func(tx *bbolt.Tx) error {
			return tx.Bucket(bucketListed).ForEach(func(k, v []byte) error {
				all = append(all, fmt.Sprintf("%x %x", k, v))
				return nil
			})
		})
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	want := entries()
	if err := c.db.Update(func(tx *bbolt.Tx) error { return tx.DeleteBucket(bucketListed) }); err != nil {
		t.Fatal(err)
	}
	c.Close()
	c = reopen(t, path)
	if got := entries(); len(got) != 9 || !slices.Equal(got, want) {
		t.Errorf("the index made anew is %q, want %q", got, want)
	}
}

func TestOpenUnlistsTheDownloadsOfEarlierVersions(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalog.db")
	c := reopen(t, path)
	e := envelopeOf(t, sharetest.Key(t, 7))
	own := Record{Share: report.Share{Name: "own", ID: sharetest.NumberID(1), Path: "/own"}, Envelope: &e, Own: true, Expires: time.Now().Add(time.Hour)}
	download := own
	download.Name = "download"
	download.Path = "/download"
	if err := errors.Join(c.Finish(&own), c.Finish(&download)); err != nil {
		t.Fatal(err)
	}
	download.Own = false // as an earlier version has left it: in the lists
	if err := c.db.Update(func(tx *bbolt.Tx) error { return errors.Join(putShare(tx, download), tx.DeleteBucket(bucketMigrated)) }); err != nil {
		t.Fatal(err)
	}
	c.Close()
	c = reopen(t, path)
	count, err := c.CountListed([]Audience{{}}, nil, time.Now(), 10)
	words, wordsErr := c.CountWords([]string{"own", "download"})
	if count != 1 || words["own"] != 1 || words["download"] != 0 {
		t.Errorf("the lists have %d shares and the words %v, want only the own share: %v, %v", count, words, err, wordsErr)
	}
}
