package share

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestPairsOfSharesThatMayBeFound(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	addTo(t, l, sharetest.WriteFile(t, dir, "final report", "1"), AddOptions{})
	addTo(t, l, sharetest.WriteFile(t, dir, "report final.pdf", "2"), AddOptions{})
	addTo(t, l, sharetest.WriteFile(t, dir, "lan only", "3"), AddOptions{Scope: report.Scope{LANOnly: true}})
	addTo(t, l, sharetest.WriteFile(t, dir, "not listed", "4"), AddOptions{Scope: report.Scope{Unlisted: true}})
	all := []names.WordPair{{"final", "report"}, {"final", "pdf"}, {"pdf", "report"}}
	got, err := l.catalog.SweptPairs(100)
	if err != nil || !slices.Contains(got, all[0]) || len(got) != len(all) {
		t.Errorf("announced are %q, %v, want %q", got, err, all)
	}
	if got, err := l.catalog.SweptPairs(1); err != nil || !cmp.Equal(got, all[:1]) {
		t.Errorf("if one pair may be announced it is %q, %v, want that of the oldest share", got, err)
	}
	// A pair is withdrawn with the last share that has it.
	withdrawn := func(path string) []string {
		k := keysAt(t, l, path)
		if _, err := l.Remove(t.Context(), path); err != nil {
			t.Fatal(err)
		}
		stop, err := l.publisher.UnneededKeys(k)
		if err != nil {
			t.Fatal(err)
		}
		return hexKeys(stop)
	}
	stop := withdrawn(filepath.Join(dir, "report final.pdf"))
	for i, p := range all {
		if got := slices.Contains(stop, p.Key().HexString()); got != (i > 0) {
			t.Errorf("while one of two shares is gone, the announcement of %q ends: %v", p, got)
		}
	}
	stop = withdrawn(filepath.Join(dir, "final report"))
	if !slices.Contains(stop, all[0].Key().HexString()) {
		t.Errorf("%q stays announced", all[0])
	}
}
