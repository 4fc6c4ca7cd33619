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
		{last: true, expired: true}:   goesExpired,
		{last: true, aged: true}:      staysLast,
		{between: true, aged: true}:   goesBetween,
		{aged: true}:                  goesAged,
		{superseded: true}:            goesSuperseded,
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
	b.deleteVersions(b.listDispensable(b.listExpiring(), 0, nil), 100)
	if got := listVersions(b); !slices.Equal(got, []string{"1", "8"}) {
		t.Errorf("a full disk leaves %q, want the wanted version and the last one", got)
	}
	must(t, b.Expire(b.Now.Add(time.Hour), time.Hour, time.Minute))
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
