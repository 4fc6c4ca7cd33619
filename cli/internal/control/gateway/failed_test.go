package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// A user who opens a link in a browser gets an HTML page if the file is not found; programs get text.
func TestAPersonIsToldOnAPage(t *testing.T) {
	p := startPeer(t)
	address := p.url + "/b3/" + strings.Repeat("ab", 32)
	for dest, want := range map[string][2]string{
		"document": {"text/html; charset=utf-8", "<h1>No device that can be reached has it</h1>"},
		"video":    {"text/plain; charset=utf-8", "p2pshare: b3:abab"},
		"":         {"text/plain; charset=utf-8", "p2pshare: b3:abab"},
	} {
		r, err := http.NewRequestWithContext(t.Context(), "GET", address, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Sec-Fetch-Dest", dest)
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil || answer.StatusCode != 404 || answer.Header.Get("Content-Type") != want[0] || !strings.Contains(string(body), want[1]) {
			t.Errorf("for %q: %d %s %s, %v", dest, answer.StatusCode, answer.Header.Get("Content-Type"), body, err)
		}
	}
}
