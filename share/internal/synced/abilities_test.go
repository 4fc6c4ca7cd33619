package synced

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

func TestUnknownFieldsAreStoredAndPassedOn(t *testing.T) {
	const later = `"link":"a\",}:b","attrs":{"user.x":[1,{"id":2}]},`
	c, _ := openText(strings.Replace(validAnswer, `"size":3,`, ` "\u0078":1, `+later+`"size" : 3,`, 1))
	m, err := c.readMessage(1)
	if err != nil {
		t.Fatal(err)
	}
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	s, j := newState(), &journal{name: "journal"}
	s.Learn(m.news)
	if err := j.storeState(root, "folder", s); err != nil {
		t.Fatal(err)
	}
	next, text := openText("")
	next.writeMessage(summary{}, members{}, j.loadState(root, "folder").NewsFor(index.Known{}, 0))
	sent := text.String()
	if got, err := next.readMessage(1); err != nil || !strings.Contains(sent, later) || got.news.Versions["dir/a"] != m.news.Versions["dir/a"] {
		t.Errorf("the next device gets %s (%v), want the fields %s", sent, err, later)
	}

	c, _ = openText(strings.Replace(validAnswer, `"size"`, `"long":"`+strings.Repeat("x", unknownBytesMax)+`","size"`, 1))
	if _, err := c.readMessage(1); !errors.Is(err, errMalformed) {
		t.Errorf("readMessage of a long unknown field = %v, want errMalformed", err)
	}
}

func TestFirstReleaseIsOutdatedOnlyIfTheFolderNeedsMore(t *testing.T) {
	f, first, present := &folder{}, &device{greeted: true}, &device{greeted: true, contact: contact{Can: abilities}}
	if f.isOutdated(first) {
		t.Error("the first release is outdated in a usual folder")
	}
	if f.members.changes = make([]memberChange, firstChangesMax+1); !f.isOutdated(first) || f.isOutdated(present) {
		t.Errorf("with many changes, outdated: the first release %t, this one %t", f.isOutdated(first), f.isOutdated(present))
	}
	if err := f.noteAbilities("", summary{Needs: []string{canReadNeeds, "links"}}); err != errOutdatedHere {
		t.Errorf("noteAbilities with an unknown need = %v, want errOutdatedHere", err)
	}
}

func TestManyNewRunsAreRefusedForAWhile(t *testing.T) {
	d, now := &device{}, time.Now()
	if d.admitRuns(firstRunsMax, now) || !d.admitRuns(runsBurst, now) || d.admitRuns(runsBurst, now) || !d.admitRuns(0, now) {
		t.Error("a device may not report exactly one burst of runs")
	}
	if d.refusal = errTooManyRuns; !d.admitRuns(2*runsBurst, now.Add(2*runsBurst*runEvery)) {
		t.Error("a device that passes on more than one burst is refused for ever")
	}
}
