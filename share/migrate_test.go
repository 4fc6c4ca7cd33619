package share

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

func forgetMigration(t *testing.T, p *testPeer) {
	t.Helper()
	if err := p.lib.catalog.SetFinishedSteps(0); err != nil {
		t.Fatal(err)
	}
}

// TestMigrationOfOldScenes in cli/tests/e2e does the same with a data directory of that release.
func TestOffersAndPinsOfAnEarlierReleaseAreConverted(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	ann, stop := startPeer(t, node.Config{Dir: home, NoDHT: true})
	trip := filepath.Dir(ann.write(t, "Trip/plan.txt", []byte("monday")))
	o := ann.sendPath(t, trip, SendOptions{Keep: true})
	ann.write(t, "Trip/passport.jpg", []byte("face"))
	ann.add(t, trip, AddOptions{Scope: Scope{To: ann.ID()}})
	pinned := ann.add(t, ann.write(t, "taxes.pdf", []byte("2026")), AddOptions{})
	r, _, err := ann.lib.catalog.ByPath(pinned.Path)
	r.Scope = report.ScopeOfPins()
	if err := errors.Join(err, ann.lib.catalog.Update(r), RecordsOf(ann.lib).End(report.Owner{Kind: report.OwnerOffer, ID: o.ID}, trip)); err != nil {
		t.Fatal(err)
	}
	forgetMigration(t, ann)
	stop()
	book := filepath.Join(home, "offers.json")
	text, err := os.ReadFile(book)
	text = bytes.Replace(text, []byte(`"paths":`), fmt.Appendf(nil, `"shares":[%q],"paths":`, trip), 1)
	if err := errors.Join(err, os.WriteFile(book, text, 0o600)); err != nil {
		t.Fatal(err)
	}

	ann, _ = startPeer(t, node.Config{Dir: home, NoDHT: true})
	ann.checkOwners(t, pinned.Path, report.OwnerPin)
	ann.checkOwners(t, trip, report.OwnerOffer)
	if n, err := ann.lib.catalog.Count(); n != 0 || err != nil {
		t.Errorf("%d shares are left, %v", n, err)
	}
	for data, want := range map[string]bool{"monday": true, "2026": true, "face": false} {
		if got := ann.lib.IsLocal(t.Context(), content.Root([]byte(data))); got != want {
			t.Errorf("the file with %q can be read: %v, want %v", data, got, want)
		}
	}
	checkOfferedPaths(t, ann.lib, o.ID, "plan.txt")
}

// A share that an earlier release has made for a link ends after a crash. One that the user has made since then stays.
func TestWhatWasSharedForALinkEndsAfterACrash(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	ann, stop := startPeer(t, node.Config{Dir: home, NoDHT: true})
	private := AddOptions{Scope: Scope{To: ann.ID()}}
	forLink := ann.add(t, ann.write(t, "for the link.txt", []byte("link")), private).Path
	since := ann.add(t, ann.write(t, "since.txt", []byte("since")), private).Path
	ann.add(t, since, AddOptions{DropRestrictions: true})
	forgetMigration(t, ann)
	stop()
	list := filepath.Join(home, "links.json")
	if err := os.WriteFile(list, fmt.Appendf(nil, "[%q,%q]", forLink, since), 0o600); err != nil {
		t.Fatal(err)
	}

	ann, _ = startPeer(t, node.Config{Dir: home, NoDHT: true})
	for path, want := range map[string]int{forLink: 0, since: 1} {
		if here, err := ann.lib.Lookup(path); len(here) != want {
			t.Errorf("%s has the shares %+v, %v, want %d", path, here, err, want)
		}
	}
	if _, err := os.Stat(list); err == nil {
		t.Error("links.json is still there")
	}
}
