package catalog

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestEachNewLimitIsNoticed(t *testing.T) {
	id := sharetest.NumberID(1)
	holdBack := func(r Record) Record {
		r.HeldBack = "office"
		return r
	}
	for name, restrict := range map[string]func(*Catalog, Record) error{
		"scope": func(c *Catalog, r Record) error {
			r.Scope.LANOnly = true
			return c.Update(r)
		},
		"end": func(c *Catalog, r Record) error {
			r.Term.Until = time.Now().Add(time.Hour)
			return c.Update(r)
		},
		"network of a share": func(c *Catalog, _ Record) error { return c.ChangeNetwork("", holdBack) },
		"network of a content": func(c *Catalog, r Record) error {
			if err := c.Remove(r.Key); err != nil {
				return err
			}
			if err := c.KeepInNetwork([]content.ID{id}); err != nil {
				return err
			}
			return c.ChangeNetwork("", holdBack)
		},
		"recorded": func(c *Catalog, _ Record) error { return c.Restrict("/a", report.Scope{LANOnly: true}, id) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCatalog(t)
			r := putShareOf(t, c, "/a", "a", id, numberFile("/a", 1))
			if c.MayRestrictContent(id) {
				t.Error("a public share counts as a restriction")
			}

			if err := restrict(c, r); err != nil {
				t.Fatal(err)
			}
			if !c.MayRestrictContent(id) {
				t.Error("the new limit is not noticed")
			}
		})
	}
}

func TestFilesWithoutRestrictionsNeedNoTransaction(t *testing.T) {
	c := newCatalog(t)
	putShareOf(t, c, "/a", "a", sharetest.NumberID(1), numberFile("/a", 1))
	c.MayRestrictContent(sharetest.NumberID(1))

	before := c.db.Stats().TxN
	r, err := c.RestrictionAt("/b")
	if r != nil || err != nil || c.MayRestrictContent(sharetest.NumberID(2)) {
		t.Errorf("a new file is restricted: %v, %v", r, err)
	}
	if n := c.db.Stats().TxN - before; n > 0 {
		t.Errorf("it took %d transactions, want none", n)
	}
}
