package links

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// TestGuestIsToldOfABreakInWords checks that the error for an interrupted upload does not mention sockets and
// their addresses.
func TestGuestIsToldOfABreakInWords(t *testing.T) {
	for language, want := range map[string]string{"en": "Nothing arrived for a minute.", "de": "Eine Minute lang ist nichts angekommen."} {
		r, w := httptest.NewRequest("PUT", "/send", nil), httptest.NewRecorder()
		r.Header.Set("Accept-Language", language)
		new(servedLink).refuseFile(w, r, fmt.Errorf("read tcp 10.0.0.1:80->10.0.0.2:5000: %w", os.ErrDeadlineExceeded))
		if got := strings.TrimSpace(w.Body.String()); w.Code != 500 || got != want {
			t.Errorf("the answer in %s is %d %q, want %q", language, w.Code, got, want)
		}
	}
}

// TestLinkOnPort80 checks a link on port 80, which browsers omit from URLs and from the header Host.
func TestLinkOnPort80(t *testing.T) {
	probe, err := net.Listen("tcp", "127.0.0.80:80")
	if err != nil {
		t.Skip("port 80 of another loopback address: ", err)
	}
	probe.Close()

	l := servedLink{token: "t", expires: time.Now().Add(time.Minute)}
	if err := l.listenAndAddRoutes("127.0.0.80", 80); err != nil {
		t.Fatal(err)
	}
	defer l.listener.Close()
	if l.Url != "http://127.0.0.80/#t" {
		t.Errorf("the link is %s", l.Url)
	}
	for host, want := range map[string]int{"127.0.0.80": 200, "127.0.0.80:80": 200, "127.0.0.80:8080": 403, "127.0.0.1": 403} {
		r, w := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
		r.Host = host
		r.Header.Set("Accept", "text/html")
		l.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("Host %s: %d, want %d", host, w.Code, want)
		}
	}
}

// TestEndedLinkFreesAChosenPort checks that the notice about a removed share occupies only a random port.
func TestEndedLinkFreesAChosenPort(t *testing.T) {
	for chosen, notices := range map[int]int{0: 1, 8080: 0} {
		s := &Server{ended: make(chan *servedLink, 1)}
		s.Cfg.Contents.Library = new(share.Library) // no guest comes
		l := s.newLink(time.Now().Add(time.Hour))
		if err := l.listenAndAddRoutes("127.0.0.1", 0); err != nil {
			t.Fatal(err)
		}
		l.req.Port = chosen
		l.unshared.Store(true)
		ctx, stop := context.WithCancel(t.Context())
		l.stop = stop
		if err := s.RunLink(ctx, l); err != nil || len(s.ended) != notices {
			t.Errorf("with the port %d: %d notices (%v), want %d", chosen, len(s.ended), err, notices)
		}
	}
}

// TestLinkEndsByTheClockOnTheWall checks that a link that has expired while the machine was asleep is not
// served any more.
func TestLinkEndsByTheClockOnTheWall(t *testing.T) {
	l := servedLink{host: "192.0.2.1", expires: time.Now().Round(0).Add(-time.Second)}
	r, w := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
	r.Host = l.host
	l.ServeHTTP(w, r)
	if w.Code != http.StatusGone {
		t.Errorf("after its end it answers %d, want 410", w.Code)
	}
}
