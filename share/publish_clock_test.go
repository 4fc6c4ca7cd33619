package share

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestAClockThatWasAhead: the clock was a year ahead when a file was published. After the clock is corrected,
// other peers accept that manifest again, and all later ones.
func TestAClockThatWasAhead(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	paths := []string{sharetest.WriteFile(t, dir, "talk", "one"), sharetest.WriteFile(t, dir, "b/talk", "two")}
	addTo(t, l, paths[0], AddOptions{})
	r := sharedAt(t, l, paths[0])
	m := manifest.New(r.Share, l.node.ID(), 0, time.Now().AddDate(1, 0, 0))
	e, err := manifest.Sign(m, l.node.Key())
	if err != nil {
		t.Fatal(err)
	}
	r.Envelope = &e
	r.Seq = m.Seq
	r.Expires = m.Expires
	if err := l.catalog.Update(r); err != nil {
		t.Fatal(err)
	}
	addTo(t, l, paths[1], AddOptions{})
	if err := l.publisher.Renew(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		if m, err := manifest.Open(*sharedAt(t, l, path).Envelope, time.Now()); err != nil {
			t.Errorf("%s: others refuse it: %v", path, err)
		} else if m.Seq != sharedAt(t, l, path).Seq {
			t.Errorf("%s: seq %d is recorded, want %d", path, sharedAt(t, l, path).Seq, m.Seq)
		}
	}
}
