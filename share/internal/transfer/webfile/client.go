package webfile

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
)

// Mirror URLs come from manifests of untrusted publishers. Therefore mirrors are only dialled at public
// addresses, whatever a name resolves to, without a proxy, and without personal data in the request.

const (
	// mirrorConnectMax is the time limit for the DNS lookup together with the connection, and also the limit
	// for the TLS handshake alone.
	mirrorConnectMax = 8 * time.Second
	// mirrorHeaderMax is the maximum size of response headers in bytes. Signed URLs have up to 8 KiB and are
	// repeated in Link headers, and GitHub adds long policies.
	mirrorHeaderMax = 64 << 10
	// mirrorRedirectsMax is the maximum number of redirects. Servers may redirect to https, to a new name, to
	// the latest release, to a nearby server, and to the storage.
	mirrorRedirectsMax = 10
	mirrorIdle         = 30 * time.Second
)

var errPrivateAddress = errors.New("its address is not public")

// newClient returns the HTTP client for one mirror, with one connection per host. It only connects to
// public addresses, except for trustedHost, which the user has entered. proxy may be nil.
func newClient(trustedHost string, proxy *node.Proxy) *http.Client {
	t := &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			host, _, err := net.SplitHostPort(address)
			if err != nil {
				return nil, err
			}
			d := net.Dialer{Timeout: mirrorConnectMax}
			trusted := trustedHost != "" && strings.EqualFold(host, trustedHost)
			if proxy.Covers(host) {
				return dialThroughProxy(ctx, proxy, address, trusted)
			}
			if !trusted {
				d.Control = refusePrivateAddr
			}
			return d.DialContext(ctx, network, address)
		},
		TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout:    mirrorConnectMax,
		ResponseHeaderTimeout:  stallMax,
		MaxResponseHeaderBytes: mirrorHeaderMax,
		DisableCompression:     true,
		MaxConnsPerHost:        1,
		MaxIdleConns:           2, // one to the redirecting server, and one to the server that has the file
		IdleConnTimeout:        mirrorIdle,
		ReadBufferSize:         64 << 10,
	}
	return &http.Client{Transport: t, CheckRedirect: checkRedirect}
}

// dialThroughProxy connects to a mirror. It resolves an untrusted name itself, because the proxy might find a private address.
func dialThroughProxy(ctx context.Context, proxy *node.Proxy, address string, trusted bool) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, mirrorConnectMax)
	defer cancel()
	if !trusted {
		host, port, _ := net.SplitHostPort(address) // the caller has checked the form
		ips, err := net.DefaultResolver.LookupHost(ctx, host)
		if err != nil {
			return nil, err
		}
		address = net.JoinHostPort(ips[0], port)
		if err := refusePrivateAddr("tcp", address, nil); err != nil {
			return nil, err
		}
	}
	return proxy.Tunnel(ctx, new(net.Dialer), address)
}

// checkRedirect implements http.Client.CheckRedirect.
func checkRedirect(next *http.Request, past []*http.Request) error {
	next.Header.Del("Referer") // do not reveal the previous URL to the next server
	if len(past) > mirrorRedirectsMax {
		return fmt.Errorf("it redirects more than %d times", mirrorRedirectsMax)
	}
	if past[len(past)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return errors.New("it redirects from https to http")
	}
	next.URL.Fragment = ""
	next.URL.RawFragment = ""
	next.URL.RawQuery = escapeQuery(next.URL.RawQuery)
	if reason := names.RedirectFault(next.URL); reason != "" {
		return errors.New("it redirects to an invalid mirror URL: " + reason)
	}
	return nil
}

// escapeQuery percent-encodes invalid characters that some servers put into a query. It keeps existing
// escapes unchanged, because the URL may be signed.
func escapeQuery(query string) string {
	var b strings.Builder
	for i := range len(query) {
		if c := query[i]; names.InURL(c) {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

// refusePrivateAddr implements net.Dialer.Control. It checks the address that is actually dialled, so DNS answers
// can't bypass it.
func refusePrivateAddr(network, address string, _ syscall.RawConn) error {
	a, err := netip.ParseAddrPort(address)
	if err != nil || !node.IsPublic(a.Addr()) {
		return errPrivateAddress
	}
	return nil
}

// AddCertOrDNSHint adds a hint to err if this machine has no CA certificates or no DNS configuration, as in
// many minimal containers.
func AddCertOrDNSHint(err error) error {
	if lack := explainMissingCertsOrDNS(err, runtime.GOOS, "/etc/resolv.conf", x509.SystemCertPool); lack != "" {
		return fmt.Errorf("%w: %s", err, lack)
	}
	return err
}

func explainMissingCertsOrDNS(err error, system, resolvers string, authorities func() (*x509.CertPool, error)) string {
	switch {
	case system == "windows" || system == "darwin": // these systems do not store certificates and DNS servers in files
	case errors.As(err, new(x509.UnknownAuthorityError)):
		if known, err := authorities(); err != nil || known.Equal(x509.NewCertPool()) {
			return "this device has no CA certificates (on Debian: apt install ca-certificates)"
		}
	case errors.As(err, new(*net.DNSError)):
		if _, err := os.Stat(resolvers); errors.Is(err, fs.ErrNotExist) {
			return "this device has no " + resolvers + ", which names its DNS servers"
		}
	}
	return ""
}
