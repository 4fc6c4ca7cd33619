package control

import (
	"bytes"
	"net/http"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestGatewayRefuses(t *testing.T) {
	p := startRunning(t)
	s := p.add(t, "a.txt", []byte("a"))
	nobody := content.Root([]byte("nobody has this")).Hex()
	for _, c := range []struct {
		method, path string
		status       int
	}{
		{"GET", "/b3/nothex", 404},
		{"GET", "/b3/" + nobody, 404},
		{"GET", "/b3/" + s.ID.Hex() + "?path=..%2Fsecret", 400},
		{"GET", "/b3/" + s.ID.Hex() + "?path=a%00b", 400},
		{"GET", "/b3/" + s.ID.Hex() + "?path=%2Fetc%2Fpasswd", 400},
		{"GET", "/b3/" + s.ID.Hex() + "?path=a", 404},
		{"GET", "/name/%1b%5b31m", 400},
		{"GET", "/name/no-such-name", 404},
		{"POST", "/name/a.txt", 415},
		{"PUT", "/name/a.txt", 405},
	} {
		resp, body, err := p.get(t, c.method, c.path)
		if err != nil || resp.StatusCode != c.status {
			t.Errorf("%s %s: %s, want %d: %s", c.method, c.path, resp.Status, c.status, body)
		}
		if bytes.ContainsRune(body, 0x1b) {
			t.Errorf("%s %s: the answer drives a terminal: %q", c.method, c.path, body)
		}
	}
	r, err := http.Get(p.server.Listeners.URL() + "/name/a.txt")
	if err != nil {
		t.Fatal(err)
	}
	r.Body.Close()
	if r.StatusCode != http.StatusUnauthorized {
		t.Errorf("/name without a token: %s", r.Status)
	}
	if resp, body, err := p.get(t, "GET", "/name/a.txt"); err != nil || resp.StatusCode != 200 || string(body) != "a" {
		t.Errorf("/name/a.txt: %s %q %v", resp.Status, body, err)
	}
}
