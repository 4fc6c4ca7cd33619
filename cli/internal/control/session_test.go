package control

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

// sendAs sends a request over TCP with one header. It looks as if it came through a proxy, so that no content is open to it.
func sendAs(t *testing.T, s *Server, method, path, header, value string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, s.Listeners.URL()+path, strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	r.Header = http.Header{"Content-Type": {"application/json"}, "Origin": {s.Listeners.URL()}, "Referer": {s.Listeners.URL() + "/"},
		"Sec-Fetch-Site": {"same-origin"}, "Via": {"1.1 proxy"}, header: {value}}
	answer, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { answer.Body.Close() })
	return answer
}

// Every other web server on the machine can receive the cookie, and can send any header with it.
func TestCookieOpensNoData(t *testing.T) {
	_, s := startOffline(t)
	cookie, _ := s.Listeners.sessions.LogIn("", time.Now())
	hash := strings.Repeat("0", 64)
	requests := []api.Route{{Method: "GET", Path: "/b3/" + hash}, {Method: "GET", Path: "/name/x"}, {Method: "PROPFIND", Path: "/"},
		{Method: "PROPFIND", Path: "/dav/shares"}, {Method: "GET", Path: "/dav/shares/x"}, {Method: "GET", Path: pathMetrics}, {Method: "GET", Path: "/debug/pprof/"}}
	for _, r := range append(requests, s.routeTable(t.Context(), nil)...) {
		for _, prefix := range []string{"", api.ObjectPrefix} {
			if got := sendAs(t, s, r.Method, prefix+r.Path, "Cookie", s.Listeners.cookieName()+"="+cookie); got.StatusCode != 401 && r.Path != pathQR {
				t.Errorf("%s %s = %s, want 401", r.Method, prefix+r.Path, got.Status)
			}
		}
	}
}

func TestLogoutEndsOpenRequests(t *testing.T) {
	_, s := startOffline(t)
	_, key := s.Listeners.sessions.LogIn("", time.Now())
	_, otherKey := s.Listeners.sessions.LogIn("", time.Now())
	large := filepath.Join(t.TempDir(), "large")
	if err := errors.Join(os.WriteFile(large, nil, 0o600), os.Truncate(large, 64<<20)); err != nil { // more than the sockets buffer
		t.Fatal(err)
	}
	link := pathFile + "?" + url.Values{"path": {large}, "pass": {computePass(key, "file:"+large)}}.Encode()
	open := map[string]*http.Response{
		"events":   sendAs(t, s, "GET", pathEvents, "Authorization", "Session "+key),
		"download": sendAs(t, s, "GET", link, "Accept", "*/*"),
	}
	if _, err := io.ReadAll(sendAs(t, s, "POST", pathLogout, "Authorization", "Session "+key).Body); err != nil {
		t.Errorf("the answer of the logout: %v", err)
	}
	for what, answer := range open {
		late := time.AfterFunc(time.Minute, func() { answer.Body.Close() })
		if _, err := io.Copy(io.Discard, answer.Body); !late.Stop() || answer.StatusCode != 200 || (err == nil && what != "events") {
			t.Errorf("%s: %s, %v, want it to be cut off", what, answer.Status, err)
		}
	}
	if got := sendAs(t, s, "GET", link, "Accept", "*/*"); got.StatusCode != 401 {
		t.Errorf("after the logout, its link gets %s", got.Status)
	}
	if got := sendAs(t, s, "GET", pathStatus, "Authorization", "Session "+otherKey); got.StatusCode != 200 {
		t.Errorf("after the logout, another browser gets %s", got.Status)
	}
}

var testWeb = fstest.MapFS{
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
	if !ok || origin != s.Listeners.URL() || len(code) != 64 {
		t.Fatalf("URL %q, want %s/#CODE", session.URL, s.Listeners.URL())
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
	keyOf := func(login *http.Response) string {
		t.Helper()
		var in LoggedIn
		if err := json.NewDecoder(login.Body).Decode(&in); err != nil {
			t.Fatal(err)
		}
		return "Session " + in.Key
	}
	page := func(path string) string {
		t.Helper()
		text, err := io.ReadAll(status("GET", path, "", 200).Body)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	if got := page("/"); got != string(testWeb["login.html"].Data) {
		t.Errorf("without a cookie / is %q", got)
	}
	status("GET", "/ui/app.js", "", 401)
	status("POST", pathLogin, "Code "+strings.Repeat("0", 64), 401)
	status("GET", pathLogin, "Code "+code, 401)
	in := status("POST", pathLogin, "Code "+code, 200)
	if cookie := in.Header.Get("Set-Cookie"); !strings.HasSuffix(cookie, "; Path=/; Max-Age=2592000; HttpOnly; SameSite=Lax") || !strings.HasPrefix(cookie, "p2pshare-") {
		t.Errorf("Set-Cookie: %q, want one of 30 days that is HttpOnly and SameSite=Lax", cookie)
	}
	if got := page("/"); got != string(testWeb["index.html"].Data) {
		t.Errorf("with the cookie / is %q", got)
	}
	if got := page("/?login"); got != string(testWeb["login.html"].Data) {
		t.Errorf("with the cookie /?login is %q", got)
	}
	status("GET", "/ui/app.js", "", 200)
	status("GET", "/ui/fr.json", "", 200)
	status("GET", "/ui/xx.json", "", 404)
	status("GET", "/ui/login.html", "", 404)
	status("GET", "/ui/..%2fapi.token", "", 401)
	key := keyOf(in)
	status("GET", pathStatus, key, 200)
	status("POST", pathLimits, key, 200)
	status("POST", pathLogin, "Code "+code, 401)
	status("POST", pathLogout, key, 200)
	status("GET", pathStatus, key, 401)

	// A browser can also log in with the token.
	status("POST", pathLogin, "Bearer wrong", 401)
	status("POST", pathLogin, "", 401)
	status("GET", pathStatus, keyOf(status("POST", pathLogin, "Bearer "+s.Listeners.token, 200)), 200)
}

func TestPagesAreClosedToOthers(t *testing.T) {
	_, s := startOffline(t)
	answer, err := http.Get(s.Listeners.URL() + "/")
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
	home, s := startOffline(t)
	client := connect(t, home)
	reads := map[string]bool{}
	table := s.routeTable(t.Context(), nil)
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
