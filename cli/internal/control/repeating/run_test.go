package repeating

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const day = 24 * time.Hour

func TestJobIsDueOnceInEachSpan(t *testing.T) {
	began := time.Date(2027, 1, 7, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name     string
		ran, now time.Duration
		want     bool
	}{
		{"the same span", 0, day - time.Second, false},
		{"the next span", 0, day, true},
		{"a late run delays no further one", 2*day - time.Hour, 2 * day, true},
		{"one run makes up for many", 9*day + time.Hour, 9*day + 2*time.Hour, false},
		{"the clock is corrected a little", 0, -time.Minute, false},
		{"the last run had a clock that was far ahead", 400 * day, 2 * day, true},
	} {
		job := Job{Span: day, Began: began, RanAt: began.Add(c.ran)}
		if got := job.IsDue(began.Add(c.now)); got != c.want {
			t.Errorf("%s: IsDue = %t, want %t", c.name, got, c.want)
		}
	}
}

// groupThatMayBeOff is the world of one job.
type groupThatMayBeOff struct {
	list *List
	isOn bool
}

func (g groupThatMayBeOff) Pin(_ context.Context, j Job) error {
	if !g.isOn {
		return errors.New("the group is off")
	}
	g.list.RecordPin(j.Key, j.Version, nil)
	return nil
}

func (g groupThatMayBeOff) LookForCopy(_ context.Context, j Job) Sighting {
	return Sighting{Version: j.Version, IsSafe: g.isOn}
}

// runDaemon runs the jobs of a data directory for a while, and returns the number of alarms.
func runDaemon(t *testing.T, home string, isGroupOn bool, length time.Duration) (alarms int) {
	list := Open(home)
	ctx, stop := context.WithTimeout(t.Context(), length)
	defer stop()

	var running sync.WaitGroup
	running.Go(func() { list.Run(ctx, groupThatMayBeOff{list, isGroupOn}) })
	running.Wait()
	return len(list.Alarms())
}

func TestDesktopIsToldOnceAfterACatchUpHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		home := t.TempDir()
		if err := Open(home).Begin(Key{"family", "/Documents"}, day, Version{}, nil); err != nil {
			t.Fatal(err)
		}

		for _, step := range []struct {
			name        string
			off, length time.Duration
			isGroupOn   bool
			want        int
		}{
			{"the first copy", 0, time.Hour, true, 0},
			{"one missed span", day, time.Hour, false, 0},
			{"a catch-up after a holiday", 9 * day, time.Hour, true, 0},
			{"the first minutes without a network", 9 * day, 5 * time.Minute, false, 0},
			{"a catch-up that fails", 0, time.Hour, false, 1},
			{"the same problem after a restart", day, time.Hour, false, 0},
			{"its end", 0, time.Hour, true, 0},
			{"a new problem", 0, 3 * day, false, 1},
		} {
			time.Sleep(step.off)
			if got := runDaemon(t, home, step.isGroupOn, step.length); got != step.want {
				t.Errorf("%s: %d alarms, want %d", step.name, got, step.want)
			}
		}
	})
}

// sleepingLaptop sleeps for a night during its second attempt, and its clock continues.
type sleepingLaptop struct {
	groupThatMayBeOff
	attempts int
}

func (l *sleepingLaptop) Pin(ctx context.Context, j Job) error {
	l.attempts++
	if l.attempts == 2 {
		time.Sleep(8 * time.Hour)
	}
	return l.groupThatMayBeOff.Pin(ctx, j)
}

func TestSleepIsNoTimeToCatchUp(t *testing.T) {
	for awake, want := range map[time.Duration]int{5 * time.Minute: 0, 20 * time.Minute: 1} {
		synctest.Test(t, func(t *testing.T) {
			list := Open(t.TempDir())
			if err := list.Begin(Key{"family", "/Documents"}, day, Version{}, nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(9 * day)

			ctx, stop := context.WithTimeout(t.Context(), 8*time.Hour+awake)
			defer stop()
			list.Run(ctx, &sleepingLaptop{groupThatMayBeOff: groupThatMayBeOff{list: list}})
			if got := len(list.Alarms()); got != want {
				t.Errorf("after %s awake: %d alarms, want %d", awake, got, want)
			}
		})
	}
}

func TestListOfALaterReleaseIsNotReplaced(t *testing.T) {
	home := t.TempDir()
	const later = `{"v":2,"jobs":[]}`
	if err := os.WriteFile(filepath.Join(home, FileName), []byte(later), 0o600); err != nil {
		t.Fatal(err)
	}

	err := Open(home).Begin(Key{"family", "/Documents"}, day, Version{}, nil)
	if now, _ := os.ReadFile(filepath.Join(home, FileName)); err == nil || string(now) != later {
		t.Errorf("Begin = %v, and the file has %s", err, now)
	}
}
