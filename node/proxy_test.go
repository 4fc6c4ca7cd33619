package node

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

func proxyOf(variables ...string) *Proxy {
	return ProxyFromEnv(func(name string) string {
		for _, v := range variables {
			if value, ok := strings.CutPrefix(v, name+"="); ok {
				return value
			}
		}
		return ""
	}, "")
}

func TestProxyCoversWhatCurlWould(t *testing.T) {
	p := proxyOf("ALL_PROXY=socks5://other", "HTTPS_PROXY=ann:secret@proxy", "no_proxy=.corp.example, Example.org,44.1.0.0/16,2a0e::7", "NO_PROXY=*")
	if p.String() != "http://proxy:1080" {
		t.Errorf("String = %q, want http://proxy:1080", p)
	}
	for host, want := range map[string]bool{
		"44.0.0.10": true, "2a0e::8": true, "notexample.org": true, "boot.example.com": true,
		"44.1.2.3": false, "2a0e::7": false, "corp.example": false, "a.corp.example": false, "www.example.org.": false,
		"192.168.1.5": false, "127.0.0.1": false, "fe80::1": false, "100.64.0.1": false, "nas": false, "nas.local": false,
	} {
		if p.Covers(host) != want {
			t.Errorf("Covers(%s) = %v", host, !want)
		}
	}
	if proxyOf("ALL_PROXY=socks5://proxy", "NO_PROXY=*") != nil || proxyOf("http_proxy=proxy") != nil {
		t.Error("NO_PROXY=* and http_proxy must give no proxy")
	}
}

// proxyListeningWith returns an HTTP proxy on this machine that calls fn with the first line of each request.
func proxyListeningWith(t *testing.T, fn func(c net.Conn, request string)) *Proxy {
	at := listenWith(t, func(c net.Conn) {
		in := bufio.NewReader(c)
		request, _ := in.ReadString('\n')
		for line := request; len(line) > 2; {
			line, _ = in.ReadString('\n')
		}
		fn(c, request)
	})
	_, address, _ := manet.DialArgs(at.Addrs[0])
	return proxyOf("HTTPS_PROXY=" + address)
}

func TestProxyLooksUpNames(t *testing.T) {
	t.Parallel()
	server, _ := start(t, Config{Role: RoleHelper, Listen: loopback(0), NoMulticast: true})
	proxy := proxyListeningWith(t, func(c net.Conn, request string) {
		if !strings.HasPrefix(request, "CONNECT boot.invalid:443 ") {
			t.Errorf("the proxy gets %q", request)
		}
		far, err := manet.Dial(server.Addrs()[0])
		if err != nil {
			t.Error(err)
			return
		}
		defer far.Close()
		io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { io.Copy(far, c); far.Close() }()
		io.Copy(c, far)
	})
	byName := []peer.AddrInfo{{Addrs: []ma.Multiaddr{ma.StringCast("/dns/boot.invalid/tcp/443")}}}
	usable, absent, err := TryBootstrapPeers(t.Context(), Config{Proxy: proxy, Bootstrap: byName})
	if err != nil || len(usable) != 1 || usable[0].ID != server.ID() {
		t.Errorf("TryBootstrapPeers = %v, %+v, %v, want the server", usable, absent, err)
	}
	if n, _ := start(t, Config{Proxy: proxy, Bootstrap: byName, Listen: loopback(0), NoMulticast: true}); !n.WaitDHT(t.Context()) {
		t.Error("the server is no member of the DHT")
	}
}

func TestProxyWithAWrongAnswer(t *testing.T) {
	t.Parallel()
	for _, answer := range []string{"", "SSH-2.0\r\n", "HTTP/1.1 200 OK\r\nX: " + strings.Repeat("x", 1<<20), "HTTP/1.1 502 \x1b[2J\r\n\r\n"} {
		proxy := proxyListeningWith(t, func(c net.Conn, _ string) { io.WriteString(c, answer); c.Close() })
		_, err := proxy.Dial(context.Background(), new(net.Dialer), "tcp", "boot.invalid:443")
		if !errors.As(err, new(*ProxyError)) || strings.Contains(err.Error(), "\x1b") {
			t.Errorf("after %.20q: %q, want a ProxyError without the proxy's words", answer, err)
		}
	}
}
