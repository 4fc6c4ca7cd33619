package control

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// startAgain serves a data directory until stop is called.
func startAgain(t *testing.T, home string) (s *Server, stop func()) {
	t.Helper()
	n, err := node.New(t.Context(), node.Config{Dir: home, Offline: true})
	if err != nil {
		t.Fatal(err)
	}
	l, err := share.Open(n, share.Config{})
	if err != nil {
		t.Fatal(err)
	}
	s, err = Listen(Config{Home: home, Node: n, Library: l, TCP: true, Web: testWeb})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	return s, func() {
		cancel()
		<-done
		s.Close()
		l.Close()
		n.Close()
	}
}

// askAs requests a path with the key of a session or a token, and returns the status.
func askAs(t *testing.T, s *Server, path, key, token string) int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), "GET", s.Listeners.URL()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	if key != "" {
		r.Header.Set("Authorization", "Session "+key)
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	return answer.StatusCode
}

// TestAddressAndSessionsStay checks that bookmarks, mounted drives and open pages still work after a restart
// of the peer.
func TestAddressAndSessionsStay(t *testing.T) {
	home := filepath.Join(t.TempDir(), "home")
	s, stop := startAgain(t, home)
	url := s.Listeners.URL()
	token := s.Listeners.token
	now := time.Now()
	cookie, in := s.Listeners.sessions.LogIn("", now)
	leftCookie, left := s.Listeners.sessions.LogIn("", now)
	logout := httptest.NewRequest("POST", pathLogout, nil)
	logout.AddCookie(s.Listeners.sessionCookie(leftCookie, 0))
	s.Listeners.sessions.LogOut(logout, s.Listeners.cookieName())
	stop()
	for _, name := range []string{access.TokenName, access.SessionsName} {
		if info, err := os.Stat(filepath.Join(home, name)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v, want a file of mode 600", name, info, err)
		}
	}
	if text, _ := os.ReadFile(filepath.Join(home, access.SessionsName)); strings.Contains(string(text), in) || strings.Contains(string(text), cookie) {
		t.Error("the file of the sessions lets its reader in")
	}

	s, stop = startAgain(t, home)
	if s.Listeners.URL() != url || s.Listeners.token != token || s.Listeners.TakenPort() != 0 {
		t.Errorf("after a restart it is at %s, port %d taken, want %s and the same token", s.Listeners.URL(), s.Listeners.TakenPort(), url)
	}
	for _, c := range []struct {
		who, path, key, token string
		want                  int
	}{
		{"the open page", api.PathID, in, "", 200},
		{"who has logged out", api.PathID, left, "", 401},
		{"the mounted drive", "/dav/", "", token, 405}, // the root of the drive is not a file
		{"nobody", api.PathID, "", "", 401},
	} {
		if got := askAs(t, s, c.path, c.key, c.token); got != c.want {
			t.Errorf("after a restart %s gets %d, want %d", c.who, got, c.want)
		}
	}
	stop()

	// While another program uses the saved port, the peer uses a different one. Later it returns to the saved
	// port.
	blocker, err := net.Listen("tcp4", strings.TrimPrefix(url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	s, stop = startAgain(t, home)
	if s.Listeners.URL() == url || !strings.HasSuffix(url, ":"+strconv.Itoa(s.Listeners.TakenPort())) {
		t.Errorf("with its port taken it is at %s and says %d", s.Listeners.URL(), s.Listeners.TakenPort())
	}
	stop()
	blocker.Close()
	if err := os.Remove(filepath.Join(home, access.TokenName)); err != nil {
		t.Fatal(err)
	}

	// With a new token, all old sessions end.
	s, stop = startAgain(t, home)
	defer stop()
	if s.Listeners.URL() != url || s.Listeners.token == token {
		t.Errorf("with its port free again it is at %s, want %s and another token", s.Listeners.URL(), url)
	}
	if got := askAs(t, s, api.PathID, in, ""); got != 401 {
		t.Errorf("a session of before the token was removed gets %d, want 401", got)
	}
}

func TestParseAddr(t *testing.T) {
	for text, want := range map[string]string{
		"4711": "127.0.0.1:4711", "localhost:4711": "127.0.0.1:4711", "127.0.0.1:4711": "127.0.0.1:4711", "[::1]:4711": "[::1]:4711", "0": "127.0.0.1:0",
		"0.0.0.0:4711": "0.0.0.0:4711", "[::]:4711": "[::]:4711", "192.168.1.2:80": "192.168.1.2:80", "[::ffff:192.168.1.2]:80": "192.168.1.2:80",
		":4711": "", "0.0.0.0": "", "4711a": "", "65536": "", "example.org:80": "", "": "",
	} {
		got, err := ParseAddr(text)
		if (err != nil) != (want == "") || (err == nil && got.String() != want) {
			t.Errorf("ParseAddr(%q) = %v, %v, want %q", text, got, err, want)
		}
	}
}
