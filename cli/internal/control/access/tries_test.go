package access

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

func TestWrongTokensAreLimited(t *testing.T) {
	inside := new(Sessions)
	_, key := inside.LogIn("", time.Now())
	g := &guard{hosts: []string{"127.0.0.1:4711"}, token: "the token", cookie: "p2pshare-test", sessions: inside,
		next: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	ask := func(from, header, value string, want int) {
		t.Helper()
		r := httptest.NewRequest("GET", "http://127.0.0.1:4711"+api.PathID, nil)
		r.RemoteAddr = from
		r.Header.Set(header, value)
		w := httptest.NewRecorder()
		g.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s: %s from %s = %d, want %d", header, value, from, w.Code, want)
		}
	}
	const guesser, other = "[2001:db8::1]:5", "[2001:db8:0:1::1]:5"
	for range 3 * triesMax { // two programs that still use old tokens
		ask(guesser, "Authorization", "Bearer old", 401)
		ask(guesser, "Authorization", "Bearer older", 401)
	}
	ask(guesser, "Authorization", "Bearer the token", 200)
	for i := range triesMax - 2 {
		ask(guesser, "Authorization", fmt.Sprint("Bearer ", i), 401)
	}
	ask(guesser, "Authorization", "Bearer the token", 429)
	ask("[2001:db8::2]:6", "Authorization", "Bearer the token", 429) // the same machine
	ask(other, "Authorization", "Bearer the token", 200)
	ask(guesser, "Authorization", "Session "+key, 200)

	now := time.Now()
	if g.tries.allowsAttemptFrom(guesser, now) || !g.tries.allowsAttemptFrom(guesser, now.Add(tryEvery)) {
		t.Errorf("after %d wrong tokens the next one should be allowed in %s", triesMax, tryEvery)
	}

	g.token = newSecret() // a random token needs no limit
	for i := range 2 * triesMax {
		ask(other, "Authorization", fmt.Sprint("Bearer ", i), 401)
	}
	ask(other, "Authorization", "Bearer "+g.token, 200)
}

func TestWrongTokensOfManyAddressesAreForgotten(t *testing.T) {
	var tries tokenTries
	now := time.Now()
	for i := range failedLoginsMax + 10 {
		tries.recordWrongToken(fmt.Sprintf("10.0.%d.%d:1", i/256, i%256), "x", now)
	}
	if len(tries.by) != failedLoginsMax {
		t.Errorf("%d addresses are remembered, want %d", len(tries.by), failedLoginsMax)
	}
	tries.recordWrongToken("192.0.2.1:1", "x", now.Add(time.Hour))
	if len(tries.by) != 1 {
		t.Errorf("an hour later %d addresses are remembered, want 1", len(tries.by))
	}
}
