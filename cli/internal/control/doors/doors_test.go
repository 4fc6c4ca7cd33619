package doors

import (
	"crypto/rand"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestCallsJoinOnePage(t *testing.T) {
	a, b := t.TempDir(), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var s Server
		open := func(req DoorRequest) *DoorOpened {
			opened, err := s.openDoor(req, func() (string, error) { return "#" + rand.Text(), nil })
			if err != nil {
				t.Error(err)
			}
			return opened
		}
		take := func(d *DoorOpened) *DoorContents {
			contents, _ := s.takeDoor(httptest.NewRequest("POST", "/", nil), TakeDoorRequest{d.URL[1:]})
			return contents.(*DoorContents)
		}
		files := open(DoorRequest{Paths: []string{a}})
		link := open(DoorRequest{Link: "p2pshare:x"})
		time.AfterFunc(settleTime/2, func() {
			if !open(DoorRequest{Paths: []string{b, a}}).Joined {
				t.Error("the second call opens a page of its own")
			}
		})
		if got := take(files); !slices.Equal(got.Paths, []string{a, b}) || got.Link != "" {
			t.Errorf("the page gets %+v, want both paths", got)
		}
		if take(files).Paths != nil || take(&DoorOpened{URL: "#other"}).Link != "" || take(link).Link != "p2pshare:x" {
			t.Error("a door must open once, and only with its code")
		}
		early := open(DoorRequest{Paths: []string{a}})
		time.Sleep(doorLife)
		if open(DoorRequest{Paths: []string{b}}).Joined || take(early).Paths != nil {
			t.Error("an old door is still open")
		}
	})
}

func TestBadDoorsAreRefused(t *testing.T) {
	dir := t.TempDir()
	for i, req := range []DoorRequest{{Link: "a\nb"}, {Link: strings.Repeat("a", linkBytesMax+1)}, {Paths: []string{"."}},
		{Paths: []string{filepath.Join(dir, "missing")}}, {Paths: slices.Repeat([]string{dir}, pathsMax+1)}} {
		if req.Check() == nil {
			t.Errorf("request %d is accepted", i)
		}
	}
}

func TestSilentPageDoesNotCountAsVisible(t *testing.T) {
	for age, want := range map[time.Duration]bool{0: false, 2 * presenceLife: true} {
		s := &Server{pages: map[string]pageReport{"tab": {PresenceRequest{Visible: true}, time.Now().Add(-age)}}}
		if s.WantsNotifications() != want {
			t.Errorf("%v after a report, WantsNotifications is not %v", age, want)
		}
	}
}

func TestOvertakenReportIsIgnored(t *testing.T) {
	var s Server
	for _, step := range []struct {
		report   PresenceRequest
		notifies bool
	}{
		{PresenceRequest{Page: "tab", Number: 2}, true},
		{PresenceRequest{Page: "tab", Number: 1, Visible: true}, true},
		{PresenceRequest{Page: "tab", Number: 3, Visible: true}, false},
		{PresenceRequest{Page: "tab", Number: 4}, true},
		{PresenceRequest{Page: "without numbers", Visible: true}, false},
		{PresenceRequest{Page: "without numbers"}, true},
	} {
		s.rememberReport(step.report)
		if s.WantsNotifications() != step.notifies {
			t.Errorf("after %+v, WantsNotifications is not %v", step.report, step.notifies)
		}
	}
}

func TestLateReportOfAClosedPageConfirmsOnlyItsOwnTime(t *testing.T) {
	var s Server
	closed := time.Now().Add(-time.Second).Truncate(time.Millisecond)
	s.rememberReport(PresenceRequest{Page: "tab", Number: 1, Visible: true, At: closed.Add(-time.Second).UnixMilli()})
	s.rememberReport(PresenceRequest{Page: "tab", Number: 2, At: closed.UnixMilli()})
	s.rememberReport(PresenceRequest{Page: "hidden tab", Number: 1})
	if got := s.SeenUntil(); !got.Equal(closed) {
		t.Errorf("SeenUntil = %v, want %v", got, closed)
	}
}
