package access

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	testset.SpeedUp()
	goleak.VerifyTestMain(m)
}

func TestCodesAreGoodOnceAndForAMinute(t *testing.T) {
	ss := new(Sessions)
	now := time.Now()
	first, second := ss.IssueLoginCode(now), ss.IssueLoginCode(now)
	if ss.redeemCode("", now) {
		t.Error("an empty code is good")
	}
	if !ss.redeemCode(first, now.Add(CodeLife)) {
		t.Error("a code is not good in its last moment")
	}
	if ss.redeemCode(first, now) {
		t.Error("a code is good twice")
	}
	if ss.redeemCode(second, now.Add(CodeLife+1)) {
		t.Error("a code is good after its time")
	}
	if ss.redeemCode(second, now) {
		t.Error("a code that was tried too late is good still")
	}
	third := ss.IssueLoginCode(now)
	for range codesMax {
		ss.IssueLoginCode(now)
	}
	if ss.redeemCode(third, now) {
		t.Errorf("a code is good after %d newer ones", codesMax)
	}
}

func TestSessionsAreBounded(t *testing.T) {
	ss := new(Sessions)
	now := time.Now()
	var cookies []string
	for range sessionsMax + 1 {
		cookie, _ := ss.LogIn("", now)
		cookies = append(cookies, cookie)
	}
	if ss.findSessionIndex(cookies[0], now) >= 0 || ss.findSessionIndex(cookies[1], now) < 0 || ss.findSessionIndex(cookies[sessionsMax], now) < 0 {
		t.Errorf("of %d sessions the oldest should have ended, and no other", len(cookies))
	}
}

// A session that an earlier version has saved has only a cookie. It gets its key at the next login.
func TestSessionWithoutKeyNeedsALogin(t *testing.T) {
	home := t.TempDir()
	now := time.Now()
	ss := &Sessions{token: "token"}
	saved := fmt.Sprintf(`[{"proof":%q,"until":%q}]`, ss.cookieMAC("old"), now.Add(time.Hour).Format(time.RFC3339))
	if err := os.WriteFile(filepath.Join(home, SessionsName), []byte(saved), 0o600); err != nil {
		t.Fatal(err)
	}
	ss.LoadFrom(home, "token")
	opens := func(key string, at time.Time) bool {
		_, ok := ss.findByKeyOrPass(&http.Request{Header: http.Header{"Authorization": {"Session " + key}}}, at)
		return ok
	}
	if ss.findSessionIndex("old", now) < 0 || opens("old", now) || opens(ss.deriveKey(session{}), now) {
		t.Error("the session should have its cookie, and no key")
	}
	cookie, key := ss.LogIn("old", now)
	if _, again := ss.LogIn("old", now); cookie != "old" || again != key || len(ss.open) != 1 {
		t.Errorf("two logins of one browser have made %d sessions", len(ss.open))
	}
	if !opens(key, now) || opens(key, now.Add(SessionLife)) {
		t.Errorf("the key should work for %s", SessionLife)
	}
}
