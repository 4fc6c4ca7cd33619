package neighbors

import (
	"testing"
	"time"
)

func TestAnnouncing(t *testing.T) {
	start := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	a := newSchedule(true, start)
	for i, at := range helloAt {
		if due := a.due.Sub(start); due != at {
			t.Fatalf("hello %d is due after %s, want %s", i, due, at)
		}
		if what := a.takeDuePresence(a.due); what != presenceHello {
			t.Fatalf("at %s it says %q, want hello", at, what)
		}
	}
	said := a.due
	if wait := said.Sub(a.sent); wait < hereEvery*9/10 || wait > hereEvery*11/10 {
		t.Errorf("after the hellos it is silent for %s, want about %s", wait, hereEvery)
	}
	if what := a.takeDuePresence(said); what != presenceHere {
		t.Errorf("then it says %q, want that it is here", what)
	}
	a.announceSoon(said.Add(time.Second))
	if wait := a.due.Sub(said); wait != hereGap {
		t.Errorf("a change a second later is told after %s, want %s", wait, hereGap)
	}
	first := a.due
	a.announceSoon(said.Add(2 * time.Second))
	if a.due != first {
		t.Errorf("another change puts it off by %s", a.due.Sub(first))
	}
	a.takeDuePresence(first)
	a.announceSoon(first.Add(hereGap))
	if wait := a.due.Sub(first.Add(hereGap)); wait != hereSoon {
		t.Errorf("a change after a pause is told after %s, want %s", wait, hereSoon)
	}
}

func TestAnnouncingOfAVisitor(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	a := newSchedule(false, now)
	a.announceSoon(now)
	if !a.due.IsZero() {
		t.Errorf("it is to say something at %s, and was not asked to", a.due)
	}
	a.startHellos(now)
	for range helloAt {
		a.takeDuePresence(a.due)
	}
	if !a.due.IsZero() {
		t.Errorf("after its hellos it is to say something at %s", a.due)
	}
}
