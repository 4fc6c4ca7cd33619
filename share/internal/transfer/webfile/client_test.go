package webfile

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// mirrorAt returns a mirror with this URL.
func mirrorAt(t *testing.T, text string, id content.ID, anywhere bool) *File {
	t.Helper()
	u, err := names.ParseMirror(text)
	if err != nil {
		t.Fatal(err)
	}
	m := New(u, id, anywhere, nil)
	t.Cleanup(m.Close)
	return m
}

// portOf returns the port of a server.
func portOf(s *httptest.Server) string { return s.URL[strings.LastIndexByte(s.URL, ':')+1:] }

func oneByte(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Range", "bytes 0-0/1")
	w.WriteHeader(http.StatusPartialContent)
	w.Write([]byte{'x'})
}

// No spelling of a loopback address, and no name that resolves to one, leads to a connection.
func TestMirrorsAtPrivateAddressesAreNotDialled(t *testing.T) {
	s, conns := peertest.StartMirror(t, oneByte)
	for _, host := range []string{"127.0.0.1", "localhost", "localhost.", "0.0.0.0", "[::1]", "[::]", "[::ffff:127.0.0.1]", "[::ffff:7f00:1]", "[64:ff9b::7f00:1]"} {
		if _, err := net.DefaultResolver.LookupHost(t.Context(), strings.Trim(host, "[]")); err != nil {
			t.Logf("%s does not resolve: %v", host, err)
			continue
		}
		if err := mirrorAt(t, "http://"+host+":"+portOf(s)+"/", content.ID{}, false).ProbeSize(t.Context()); !errors.Is(err, errPrivateAddress) {
			t.Errorf("open of a mirror at %s = %v, want errPrivateAddress", host, err)
		}
	}
	if n := conns.Load(); n != 0 {
		t.Errorf("the server had %d connections, want none", n)
	}
	for _, host := range []string{"127.0.0.1", "localhost"} { // the user may enter these
		if err := mirrorAt(t, "http://"+host+":"+portOf(s)+"/", content.ID{}, true).ProbeSize(t.Context()); err != nil {
			t.Errorf("open of a mirror at %s given by the user: %v", host, err)
		}
	}
}

// A proxy from the environment would bypass the check for private addresses.
func TestMirrorsAreNotAskedThroughAProxy(t *testing.T) {
	if newClient("", nil).Transport.(*http.Transport).Proxy != nil {
		t.Error("a proxy is used")
	}
}

func TestMirrorRedirects(t *testing.T) {
	good, conns := peertest.StartMirror(t, oneByte)
	var s, secure *httptest.Server
	redirects := func(w http.ResponseWriter, r *http.Request) {
		to := ""
		switch r.URL.Path {
		case "/private":
			to = "http://localhost:" + portOf(good) + "/"
		case "/unspecified":
			to = "http://0.0.0.0:" + portOf(good) + "/"
		case "/mapped":
			to = "http://[::ffff:127.0.0.1]:" + portOf(good) + "/"
		case "/same-host":
			to = good.URL + "/"
		case "/loop":
			to = "/loop"
		case "/1", "/2", "/3", "/4", "/5", "/6", "/7", "/8", "/9", "/:":
			to = "/" + string(r.URL.Path[1]-1)
		case "/;": // one more than mirrorRedirectsMax
			to = "/:"
		case "/0":
			if r.Header.Get("Referer") != "" {
				http.Error(w, "who sent you is told", http.StatusBadRequest)
				return
			}
			oneByte(w, r)
			return
		case "/scheme":
			to = "ftp://127.0.0.1/"
		case "/user":
			to = "http://me:secret@127.0.0.1:" + portOf(good) + "/"
		case "/long":
			to = good.URL + "/" + strings.Repeat("x", names.SignedURLMax)
		case "/number":
			to = "http://2130706433:" + portOf(good) + "/"
		case "/insecure":
			to = good.URL + "/"
		}
		w.Header().Set("Location", to)
		w.Header().Set("Set-Cookie", "a=b")
		w.WriteHeader(http.StatusFound)
	}
	s, _ = peertest.StartMirror(t, redirects)
	secure = httptest.NewTLSServer(http.HandlerFunc(redirects))
	t.Cleanup(secure.Close)
	for _, tt := range []struct{ path, reason string }{
		{"/private", errPrivateAddress.Error()}, {"/unspecified", errPrivateAddress.Error()}, {"/mapped", errPrivateAddress.Error()},
		{"/loop", "more than 10 times"}, {"/;", "more than 10 times"}, {"/scheme", "invalid mirror URL"}, {"/user", "invalid mirror URL"},
		{"/long", "invalid mirror URL"}, {"/number", "invalid mirror URL"},
	} {
		err := mirrorAt(t, s.URL+tt.path, content.ID{}, true).ProbeSize(t.Context())
		if err == nil || !strings.Contains(err.Error(), tt.reason) {
			t.Errorf("%s: open = %v, want an error that says %q", tt.path, err, tt.reason)
		}
	}
	m := mirrorAt(t, secure.URL+"/insecure", content.ID{}, true)
	m.Client.Transport.(*http.Transport).TLSClientConfig.RootCAs = secure.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	if err := m.ProbeSize(t.Context()); err == nil || !strings.Contains(err.Error(), "from https to http") {
		t.Errorf("/insecure: open = %v, want that it is refused", err)
	}
	if n := conns.Load(); n != 0 {
		t.Errorf("the target of the redirects had %d connections, want none", n)
	}
	for _, path := range []string{"/same-host", "/:"} {
		if err := mirrorAt(t, s.URL+path, content.ID{}, true).ProbeSize(t.Context()); err != nil {
			t.Errorf("%s: open = %v", path, err)
		}
	}
	if conns.Load() == 0 {
		t.Error("the redirect within a host was not followed")
	}
}

// The check applies to the address that is dialled, even if a name resolves differently at another time.
func TestDialledAddressIsChecked(t *testing.T) {
	s, conns := peertest.StartMirror(t, oneByte)
	u, err := url.Parse(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	dial := newClient("named.example", nil).Transport.(*http.Transport).DialContext
	for _, address := range []string{u.Host, "localhost:" + u.Port()} {
		c, err := dial(context.Background(), "tcp", address)
		if err == nil {
			c.Close()
		}
		if !errors.Is(err, errPrivateAddress) {
			t.Errorf("dial %s = %v, want errPrivateAddress", address, err)
		}
	}
	if conns.Load() != 0 {
		t.Error("a connection was made")
	}
}
