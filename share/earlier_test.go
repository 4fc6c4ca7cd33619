package share

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestAddKeepsRestrictionsUnlessItDropsThem(t *testing.T) {
	t.Parallel()
	n, err := node.New(t.Context(), node.Config{Dir: t.TempDir(), Offline: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	library, err := Open(n, Config{NoWatch: true})
	if err != nil {
		t.Fatal(err)
	}
	defer library.Close()

	dir := t.TempDir()
	tax := sharetest.WriteFile(t, dir, "tax.pdf", "tax")
	flyer := sharetest.WriteFile(t, t.TempDir(), "flyer.pdf", "flyer")
	forBob := Scope{To: sharetest.ID(t, sharetest.Key(t, 1))}
	if _, err := library.Add(t.Context(), dir, AddOptions{Scope: forBob, Exclude: []string{"*.raw"}}); err != nil {
		t.Fatal(err)
	}

	var warnings []string
	again, err := library.Add(t.Context(), dir, AddOptions{Warn: func(text string) { warnings = append(warnings, text) }})
	if err != nil || again.Scope != forBob || !slices.Equal(library.FindExcluded(dir), []string{"*.raw"}) {
		t.Errorf("Add again = %+v, %v, without %q; want the earlier restrictions", again.Scope, err, library.FindExcluded(dir))
	}
	if len(warnings) != 1 || !strings.Contains(warnings[0], "DropRestrictions") {
		t.Errorf("the warnings are %q, want one that names DropRestrictions", warnings)
	}

	for i, o := range library.AddMany(t.Context(), []string{flyer, tax}, AddOptions{}) {
		if want := []Scope{{}, forBob}[i]; o.Err != nil || o.Share.Scope != want {
			t.Errorf("AddMany shares %s with %+v (%v), want %+v", filepath.Base(o.Share.Path), o.Share.Scope, o.Err, want)
		}
	}

	dropped, err := library.Add(t.Context(), dir, AddOptions{DropRestrictions: true})
	if err != nil || !dropped.Scope.Public() || len(library.FindExcluded(dir)) > 0 {
		t.Errorf("Add with DropRestrictions = %+v, %v, without %q; want no restriction", dropped.Scope, err, library.FindExcluded(dir))
	}
}
