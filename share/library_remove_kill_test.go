package share

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// The process is killed after the first of several transactions that remove a large share.
func TestRemovalIsCompletedAfterAKill(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	p, stop := startPeer(t, node.Config{Dir: home, NoDHT: true})
	for i := range catalog.BatchMax + 1 {
		p.write(t, fmt.Sprint("photos/", i), []byte("photo"))
	}
	p.add(t, filepath.Join(p.dir, "photos"), AddOptions{})
	killed := errors.New("killed")
	p.lib.remove = func(key catalog.Key) error {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		return errors.Join(p.lib.catalog.RemoveUntil(ctx, key), killed)
	}
	if _, err := p.lib.Remove(t.Context(), "photos"); !errors.Is(err, killed) {
		t.Fatalf("Remove = %v", err)
	}
	if sizes, err := p.lib.catalog.CountRecords(); err != nil || sizes["files"] == 0 {
		t.Fatalf("the first transaction has removed all files: %v, %v", sizes, err)
	}
	stop()

	p, _ = startPeer(t, node.Config{Dir: home, NoDHT: true})
	p.isWithdrawn(t, "photos")
	if sizes, err := p.lib.catalog.CountRecords(); err != nil || sizes["shares"]+sizes["files"]+sizes["contents"] > 0 {
		t.Errorf("the share is half removed: %v, %v", sizes, err)
	}
}

// isWithdrawn checks that only this name is withdrawn.
func (p *testPeer) isWithdrawn(t *testing.T, name string) {
	t.Helper()
	pending, err := publish.Withdrawals(p.lib.catalog, time.Now())
	if err != nil || len(pending) != 1 || string(pending[0].Name) != name {
		t.Errorf("withdrawn are %+v, %v, want %s", pending, err, name)
	}
}

// Each transaction that ends the record of a name must also withdraw the name, because the process may be killed
// directly after it.
func TestNameIsWithdrawnInTheSameTransaction(t *testing.T) {
	t.Parallel()
	for what, change := range map[string]func(*catalog.Catalog, catalog.Record) error{
		"removed": func(c *catalog.Catalog, r catalog.Record) error { return c.Remove(r.Key) },
		"renamed": func(c *catalog.Catalog, r catalog.Record) error {
			r.Key = 0
			r.Name = "other.pdf"
			_, err := c.MakeLive(&r)
			return err
		},
		"unlisted": func(c *catalog.Catalog, r catalog.Record) error {
			r.Scope = report.Scope{Unlisted: true}
			return c.Renew(r)
		},
	} {
		t.Run(what, func(t *testing.T) {
			p, _ := startPeer(t, node.Config{NoDHT: true})
			path := p.write(t, "report.pdf", []byte("report"))
			p.add(t, path, AddOptions{})
			r, _, err := p.lib.catalog.ByPath(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := change(p.lib.catalog, r); err != nil {
				t.Fatal(err)
			}
			p.isWithdrawn(t, "report.pdf")
		})
	}
}
