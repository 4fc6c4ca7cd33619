package placing

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

func writeAt(t *testing.T, b *Batch, local, text string, mtime time.Time) {
	t.Helper()
	must(t, b.Root.WriteFile(local, fmt.Appendf(nil, "%-9s", text), 0o600))
	must(t, b.Root.Chtimes(local, time.Time{}, mtime))
}

// save is a version of a file. Its times count from noon of a day long ago.
type save struct {
	text           string // empty: the file is deleted
	dated, arrives time.Duration
}

// replaySaves returns the old versions of a file a week after its last save.
func replaySaves(t *testing.T, saves []save) *Batch {
	b := openTestBatch(t)
	noon := time.Date(2020, 6, 1, 12, 0, 0, 0, time.Local)
	for i, s := range saves {
		b.Now = noon.Add(s.arrives)
		if i > 0 {
			_, err := b.MoveToOld("plan", false)
			must(t, err)
		}
		if s.text != "" {
			writeAt(t, b, "plan", s.text, noon.Add(s.dated))
		}
	}
	b.Old.Clock = b.Now.Add(7 * day)
	return b
}

func TestLongestLivedVersionNeverGivesWay(t *testing.T) {
	const s = time.Second
	for _, row := range []struct {
		name  string
		saves []save
		want  string
	}{
		{"overwritten twice", []save{{"good", -year, 0}, {"bad", 0, s}, {"now", 5 * s, 6 * s}}, "good"},
		{"in the middle", []save{{"draft", 0, s}, {"good", day, day + s}, {"bad", 9 * day, 9*day + s}, {"now", 9*day + 5*s, 9*day + 6*s}}, "good"},
		{"the newest", []save{{"draft", 0, s}, {"good", day, day + s}, {"now", 9 * day, 9*day + s}}, "good"},
		{"all brief", []save{{"first", 0, s}, {"second", 2 * s, 3 * s}, {"now", 30 * s, 31 * s}}, "first"},
		{"deleted", []save{{"long", -year, 0}, {"edit", 0, s}, {"final", day, day + s}, {"", 0, day + 5*s}}, "long final"},
		{"edited here since", []save{{"good", -3 * day, 0}, {"bad", 0, s}, {"now", 6 * day, 5 * s}}, "good"},
		{"an old date arrives", []save{{"good", -12 * year, 0}, {"of 2010", -10 * year, s}, {"now", day, day + s}}, "good of 2010"},
		{"times are preserved", []save{{"draft", 0, s}, {"good", 0, day}, {"bad", 0, 9 * day}, {"now", 0, 9*day + s}}, "good"},
		{"a date in the future", []save{{"good", -year, 0}, {"bad", 0, s}, {"now", 20 * year, 5 * s}}, "good"},
		{"the device has slept", []save{{"draft", 0, s}, {"good", day, 9 * day}, {"bad", 9*day + s, 9*day + 2*s}, {"now", 9*day + 5*s, 9*day + 6*s}}, "draft good"},
	} {
		b := replaySaves(t, row.saves)
		b.deleteVersions(b.listDispensable(b.listExpiring(), []*Target{{Local: "plan"}}), 1<<20)
		if got := strings.Join(listVersions(b), " "); got != row.want {
			t.Errorf("%s: a full disk leaves %q, want %q", row.name, got, row.want)
		}
	}
}

func TestVersionsForAnUndoGoOnlyIfNeeded(t *testing.T) {
	b := replaySaves(t, []save{{"long", -year, 0}, {"draft", 0, 0}, {"good", day, day}, {"bad", 2 * day, 2 * day}, {"now", 2*day + time.Second, 2*day + time.Second}})
	var got []string
	for _, v := range b.listDispensable(b.listExpiring(), nil) {
		text, err := b.Root.ReadFile(v.path())
		must(t, err)
		got = append(got, fmt.Sprintf("%s %t", strings.TrimSpace(string(text)), judgeOld(v.facts) == goesIfNeeded))
	}
	if want := []string{"draft false", "bad true", "good true"}; !slices.Equal(got, want) {
		t.Errorf("the order is %q, want %q", got, want)
	}
}

func TestThinningSparesALastingVersionWhoseTimeWasPreserved(t *testing.T) {
	saves := []save{{"first", -year, 0}, {"good", -year, time.Second}}
	for i := range 9 {
		saves = append(saves, save{"bad", -year, time.Hour + time.Duration(i)*time.Second})
	}
	if got := listVersions(replaySaves(t, saves)); !slices.Contains(got, "good") || len(got) != versionsMax {
		t.Errorf("the old versions are %q, want %d with the one that was current for an hour", got, versionsMax)
	}
}
