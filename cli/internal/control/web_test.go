package control

import (
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestLoginPageNamesTheMachine checks that the login page names the machine in the browser's language, and
// that its policy allows its script.
func TestLoginPageNamesTheMachine(t *testing.T) {
	for _, c := range []struct{ alias, language, host, want string }{
		{"disk<station>", "en", "192.0.2.1:4711", `lang="en".*p2pshare on <bdi>disk&lt;station&gt;</bdi>.*Log in`},
		{"diskstation", "de-DE", "192.0.2.1:4711", `lang="de".*p2pshare auf <bdi>diskstation</bdi>.*Anmelden`},
		{"", "", "nas:4711", `lang="en".*<bdi>nas</bdi>`},
		{"", "", "nas.example.org", `<bdi>nas.example.org</bdi>`},
	} {
		cfg := Config{Web: os.DirFS("../../web/files"), Alias: c.alias}
		mux := http.NewServeMux()
		newWebInterface(cfg.Web, newListeners(cfg), newTestSettings(cfg)).serveOn(mux)

		r, w := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
		r.Host = c.host
		r.Header.Set("Accept-Language", c.language)
		mux.ServeHTTP(w, r)
		page := w.Body.String()
		if !regexp.MustCompile(`(?s)` + c.want).MatchString(page) {
			t.Errorf("the login page of %q in %q lacks %s:\n%s", c.alias, c.language, c.want, page)
		}
		for _, part := range []string{"script", "style"} {
			if digest := hashElementForCSP([]byte(page), part); !strings.Contains(w.Header().Get("Content-Security-Policy"), digest) {
				t.Errorf("the policy does not allow the page's %s", part)
			}
		}
	}
}
