package running

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestFloodOfOffersGivesFewNotifications(t *testing.T) {
	var f noticeFilter
	var all []notice
	now := time.Now()
	notifications := 0
	passed := 0
	for second := range 600 {
		if second < 300 {
			all = append(all, notice{id: strconv.Itoa(second)})
		}
		if news, _ := f.pickNews(all, now.Add(time.Duration(second)*time.Second)); news != nil {
			notifications++
			passed += len(news)
		}
	}
	if notifications != noticeBurst+5 || passed != 300 {
		t.Errorf("%d notifications cover %d offers, want %d and 300", notifications, passed, noticeBurst+5)
	}
}

func TestNameInANoticeIsOneShortLine(t *testing.T) {
	got := shortenName("a\n\x00\u202e" + strings.Repeat("ä", 500) + ".exe")
	if strings.ContainsAny(got, "\n\x00\u202e") || len([]rune(got)) > 61 || !strings.HasSuffix(got, ".exe") {
		t.Errorf("the name is %q", got)
	}
}

func TestNoticeAfterTheLastLookAtAPageIsNotLost(t *testing.T) {
	var f noticeFilter
	start := time.Now()
	seen := notice{id: "seen"}
	unseen := notice{id: "unseen"}
	f.markSeen([]notice{seen}, start, start.Add(1*time.Second))
	f.markSeen([]notice{seen, unseen}, start, start.Add(3*time.Second))
	closed, now := start.Add(2*time.Second), start.Add(4*time.Second) // the page's report arrives late
	f.markSeen([]notice{seen, unseen}, closed, now)
	if news, _ := f.pickNews([]notice{seen, unseen}, now); len(news) != 1 || news[0] != unseen {
		t.Errorf("the news are %+v, want only the later notice", news)
	}
}
