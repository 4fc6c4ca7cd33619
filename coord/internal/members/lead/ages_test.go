package lead

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// Time during which the member was off counts after the clock has run normally for a tenth of it. Years do
// not count.
func TestAgesIncludeDowntime(t *testing.T) {
	start := time.Unix(1.8e9, 0)
	for _, c := range []struct {
		name             string
		off, steady, way time.Duration
	}{
		{"a night", 16 * time.Hour, 2 * time.Hour, 16 * time.Hour},
		{"a night, just before", 16 * time.Hour, time.Hour, 0},
		{"a clock that is a year ahead", 365 * 24 * time.Hour, 60 * 24 * time.Hour, 0},
		{"a clock that was set back", -time.Hour, 60 * 24 * time.Hour, 0},
	} {
		a := &entryAges{}
		a.addElapsedTime(start, start)
		for d := time.Duration(0); d <= c.steady; d += time.Minute {
			a.addElapsedTime(start.Add(d), start.Add(d+c.off))
		}
		got := time.Duration(a.Lived)*time.Millisecond - c.steady
		if got < c.way-3*time.Second || got > c.way+3*time.Second {
			t.Errorf("%s: after %v more, %v of rest count, want %v", c.name, c.steady, got, c.way)
		}
	}
}

func TestOnlyDamagedAgesAreSetAside(t *testing.T) {
	for text, want := range map[string]int{"\x00\x00": 1, `{"seen":3}`: 1, `{"seen":3,"marks":[{"index":1,"offset":5}]}`: 0} {
		dir := t.TempDir()
		path := filepath.Join(dir, agesName)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		openEntryAges(dir)
		if kept, _ := filepath.Glob(path + osfile.DamagedMark + "*"); len(kept) != want {
			t.Errorf("%q is kept as %q, want %d files", text, kept, want)
		}
	}
}

func TestAgesAdvanceOnMemberThatIsAlwaysKilled(t *testing.T) {
	const day, days = 24 * time.Hour, 10
	for run, least := range map[time.Duration]time.Duration{8 * time.Hour: (days - 1) * day, time.Hour: day} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			start := time.Now()
			for range days {
				a := openEntryAges(dir)
				a.Seen = 1
				a.Marks = []ageMark{{}}
				for range run / time.Minute {
					a.addElapsedTime(time.Now(), time.Now())
					if err := a.saveIfDue(false); err != nil {
						t.Fatal(err)
					}
					if passed := time.Since(start).Milliseconds(); a.Lived > passed {
						t.Fatalf("%d ms count after %d ms", a.Lived, passed)
					}
					time.Sleep(time.Minute)
				}
				time.Sleep(day - run)
			}
			if got := time.Duration(openEntryAges(dir).Lived) * time.Millisecond; got < least {
				t.Errorf("with %v a day, %v count, want at least %v", run, got, least)
			}
		})
	}
}
