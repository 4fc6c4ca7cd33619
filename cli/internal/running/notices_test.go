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
	now, notifications, passed := time.Now(), 0, 0
	for second := range 600 {
		if second < 300 {
			all = append(all, notice{id: strconv.Itoa(second)})
		}
		if news, _ := f.pickNews(all, now.Add(time.Duration(second)*time.Second)); news != nil {
			notifications, passed = notifications+1, passed+len(news)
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
