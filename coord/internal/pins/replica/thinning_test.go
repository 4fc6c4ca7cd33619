package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share/content"
)

// monday is the first night of the stories below.
var monday = time.Date(2026, 1, 5, 2, 0, 0, 0, time.UTC)

// versionAt returns the version that a device has pinned some hours after monday.
func versionAt(by pinset.Peer, hours int) storedVersion {
	at := monday.Add(time.Duration(hours) * time.Hour)
	return storedVersion{isSolid: true, Binding: pinset.Binding{ID: content.ID{1, byte(hours), byte(hours >> 8)}, By: by, At: at.UnixMilli(), Index: uint64(hours + 1)}}
}

func TestNightlyVersionsAreThinnedToDaysWeeksAndMonths(t *testing.T) {
	var stored []storedVersion
	for night := range 424 {
		newest := versionAt("ann", 24*night)
		newest.isFirst = night == 0
		var next []storedVersion
		for i, f := range judgeVersions(nameStatus{current: newest.Binding, isSafe: true}, stored) {
			if f == kept {
				next = append(next, stored[i])
			}
		}
		stored = slices.Insert(next, 0, newest)
	}
	var nights []int
	for _, v := range stored {
		nights = append(nights, int(v.Index)/24)
	}
	want := []int{
		423, 422, 421, 420, 419, 418, 417, 416, // a week of days
		412, 405, 398, 391, // Sundays
		360, 329, 299, 268, 238, 207, 176, 146, 115, 85, // the last days of months, as are 419 and 391
		0, // the first
	}
	if !slices.Equal(nights, want) {
		t.Errorf("the versions of the nights %v stay, want %v", nights, want)
	}
}

func TestJudgeVersions(t *testing.T) {
	damaged := versionAt("ann", 3)
	damaged.isSolid = false
	hearsay := versionAt("ann", 3)
	hearsay.isHearsay = true
	first := versionAt("ann", 1)
	first.isFirst = true
	deleted := versionAt("ann", 3)
	deleted.isDeleted = true
	safe := func(v storedVersion) nameStatus { return nameStatus{current: v.Binding, isSafe: true} }
	for _, c := range []struct {
		name    string
		status  nameStatus
		earlier []storedVersion
		want    []fate
	}{
		{"only the last one of a day stays", safe(versionAt("ann", 26)), []storedVersion{versionAt("ann", 25), versionAt("ann", 2), versionAt("ann", 1)}, []fate{ended, kept, ended}},
		{"the first one stays beside the last one of its day", safe(versionAt("ann", 26)), []storedVersion{versionAt("ann", 2), first}, []fate{kept, kept}},
		{"a deleted version thins nothing", safe(versionAt("ann", 26)), []storedVersion{deleted, versionAt("ann", 2)}, []fate{ended, kept}},
		{"a deleted version waits for the current one", nameStatus{current: versionAt("ann", 26).Binding}, []storedVersion{deleted}, []fate{lastComplete}},
		{"years without a pin end nothing", safe(versionAt("ann", 50_000)), []storedVersion{versionAt("ann", 24), versionAt("ann", 0)}, []fate{kept, kept}},
		{"an incomplete version thins nothing", nameStatus{current: versionAt("ann", 26).Binding}, []storedVersion{versionAt("ann", 25), versionAt("ann", 1)}, []fate{lastComplete, kept}},
		{"hearsay thins nothing certain", safe(versionAt("ann", 24)), []storedVersion{hearsay, versionAt("ann", 2)}, []fate{kept, kept}},
		{"a damaged version thins nothing", safe(versionAt("ann", 24)), []storedVersion{damaged, versionAt("ann", 2)}, []fate{kept, kept}},
		{"a damaged version is not the last complete one", nameStatus{current: versionAt("ann", 24).Binding}, []storedVersion{damaged, versionAt("ann", 2)}, []fate{kept, lastComplete}},
		{"another device's versions thin nothing", safe(versionAt("bob", 3)), []storedVersion{versionAt("ann", 2), versionAt("bob", 1)}, []fate{kept, ended}},
		{"all versions of an unpinned name end", nameStatus{removal: 100}, []storedVersion{versionAt("ann", 24), versionAt("ann", 0)}, []fate{ended, ended}},
		{"a new use of the name revives none", nameStatus{current: versionAt("ann", 200).Binding, isSafe: true, removal: 100}, []storedVersion{versionAt("ann", 24)}, []fate{ended}},
	} {
		if got := judgeVersions(c.status, c.earlier); !slices.Equal(got, c.want) {
			t.Errorf("%s: fates %v, want %v", c.name, got, c.want)
		}
	}
}

func TestNameThatIsPinnedAgainWithinTheDayKeepsItsHistory(t *testing.T) {
	a, b := content.ID{1}, content.ID{2}
	for _, c := range []struct {
		again content.ID
		after time.Duration
		want  uint64
	}{
		{a, time.Minute, 0},
		{b, 23 * time.Hour, 0},
		{b, 25 * time.Hour, 2},
	} {
		history := []pinset.Binding{{ID: c.again, Index: 3, At: c.after.Milliseconds()}, {Index: 2}, {ID: a, Index: 1}}
		if got := findRemoval(history); got.Index != c.want {
			t.Errorf("after a pin of %s, %v later, the removal is at %d, want %d", c.again.Short(), c.after, got.Index, c.want)
		}
	}
}

func TestDaysAreThoseOfUTC(t *testing.T) {
	defer func(zone *time.Location) { time.Local = zone }(time.Local)
	beforeMidnight := versionAt("ann", 21)
	afterMidnight := versionAt("ann", 23)
	for _, hours := range []int{-8, 0, 9} {
		time.Local = time.FixedZone("", hours*3600)
		got := judgeVersions(nameStatus{current: afterMidnight.Binding, isSafe: true}, []storedVersion{beforeMidnight})
		if got[0] != kept {
			t.Errorf("%d hours from UTC, the last version of a day is thinned", hours)
		}
	}
}
