package catalog

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// While one change is being written others come: they are made together, and one that fails keeps none of
// them back.
func TestChangesThatComeTogetherAreOneTransaction(t *testing.T) {
	c := newCatalog(t)
	const callers = 50
	started := make(chan struct{})
	goOn := make(chan struct{})
	var g sync.WaitGroup
	g.Go(func() {
		c.updateBatched(func(*bbolt.Tx) error {
			close(started)
			<-goOn
			return nil
		})
	})
	<-started
	before := lastChange(t, c)
	failed := errors.New("failed")
	errs := make([]error, callers)
	for i := range callers {
		g.Go(func() {
			if i == 7 {
				errs[i] = c.updateBatched(func(*bbolt.Tx) error { return failed })
				return
			}
			r := Record{Share: report.Share{Path: filepath.Join("/", fmt.Sprint(i)), Name: names.Name(fmt.Sprint(i)), ID: content.ID{byte(i)}, Kind: names.KindFile}}
			errs[i] = c.Finish(&r)
		})
	}
	for waiting := 0; waiting < callers; {
		c.commits.mu.Lock()
		waiting = len(c.commits.waiting)
		c.commits.mu.Unlock()
	}
	close(goOn)
	g.Wait()
	for i, err := range errs {
		if want := i == 7; errors.Is(err, failed) != want || (err != nil && !want) {
			t.Errorf("change %d: %v", i, err)
		}
	}
	if n, err := c.Count(); n != callers-1 || err != nil {
		t.Errorf("%d shares, %v, want %d", n, err, callers-1)
	}
	// What held them up, all at once, and again without the one that fails.
	if n := lastChange(t, c) - before; n > 3 {
		t.Errorf("%d changes are %d transactions", callers, n)
	}
}

// lastChange is the number of the last transaction that was written.
func lastChange(t *testing.T, c *Catalog) (id int) {
	t.Helper()
	err := c.db.View(func(tx *bbolt.Tx) error {
		id = tx.ID()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return id
}
