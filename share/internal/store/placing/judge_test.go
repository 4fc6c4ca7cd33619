package placing

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestJudgeOld(t *testing.T) {
	for facts, want := range map[oldFacts]oldVerdict{
		{}:                            staysRecent,
		{wanted: true, expired: true}: staysWanted,
		{vital: true, expired: true}:  goesExpired,
		{vital: true, aged: true}:     staysVital,
		{between: true, aged: true}:   goesBetween,
		{aged: true}:                  goesAged,
		{superseded: true}:            goesIfNeeded,
		{undoable: true, aged: true}:  goesIfNeeded,
		{undoable: true}:              staysRecent,
	} {
		if got := judgeOld(facts); got != want {
			t.Errorf("judgeOld(%+v) = %d, want %d", facts, got, want)
		}
	}
}

func TestWantedVersionOutlastsThinningFullDisksAndExpiry(t *testing.T) {
	b := openTestBatch(t)
	b.Wanted = func() Contents { return Contents{content.Root([]byte("1")): 1} }
	for i := range 9 {
		keepVersion(t, b, "plan", fmt.Sprint(i), 1, i, false)
	}
	b.Old.Clock = b.Now.Add(recentFor)
	b.deleteVersions(b.listDispensable(b.listExpiring(), nil), 100)
	if got := listVersions(b); !slices.Equal(got, []string{"0", "1", "8"}) {
		t.Errorf("a full disk leaves %q, want the longest-lived version, the wanted one and the last one", got)
	}
	must(t, b.Expire(b.Old.Clock.Add(time.Hour), time.Hour, time.Minute))
	if got := listVersions(b); !slices.Equal(got, []string{"1"}) {
		t.Errorf("the expiry leaves %q, want the wanted version", got)
	}
}

func TestVersionBeforeAWipeOutlastsAutosave(t *testing.T) {
	b := openTestBatch(t)
	keepVersion(t, b, "note", "first", 90, 0, false)
	keepVersion(t, b, "note", "good", 100, 0, false)
	for i := range 9 {
		keepVersion(t, b, "note", "wiped", 5+i, 0, false)
	}
	if got := listVersions(b); !slices.Contains(got, "good") {
		t.Errorf("the old versions are %q, want the one before the wipe among them", got)
	}
}
