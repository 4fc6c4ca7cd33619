package control

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
)

// TestGuardOfAnOpenAPI checks an API that other machines can reach. It accepts all names that a machine may
// have in its own network, but no name that anybody could have registered. Other machines get nothing without
// a token.
func TestGuardOfAnOpenAPI(t *testing.T) {
	const token = "correct-horse-battery"
	g := access.GuardTCP(listeningAt{netip.MustParseAddrPort("0.0.0.0:4711")}, []string{"files.example.org", "server"}, token, "", nil,
		http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	const bearer, here, there = "Authorization: Bearer " + token, "127.0.0.1:5000", "192.0.2.9:5000"
	for _, c := range []struct {
		from, path, host string
		headers          []string
		want             int
	}{
		{here, api.PathID, "127.0.0.1:4711", []string{bearer}, 200},
		{there, api.PathID, "192.0.2.7:4711", []string{bearer}, 200},
		{there, api.PathID, "192.0.2.7", []string{bearer}, 200}, // a router, or a container's host, has another port
		{there, api.PathID, "[2001:db8::7]:8080", []string{bearer}, 200},
		{there, api.PathID, "nas:4711", []string{bearer}, 200},
		{there, api.PathID, "nas.local:4711", []string{bearer}, 200},
		{there, api.PathID, "Files.Example.org.", []string{bearer}, 200},
		{there, api.PathID, "evil.example:4711", []string{bearer}, 421},
		{there, api.PathID, "files.example.org.evil.example", []string{bearer}, 421},
		{there, api.PathID, "evil-local.example", []string{bearer}, 421},
		{there, api.PathID, "", []string{bearer}, 421},
		{there, "/", "evil.example", nil, 421},

		{there, api.PathID, "192.0.2.7", nil, 401},
		{there, api.PathID, "192.0.2.7", []string{bearer + "x"}, 401},
		{there, pathMetrics, "192.0.2.7", nil, 401},
		{there, "/", "192.0.2.7", nil, 200}, // the login page
		{here, "/b3/00ff", "127.0.0.1:4711", nil, 200},
		{there, "/b3/00ff", "192.0.2.7", nil, 401},
		{there, "/b3/00ff", "127.0.0.1:4711", nil, 401},   // claims to use loopback, but is another machine
		{here, "/b3/00ff", "files.example.org", nil, 401}, // a proxy on this machine
		{there, "/b3/00ff", "192.0.2.7", []string{bearer}, 200},

		{there, api.PathID, "nas:80", []string{bearer, "Origin: http://nas:80"}, 200},
		{there, api.PathID, "nas", []string{bearer, "Origin: http://nas:8080"}, 403},
		{there, api.PathID, "nas", []string{bearer, "Origin: http://127.0.0.1:4711"}, 403},
		{there, api.PathID, "nas", []string{bearer, "Origin: https://nas"}, 403},
		{here, api.PathID, "nas", []string{bearer, "Origin: https://nas", "X-Forwarded-Proto: https"}, 200},
	} {
		if got := statusFrom(g, c.from, c.path, c.host, c.headers); got != c.want {
			t.Errorf("GET %s from %s with Host %q, %v = %d, want %d", c.path, c.from, c.host, c.headers, got, c.want)
		}
	}
}

func TestProxyWithoutHeadersGetsNoFile(t *testing.T) {
	for _, c := range []struct {
		names []string
		want  int
	}{{nil, 200}, {[]string{"nas.example.org"}, 401}} {
		g := access.GuardTCP(listeningAt{netip.MustParseAddrPort("127.0.0.1:4711")}, c.names, "token", "", nil,
			http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		if got := statusFrom(g, "127.0.0.1:5000", "/b3/00ff", "127.0.0.1:4711", nil); got != c.want {
			t.Errorf("with the names %q, a file without the token = %d, want %d", c.names, got, c.want)
		}
	}
}

// TestOpenMetrics checks that monitoring programs can use any name of the machine, and get only the metrics.
func TestOpenMetrics(t *testing.T) {
	_, s := startOffline(t)
	h := s.publicMetricsHandler(listeningAt{netip.MustParseAddrPort("0.0.0.0:9464")})
	const browser = "Accept-Language: en"
	for _, c := range []struct {
		path, host string
		headers    []string
		want       int
	}{
		{pathMetrics, "192.0.2.7:9464", nil, 200},
		{pathMetrics, "files.example.org", nil, 200},
		{pathMetrics, "192.0.2.7:9464", []string{browser}, 200},
		{pathMetrics, "evil.example", []string{browser}, 421},
		{pathMetrics, "evil.example", []string{"Accept-Language: "}, 421},
		{pathMetrics, "192.0.2.7", []string{"Origin: http://evil.example"}, 421},
		{pathHealth, "nas", nil, 200},
		{"/", "nas", nil, 404},
		{api.PathID, "nas", []string{"Authorization: Bearer " + s.Listeners.token}, 404},
		{"/b3/00ff", "nas", nil, 404},
	} {
		if got := statusFrom(h, "192.0.2.9:5000", c.path, c.host, c.headers); got != c.want {
			t.Errorf("GET %s with Host %s, %v = %d, want %d", c.path, c.host, c.headers, got, c.want)
		}
	}
}

// statusFrom returns the status with which h answers a GET request from another machine or from this one.
func statusFrom(h http.Handler, from, path, host string, headers []string) int {
	r := httptest.NewRequest("GET", path, nil)
	r.Host = host
	r.RemoteAddr = from
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code
}

// TestAddressThatCantBeHad checks the error for an address that belongs to another machine.
func TestAddressThatCantBeHad(t *testing.T) {
	taken, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for text, want := range map[string]string{"192.0.2.7:4711": "has no such address", taken.Addr().String(): "another program has it"} {
		at, err := ParseAddr(text)
		if err != nil {
			t.Fatal(err)
		}
		var e *fault.Error
		if _, err := access.ListenOnUserAddr(at, "metrics", "--metrics"); !errors.As(err, &e) || !strings.Contains(e.Hint, want) {
			t.Errorf("listening on %s: %v, want the hint %q", text, err, want)
		}
	}
}

// TestNetworkURLIsForOtherMachines checks that NetworkURL is empty if only this machine can reach the API.
func TestNetworkURLIsForOtherMachines(t *testing.T) {
	home := ""
	if a := node.HomeAddr(); a.IsValid() {
		home = "http://" + a.String() + ":4711"
	}
	for listens, want := range map[string]string{"127.0.0.1:4711": "", "[::1]:4711": "", "0.0.0.0:4711": home, "[::]:4711": home, "192.0.2.1:4711": "http://192.0.2.1:4711"} {
		l := &Listeners{tcp: listeningAt{netip.MustParseAddrPort(listens)}}
		if got := l.NetworkURL(); got != want {
			t.Errorf("of %s: %q, want %q", listens, got, want)
		}
	}
	if got := new(Listeners).NetworkURL(); got != "" {
		t.Errorf("without a TCP side: %q", got)
	}
}

// listeningAt is a listener that only has an address.
type listeningAt struct{ at netip.AddrPort }

func (l listeningAt) Addr() net.Addr            { return net.TCPAddrFromAddrPort(l.at) }
func (l listeningAt) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (l listeningAt) Close() error              { return nil }
