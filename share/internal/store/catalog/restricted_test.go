package catalog

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestRestrictionsAreRemembered until somebody says otherwise, and the narrower one counts.
func TestRestrictionsAreRemembered(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalog.db")
	c, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	a, b := content.Root([]byte("a")), content.Root([]byte("b"))
	me := sharetest.ID(t, sharetest.Key(t, 1))
	mine := report.Scope{To: me}
	quiet := report.Scope{Unlisted: true}
	for _, err := range []error{
		c.Unrestrict("/unknown", a),
		c.Restrict("/dir", quiet, a, content.Root(nil)),
		c.Restrict("/other", mine, a, b),
		c.Restrict("", quiet, b),
		c.Unrestrict("/other"),
		c.Close(),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err = Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	both := report.Scope{To: me, Unlisted: true}
	for _, x := range []struct {
		path string
		id   content.ID
		want *report.Scope
	}{
		{"/dir", content.ID{}, &quiet},
		{"/dir", a, &both},
		{"/other", content.ID{}, nil},
		{"/other", b, &both},
		{"/new", content.Root(nil), nil}, // every empty file is the same
	} {
		ofPath, errPath := c.RestrictedAt(x.path)
		ofID, errID := c.Restricted(x.id)
		got := report.Both(ofPath, ofID)
		err := errors.Join(errPath, errID)
		if err != nil || (got == nil) != (x.want == nil) || (got != nil && *got != *x.want) {
			t.Errorf("%s with %s is for %+v, %v, want %+v", x.path, x.id.Short(), got, err, x.want)
		}
	}
}
