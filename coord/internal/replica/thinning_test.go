package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
	"github.com/p2pshare/p2pshare/share/content"
)

// monday is the first night of the stories below.
var monday = time.Date(2026, 1, 5, 2, 0, 0, 0, time.UTC)

// versionAt returns the version that a device has pinned some hours after monday.
func versionAt(by pinset.Peer, hours int) storedVersion {
	at := monday.Add(time.Duration(hours) * time.Hour)
	return storedVersion{pinset.Binding{ID: content.ID{1, byte(hours), byte(hours >> 8)}, By: by, At: at.UnixMilli(), Index: uint64(hours + 1)}, true, false}
}

func TestNightlyVersionsAreThinnedToDaysWeeksAndMonths(t *testing.T) {
	var stored []storedVersion
	for night := range 424 {
		newest := versionAt("ann", 24*night)
		var next []storedVersion
		for i, f := range judgeVersions(nameStatus{current: newest.Binding, isSafe: true}, stored, time.UTC) {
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
	safe := func(v storedVersion) nameStatus { return nameStatus{current: v.Binding, isSafe: true} }
	for _, c := range []struct {
		name    string
		status  nameStatus
		earlier []storedVersion
		want    []fate
	}{
		{"only the last one of a day stays", safe(versionAt("ann", 26)), []storedVersion{versionAt("ann", 25), versionAt("ann", 2), versionAt("ann", 1)}, []fate{ended, kept, ended}},
		{"years without a pin end nothing", safe(versionAt("ann", 50_000)), []storedVersion{versionAt("ann", 24), versionAt("ann", 0)}, []fate{kept, kept}},
		{"an incomplete version thins nothing", nameStatus{current: versionAt("ann", 26).Binding}, []storedVersion{versionAt("ann", 25), versionAt("ann", 1)}, []fate{lastComplete, kept}},
		{"hearsay thins nothing certain", safe(versionAt("ann", 24)), []storedVersion{hearsay, versionAt("ann", 2)}, []fate{kept, kept}},
		{"a damaged version thins nothing", safe(versionAt("ann", 24)), []storedVersion{damaged, versionAt("ann", 2)}, []fate{kept, kept}},
		{"a damaged version is not the last complete one", nameStatus{current: versionAt("ann", 24).Binding}, []storedVersion{damaged, versionAt("ann", 2)}, []fate{kept, lastComplete}},
		{"another device's versions thin nothing", safe(versionAt("bob", 3)), []storedVersion{versionAt("ann", 2), versionAt("bob", 1)}, []fate{lastOfDevice, ended}},
		{"all versions of an unpinned name end", nameStatus{removal: 100}, []storedVersion{versionAt("ann", 24), versionAt("ann", 0)}, []fate{ended, ended}},
		{"a new use of the name revives none", nameStatus{current: versionAt("ann", 200).Binding, isSafe: true, removal: 100}, []storedVersion{versionAt("ann", 24)}, []fate{ended}},
	} {
		if got := judgeVersions(c.status, c.earlier, time.UTC); !slices.Equal(got, c.want) {
			t.Errorf("%s: fates %v, want %v", c.name, got, c.want)
		}
	}
}

func TestUndoneRemovalEndsNoVersion(t *testing.T) {
	a, b := content.ID{1}, content.ID{2}
	if got := findRemoval([]pinset.Binding{{ID: a, Index: 3}, {Index: 2}, {ID: a, Index: 1}}); got.Index != 0 {
		t.Errorf("after an undo, the removal is at %d, want none", got.Index)
	}
	if got := findRemoval([]pinset.Binding{{ID: b, Index: 3}, {Index: 2}, {ID: a, Index: 1}}); got.Index != 2 {
		t.Errorf("after a pin of other content, the removal is at %d, want 2", got.Index)
	}
}
