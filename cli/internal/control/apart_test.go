package control

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
)

// TestContentsAreApart checks that browsers get the web interface from one host name of the peer and shared
// files from the other. Other clients are not redirected.
func TestContentsAreApart(t *testing.T) {
	hosts := []string{"127.0.0.1:4711", "localhost:4711"}
	h := access.SeparateOrigins(listeningAt{netip.MustParseAddrPort(hosts[0])}, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "here") }))
	for _, tt := range []struct{ host, path, dest, to string }{
		{hosts[0], "/b3/00/a%20b?filename=x%26y", "document", "http://localhost:4711/b3/00/a%20b?filename=x%26y"},
		{hosts[1], "/b3/00", "document", ""},
		{hosts[0], "/b3/00", "video", ""},
		{hosts[0], "/b3/00", "", ""},
		{hosts[0], "/", "document", ""},
		{hosts[1], "/", "document", "http://127.0.0.1:4711/"},
		{hosts[0], pathFile + "?path=%2Fa&pass=1", "document", "http://localhost:4711" + pathFile + "?path=%2Fa&pass=1"},
		{hosts[0], "/name/x", "document", ""}, // needs the token, which browsers do not send
		{"evil.example", "/b3/00", "document", ""},
		{hosts[0], "//evil.example/b3/00", "document", ""},
	} {
		r, err := http.NewRequest("GET", "http://"+tt.host+tt.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Sec-Fetch-Dest", tt.dest)
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if got := w.Header().Get("Location"); got != tt.to {
			t.Errorf("%s%s for %q leads to %q, want %q", tt.host, tt.path, tt.dest, got, tt.to)
		}
	}
}
