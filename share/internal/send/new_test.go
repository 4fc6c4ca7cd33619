package send

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/trust"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// openOffice returns an Office that can make offers of files. Nothing in it runs, so no other peer gets them.
func openOffice(t *testing.T) *Office {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	dir := t.TempDir()
	log := slog.New(slog.DiscardHandler)
	n := peertest.Start(t, nil, nil)
	cat, err := catalog.Open(filepath.Join(dir, "catalog.db"))
	check(err)
	t.Cleanup(func() { check(cat.Close()) })
	book, err := trust.Open(dir, log)
	check(err)
	home, err := disk.IdentifyNumbered(dir)
	check(err)

	remove := func(key catalog.Key) error { return cat.RemoveUntil(t.Context(), key) }
	listings := listing.NewDir(catalog.ListingDir(dir))
	terms := access.NewTerms(access.Situation{}, nil, func() bool { return false }, n.LocalNetworks)
	rules := access.New(access.Config{Node: n, Catalog: cat, Terms: terms, Log: log})
	publisher := publish.New(publish.Config{Node: n, Catalog: cat, Listings: listings, Remove: remove, Terms: terms, Log: log})
	silence := new(disk.StallTracker)
	watcher := watch.New(watch.Config{Catalog: cat, Silence: silence, Log: log})
	files := local.New(local.Config{Self: n.ID(), Sealed: filepath.Join(dir, "sealed"), Listings: catalog.ListingDir(dir),
		Catalog: cat, Book: book, Silence: silence, Publisher: publisher, Watcher: watcher, Log: log})
	adder := add.New(add.Config{Dirs: []string{dir}, Home: home, Catalog: cat, Listings: listings, Files: files,
		Access: rules, Publisher: publisher, Watcher: watcher, Remove: remove, Log: log})

	of, err := Open(Config{Dir: dir, Log: log, Life: new(node.Lifetime), Node: n, Catalog: cat, Listings: listings,
		Access: rules, Book: book, Publisher: publisher, Files: files, Adder: adder})
	check(err)
	return of
}

func TestOfferThatOpensEarlyHasNoLaterFiles(t *testing.T) {
	t.Parallel()
	of := openOffice(t)
	dir := t.TempDir()
	trip := filepath.Dir(sharetest.WriteFile(t, dir, "Trip/plan.txt", "monday"))

	waiting, opened := context.WithCancel(t.Context())
	n := &newOffer{Office: of, offer: report.Offer{ID: "early", Left: 1},
		options: Options{Paths: []string{trip}, Expire: time.Hour, Opened: func(report.Offer) { opened() }}}
	n.openEarlyAndAwaitEnd(waiting, t.Context(), func() {})

	sharetest.WriteFile(t, dir, "Trip/passport.jpg", "face")
	items, err := n.hashAndShareItems(t.Context())
	if err == nil {
		err = n.fixPaths(t.Context(), items)
	}
	o, err := n.completeOffer(t.Context(), items, err)
	if err != nil || o.Size != int64(len("monday")) {
		t.Fatalf("the offer is %+v, %v, want only the first file", o, err)
	}

	items, err = of.Desk.OfferedItems(t.Context(), o.ID)
	if err != nil {
		t.Fatal(err)
	}
	var got []names.Path
	err = of.visitListing(items[0].ID, func(e names.Entry) { got = append(got, e.Path) })
	if err != nil || !slices.Equal(got, []names.Path{"plan.txt"}) {
		t.Errorf("the offer has %q, %v, want only plan.txt", got, err)
	}
}

// TestCodeIsShownBeforeDirectoriesAreWalked checks that an offer is opened without sizes if its directories are large, and
// that the sizes follow.
func TestCodeIsShownBeforeDirectoriesAreWalked(t *testing.T) {
	t.Parallel()
	of := openOffice(t)
	photos := filepath.Dir(sharetest.WriteFile(t, t.TempDir(), "photos/one.jpg", "one"))
	opened := make(chan report.Offer, 1)
	n := &newOffer{Office: of, offer: report.Offer{Left: 1},
		options: Options{Paths: []string{photos}, Expire: time.Hour, Opened: func(o report.Offer) { opened <- o }}}

	late, cancel := context.WithCancel(t.Context())
	cancel()
	hashing, hashed := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.openEarlyAndAwaitEnd(hashing, late, func() {})
	}()

	early := <-opened
	if early.Code == "" || !early.Hashing || early.Size != 0 || early.Items[0].Name != "photos" {
		t.Errorf("opened %+v, want the name without a size", early)
	}
	for changed := of.Desk.Changed(); of.Desk.Sent()[0].Size != 3; changed = of.Desk.Changed() {
		<-changed
	}

	hashed()
	<-ended
}
