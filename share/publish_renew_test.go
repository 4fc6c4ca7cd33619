package share

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestRenewSignsAgainAtHalfOfTheLife(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	record := func(name string, change func(*catalog.Record)) catalog.Record {
		path := sharetest.WriteFile(t, dir, name, name)
		addTo(t, l, path, AddOptions{})
		r, ok, err := l.catalog.ByPath(path)
		if err != nil || !ok {
			t.Fatalf("byPath(%s) = %v, %v", path, ok, err)
		}
		change(&r)
		if err := l.catalog.Update(r); err != nil {
			t.Fatal(err)
		}
		return r
	}
	half := time.Now().Add(manifest.Life / 2)
	old := record("old", func(r *catalog.Record) { r.Expires = half.Add(-time.Hour) })
	young := record("young", func(r *catalog.Record) { r.Expires = half.Add(time.Hour) })
	foreign := record("foreign", func(r *catalog.Record) {
		r.Expires = half.Add(-time.Hour)
		r.Own = false
	})
	if err := l.publisher.Renew(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, was := range []catalog.Record{old, young, foreign} {
		is, _, err := l.catalog.ByPath(was.Path)
		if err != nil {
			t.Fatal(err)
		}
		m, err := manifest.Open(*is.Envelope, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		if renewed := is.Seq > was.Seq; renewed != (was.Name == "old") {
			t.Errorf("%s: renewed = %v", was.Name, renewed)
		}
		if m.Seq != is.Seq || m.ID != was.ID || m.Name != was.Name {
			t.Errorf("%s: the manifest is %+v", was.Name, m)
		}
		if was.Name == "old" && (!is.Expires.Equal(m.Expires) || time.Until(is.Expires) < manifest.Life-time.Hour) {
			t.Errorf("%s: expires %s, want a whole life from now", was.Name, is.Expires)
		}
	}
}
