package share

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// manifestOf opens the manifest of the share at path.
func manifestOf(t *testing.T, l *Library, path string) Manifest {
	t.Helper()
	m, err := manifest.Open(*sharedAt(t, l, path).Envelope, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestAddNamesMirrors(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	path := sharetest.WriteFile(t, dir, "a.txt", "a")
	urls := []string{"https://example.org/a.txt", "http://[2001:db8::1]/a.txt?b&c"}
	s := addTo(t, l, path, AddOptions{Mirrors: urls})
	if m := manifestOf(t, l, path); !slices.Equal(m.Mirrors, urls) || !slices.Equal(s.Mirrors, urls) {
		t.Errorf("the manifest names %q and the share %q, want %q", m.Mirrors, s.Mirrors, urls)
	}
	// When it is signed again much later, it still has the mirrors.
	r := sharedAt(t, l, path)
	r.Expires = time.Now()
	if err := errors.Join(l.catalog.Update(r), l.publisher.Renew(t.Context())); err != nil {
		t.Fatal(err)
	}
	if m := manifestOf(t, l, path); m.Seq <= r.Seq || !slices.Equal(m.Mirrors, urls) {
		t.Errorf("signed again the manifest names %q", m.Mirrors)
	}
	// When the file is added again, the new options apply.
	addTo(t, l, path, AddOptions{})
	if m := manifestOf(t, l, path); m.Mirrors != nil {
		t.Errorf("added without mirrors the manifest names %q", m.Mirrors)
	}
	for what, o := range map[string]AddOptions{
		"no URL":    {Mirrors: []string{"a.txt"}},
		"too many":  {Mirrors: slices.Repeat(urls[:1], names.MirrorsMax+1)},
		"directory": {Mirrors: urls},
	} {
		target := path
		if what == "directory" {
			target = dir
		}
		if _, err := l.Add(t.Context(), target, o); !errors.Is(err, names.ErrBadMirror) {
			t.Errorf("%s: Add = %v, want ErrBadMirror", what, err)
		}
	}
}
