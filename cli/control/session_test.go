package control

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestCodesAreGoodOnceAndForAMinute(t *testing.T) {
	ss := new(sessions)
	now := time.Now()
	first, second := ss.issueLoginCode(now), ss.issueLoginCode(now)
	if _, ok := ss.redeemCode("", now); ok {
		t.Error("an empty code is good")
	}
	key, ok := ss.redeemCode(first, now.Add(codeLife))
	if !ok || ss.findSessionIndex(key, time.Now()) < 0 {
		t.Errorf("redeemCode = %v, has %v, want both", ok, ss.findSessionIndex(key, time.Now()) >= 0)
	}
	if _, ok := ss.redeemCode(first, now); ok {
		t.Error("a code is good twice")
	}
	if _, ok := ss.redeemCode(second, now.Add(codeLife+1)); ok {
		t.Error("a code is good after its time")
	}
	if _, ok := ss.redeemCode(second, now); ok {
		t.Error("a code that was tried too late is good still")
	}
	third := ss.issueLoginCode(now)
	for range codesMax {
		ss.issueLoginCode(now)
	}
	if _, ok := ss.redeemCode(third, now); ok {
		t.Errorf("a code is good after %d newer ones", codesMax)
	}
	if ss.endSession(key); ss.findSessionIndex(key, time.Now()) >= 0 || ss.findSessionIndex("", time.Now()) >= 0 {
		t.Error("a session goes on after its end")
	}
}

func TestSessionsAreBounded(t *testing.T) {
	ss := new(sessions)
	now := time.Now()
	var keys []string
	for range sessionsMax + 1 {
		key, _ := ss.redeemCode(ss.issueLoginCode(now), now)
		keys = append(keys, key)
	}
	if ss.findSessionIndex(keys[0], time.Now()) >= 0 || ss.findSessionIndex(keys[1], time.Now()) < 0 || ss.findSessionIndex(keys[sessionsMax], time.Now()) < 0 {
		t.Errorf("of %d sessions the oldest should have ended, and no other", len(keys))
	}
}

var testPage = fstest.MapFS{
	"index.html": {Data: []byte("<p>the page")},
	"login.html": {Data: []byte("<style>p{}</style><script>1</script>")},
	"app.js":     {Data: []byte("1")},
}

// TestBrowserGetsInByACode sends the same requests as p2pshare ui and a browser.
func TestBrowserGetsInByACode(t *testing.T) {
	home, s := startOffline(t)
	session, err := connect(t, home).NewSession(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	origin, code, ok := strings.Cut(session.URL, "/#")
	if !ok || origin != s.URL() || len(code) != 64 {
		t.Fatalf("URL %q, want %s/#CODE", session.URL, s.URL())
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Jar: jar}
	do := func(method, path, authorization string) *http.Response {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, origin+path, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		r.Header = http.Header{"Content-Type": {"application/json"}, "Origin": {origin}, "Sec-Fetch-Site": {"same-origin"}}
		if authorization != "" {
			r.Header.Set("Authorization", authorization)
		}
		answer, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { answer.Body.Close() })
		return answer
	}
	status := func(method, path, authorization string, want int) *http.Response {
		t.Helper()
		answer := do(method, path, authorization)
		if answer.StatusCode != want {
			t.Errorf("%s %s = %s, want %d", method, path, answer.Status, want)
		}
		return answer
	}
	page := func() string {
		t.Helper()
		text, err := io.ReadAll(status("GET", "/", "", 200).Body)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	if got := page(); got != string(testPage["login.html"].Data) {
		t.Errorf("without a cookie / is %q", got)
	}
	status("GET", "/ui/app.js", "", 401)
	status("POST", pathLogin, "Code "+strings.Repeat("0", 64), 401)
	status("GET", pathLogin, "Code "+code, 401)
	in := status("POST", pathLogin, "Code "+code, 200)
	if cookie := in.Header.Get("Set-Cookie"); !strings.HasSuffix(cookie, "; Path=/; Max-Age=2592000; HttpOnly; SameSite=Strict") || !strings.HasPrefix(cookie, "p2pshare-") {
		t.Errorf("Set-Cookie: %q, want one of 30 days that is HttpOnly and SameSite=Strict", cookie)
	}
	if got := page(); got != string(testPage["index.html"].Data) {
		t.Errorf("with the cookie / is %q", got)
	}
	status("GET", "/ui/app.js", "", 200)
	status("GET", "/ui/fr.json", "", 200)
	status("GET", "/ui/xx.json", "", 404)
	status("GET", "/ui/login.html", "", 404)
	status("GET", "/ui/..%2fapi.token", "", 404)
	status("GET", pathStatus, "", 200)
	status("POST", pathLimits, "", 200)
	status("POST", pathLogin, "Code "+code, 401)
	status("POST", pathLogout, "", 200)
	status("GET", pathStatus, "", 401)

	// A browser can also log in with the token.
	status("POST", pathLogin, "Bearer wrong", 401)
	status("POST", pathLogin, "", 401)
	status("POST", pathLogin, "Bearer "+s.token, 200)
	status("GET", pathStatus, "", 200)
}

func TestPagesAreClosedToOthers(t *testing.T) {
	_, s := startOffline(t)
	answer, err := http.Get(s.URL() + "/")
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	want := http.Header{
		"Content-Security-Policy": {"default-src 'none'; script-src 'sha256-a4ayc/80/OGda4BO/1o/V0etpOqiLx1JwB5S3beHW0s='; " +
			"style-src 'sha256-gG2yISYereRMiG2lMXrbiUgi0Ubw9p7QCeWcroOvy9Y='; img-src data:; connect-src 'self'; " +
			"form-action 'none'; base-uri 'none'; frame-ancestors 'none'"},
		"X-Content-Type-Options": {"nosniff"}, "X-Frame-Options": {"DENY"}, "Referrer-Policy": {"same-origin"},
		"Cross-Origin-Opener-Policy": {"same-origin"}, "Cross-Origin-Resource-Policy": {"same-origin"},
		"Cache-Control": {"no-store"}, "Content-Type": {"text/html; charset=utf-8"},
	}
	got := http.Header{}
	for name := range want {
		got[name] = answer.Header[name]
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("headers of / (-want +got):\n%s", diff)
	}
}

// TestNothingIsChangedByGET sends GET requests to all operations that change something.
func TestNothingIsChangedByGET(t *testing.T) {
	home, _ := startOffline(t)
	client := connect(t, home)
	reads := map[string]bool{}
	table := new(Server).routeTable(t.Context(), nil)
	for _, r := range table {
		reads[r.Path] = reads[r.Path] || r.Method == http.MethodGet
	}
	tried := 0
	for _, r := range table {
		if r.Method == http.MethodGet || reads[r.Path] {
			continue
		}
		tried++
		path := strings.ReplaceAll(r.Path, "{op}", "create")
		answer, err := client.HTTP.Get("http://p2pshare" + path + "?name=x&id=1&what=x&who=x&path=" + home)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode != http.StatusMethodNotAllowed {
			t.Errorf("GET %s = %s, want 405", path, answer.Status)
		}
	}
	if tried < 10 {
		t.Errorf("only %d paths were tried", tried)
	}
	for _, override := range []string{"X-HTTP-Method-Override", "X-Method-Override", "X-HTTP-Method"} {
		r, err := http.NewRequest(http.MethodGet, "http://p2pshare"+pathLogout+"?_method=POST", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set(override, "POST")
		answer, err := client.HTTP.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode != http.StatusMethodNotAllowed {
			t.Errorf("GET with %s: POST = %s, want 405", override, answer.Status)
		}
	}
}
