package proxy

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/textproto"
	"os"
	"strconv"
	"strings"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	socks "golang.org/x/net/proxy"
)

// Error is the reason why a connection through a proxy could not be opened. Its text never has the password.
type Error struct {
	Proxy string // see Proxy.String
	Err   error  // continues a sentence about the proxy
}

func (e *Error) Error() string { return strings.TrimSpace("the proxy "+e.Proxy) + " " + e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

var (
	errPassword    = errors.New("needs another user name or password")
	errLoginMethod = errors.New("needs a login such as NTLM, and p2pshare has only Basic; a local proxy such as Px or Cntlm can log in for it")
)

// Dial is d.DialContext, through the proxy if that covers the address. ctx needs a deadline.
func (p *Proxy) Dial(ctx context.Context, d *net.Dialer, network, address string) (net.Conn, error) {
	if host, _, _ := net.SplitHostPort(address); !p.Covers(host) {
		return d.DialContext(ctx, network, address)
	}
	return p.Tunnel(ctx, d, address)
}

// DialAddr is Dial for a multiaddr. The connection reports a as its remote address, and not that of the proxy.
func (p *Proxy) DialAddr(ctx context.Context, d *net.Dialer, a ma.Multiaddr) (manet.Conn, error) {
	if !p.CoversAddr(a) {
		return (&manet.Dialer{Dialer: *d}).DialContext(ctx, a)
	}
	_, address, err := manet.DialArgs(a)
	if err != nil {
		return nil, err
	}
	c, err := p.Tunnel(ctx, d, address)
	if err != nil {
		return nil, err
	}
	local, err := manet.FromNetAddr(c.LocalAddr())
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return addressedConn{c, local, a}, nil
}

type addressedConn struct {
	net.Conn
	local, remote ma.Multiaddr
}

func (c addressedConn) LocalMultiaddr() ma.Multiaddr  { return c.local }
func (c addressedConn) RemoteMultiaddr() ma.Multiaddr { return c.remote }

// Tunnel opens a TCP connection through the proxy, whatever its exceptions say. Its errors are of type *Error.
func (p *Proxy) Tunnel(ctx context.Context, d *net.Dialer, address string) (net.Conn, error) {
	if p.broken != nil {
		return nil, &Error{Err: p.broken}
	}
	toProxy, err := d.DialContext(ctx, "tcp", p.url.Host)
	if err != nil {
		return nil, &Error{p.String(), fmt.Errorf("can't be reached: %w", withoutAddresses(err))}
	}
	stop := context.AfterFunc(ctx, func() { toProxy.Close() })
	request := p.requestBySOCKS
	if strings.HasPrefix(p.url.Scheme, "http") {
		request = p.requestByHTTP
	}
	c, err := request(ctx, toProxy, address)
	if !stop() {
		err = unansweredError{address, ctx.Err()}
	}
	if err != nil {
		toProxy.Close()
		return nil, &Error{p.String(), err}
	}
	return c, nil
}

// unansweredError is the error of a request whose context has ended.
type unansweredError struct {
	address string
	cause   error
}

func (e unansweredError) Unwrap() error { return e.cause }
func (e unansweredError) Error() string {
	return "has not connected to " + e.address + " in time: that device may be off, or the proxy's URL has the wrong scheme"
}

func withoutAddresses(err error) error {
	if system, ok := errors.AsType[*os.SyscallError](err); ok {
		return system.Err
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}

// requestBySOCKS asks for a connection as in RFC 1928 and RFC 1929.
func (p *Proxy) requestBySOCKS(ctx context.Context, c net.Conn, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address)
	if _, err := netip.ParseAddr(host); err != nil && p.url.Scheme == "socks5" {
		ips, err := net.DefaultResolver.LookupHost(ctx, host)
		if err != nil {
			return nil, fmt.Errorf("needs the address of %s, which is not in the DNS; with socks5h:// it looks names up itself", host)
		}
		address = net.JoinHostPort(ips[0], port)
	}
	var auth *socks.Auth
	if user := p.url.User; user != nil {
		password, _ := user.Password()
		auth = &socks.Auth{User: user.Username(), Password: password}
	}
	client, err := socks.SOCKS5("tcp", p.url.Host, auth, openConn{c})
	if err == nil {
		_, err = client.Dial("tcp", address)
	}
	switch {
	case err == nil:
		return c, nil
	case strings.Contains(err.Error(), "authentication"): // the package has no error values
		return nil, errPassword
	}
	return nil, fmt.Errorf("can't connect to %s: %s", address, strings.TrimPrefix(withoutAddresses(err).Error(), "unknown error "))
}

// openConn is a dialer that returns an existing connection.
type openConn struct{ c net.Conn }

func (o openConn) Dial(string, string) (net.Conn, error) { return o.c, nil }

// headerMax limits the answer of an HTTP proxy.
const headerMax = 32 << 10

// requestByHTTP asks for a connection as in RFC 9110, section 9.3.6.
func (p *Proxy) requestByHTTP(_ context.Context, c net.Conn, address string) (net.Conn, error) {
	if strings.ContainsFunc(address, func(r rune) bool { return r <= ' ' || r > '~' }) { // other peers choose host names
		return nil, fmt.Errorf("is not asked for the invalid address %q", address)
	}
	if p.url.Scheme == "https" {
		c = tls.Client(c, &tls.Config{ServerName: p.url.Hostname(), MinVersion: tls.VersionTLS12})
	}
	request := fmt.Sprintf("CONNECT %s HTTP/1.1\r\nHost: %[1]s\r\nUser-Agent: p2pshare\r\n", address)
	if user := p.url.User; user != nil {
		password, _ := user.Password()
		request += "Proxy-Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)) + "\r\n"
	}
	if _, err := io.WriteString(c, request+"\r\n"); err != nil {
		return nil, fmt.Errorf("takes no request: %w", withoutAddresses(err))
	}
	in := bufio.NewReader(io.LimitReader(c, headerMax))
	switch status, logins := readStatus(in); {
	case status == 0:
		return nil, errors.New("does not answer like an HTTP proxy; a SOCKS proxy needs socks5h://")
	case status == 407 && logins != "" && !strings.Contains(logins, "basic"):
		return nil, errLoginMethod
	case status == 407 || status == 401:
		return nil, errPassword
	case status == 403:
		return nil, fmt.Errorf("forbids connections to %s; many proxies allow only port 443, where a bootstrap peer can listen with --listen 443", address)
	case status/100 != 2:
		return nil, fmt.Errorf("can't connect to %s: it answers with status %d", address, status)
	}
	early, _ := in.Peek(in.Buffered()) // a peer sends its first bytes at once
	return &tunnelConn{c, early}, nil
}

// readStatus reads the header of an HTTP answer, and returns its status code, or 0. logins has the offered ways to log in,
// in lower case.
func readStatus(in *bufio.Reader) (status int, logins string) {
	lines := textproto.NewReader(in)
	first, _ := lines.ReadLine()
	words := strings.Fields(first)
	if len(words) < 2 || !strings.HasPrefix(words[0], "HTTP/1.") {
		return 0, ""
	}
	for {
		line, err := lines.ReadLine()
		if err != nil {
			return 0, ""
		}
		if line == "" {
			status, _ := strconv.Atoi(words[1])
			return status, logins
		}
		if offered, ok := strings.CutPrefix(strings.ToLower(line), "proxy-authenticate:"); ok {
			logins += offered
		}
	}
}

// tunnelConn returns the bytes that have arrived together with the proxy's answer first.
type tunnelConn struct {
	net.Conn
	early []byte
}

func (c *tunnelConn) Read(p []byte) (int, error) {
	if len(c.early) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.early)
	c.early = c.early[n:]
	return n, nil
}
