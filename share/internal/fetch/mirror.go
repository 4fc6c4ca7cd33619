package fetch

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// mirror is a source that reads one file from a plain HTTP server. Ranges of chunk groups are requested with
// the Range header, one at a time over a single connection. A mirror does not have the outboard, the list of
// hashes that verifies each chunk group. So a peer must send the outboard, unless the file is a single chunk
// group.
//
// All data from a mirror is verified, so its headers need not be trusted.
type mirror struct {
	url       string
	id        content.ID // ID of the content that the mirror should have
	client    *http.Client
	stall     time.Duration // maximum time to wait for the headers, and for each chunk group
	pause     time.Duration // delay before the first retry
	needsTree bool          // the file is probably larger than one chunk group, so an outboard is needed
	total     int64         // size of the file as reported by the server, or -1; set by probeSize
	usedBytes atomic.Int64  // number of bytes received and used
	down      *Limiter      // limits the rate of reads; nil: no limit
	notify    func(string)  // receives messages for the user; may be nil

	turn       chan struct{} // capacity 1; a lock that is held during a request, and guards the fields below
	failures   mirrorFailures
	encoding   string          // value of Accept-Encoding
	version    string          // version of the file, from the headers of the last answer
	changed    bool            // the version of the file has changed since the first answer
	sequential *sequentialFile // set if the server does not support ranges
}

// newMirror returns a mirror without contacting it. The parameter allowPrivateAddr allows the host in u to have a
// non-public address.
func newMirror(u *url.URL, id content.ID, allowPrivateAddr bool) *mirror {
	trustedHost := ""
	if allowPrivateAddr {
		trustedHost = u.Hostname()
	}
	return &mirror{url: u.String(), id: id, client: mirrorClient(trustedHost), turn: make(chan struct{}, 1), stall: answerStall, pause: mirrorPause,
		total: -1, encoding: asStored}
}

func (m *mirror) Peer() peer.ID { return "" }
func (m *mirror) Via() node.Via { return report.ViaMirror }

func (m *mirror) Close() {
	m.turn <- struct{}{}
	m.sequential.closeResponse()
	<-m.turn
	m.client.CloseIdleConnections()
}

// acquireTurn waits until no other request to the mirror is running, or ctx ends. If it returns nil, the caller
// must release m.turn after its request.
func (m *mirror) acquireTurn(ctx context.Context) error { return node.Send(ctx, m.turn, struct{}{}) }

// probeSize requests the first byte to check that the mirror is usable and to get the size of its file. It
// returns ErrBusy if it should be called again after the time that remainingPause returns.
func (m *mirror) probeSize(ctx context.Context) error {
	if err := m.acquireTurn(ctx); err != nil {
		return err
	}
	defer func() { <-m.turn }()
	return m.requestWithRetries(ctx, func() (moved bool, err error) {
		err = m.requestBytes(ctx, 0, 1, func(a *mirrorAnswer) error {
			if m.total = a.total; m.total >= 0 || m.sequential == nil { // with ranges, an unreported size stays unknown
				return a.readFull(make([]byte, 1))
			}
			m.total, err = m.sequential.readToFindSize(a)
			return err
		})
		return err == nil, err
	})
}

// probeUntilNotBusy calls m.probeSize again and again until the mirror is no longer busy. Between two attempts
// it calls waitFor, whose second argument sleeps until the next attempt.
func (m *mirror) probeUntilNotBusy(ctx context.Context, waitFor func(m *mirror, rest func())) error {
	for {
		bounded, cancel := context.WithTimeoutCause(ctx, DialMax, errMirrorStalls)
		err := m.probeSize(bounded)
		cancel()
		if !errors.Is(err, ErrBusy) {
			return err
		}
		waitFor(m, func() { node.Await(ctx, time.After(m.remainingPause())) })
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// Size returns the size only for files of one chunk group, which can be verified without an outboard. A
// mirror can't prove the size of a larger file.
func (m *mirror) Size(_ context.Context, id content.ID) (int64, error) {
	if id != m.id || m.total < 0 || m.total > content.GroupSize {
		return 0, ErrNotHeld
	}
	return m.total, nil
}

func (m *mirror) Values(context.Context, content.ID, byte, int64, int64) ([]byte, error) {
	return nil, ErrNotHeld
}

func (m *mirror) Span(ctx context.Context, id content.ID, size int64, span content.Span, fn func(int64, []byte) error) error {
	if id != m.id {
		return ErrNotHeld
	}
	if err := m.acquireTurn(ctx); err != nil {
		return err
	}
	defer func() { <-m.turn }()
	switch {
	case m.total < 0 || m.total == size:
	case m.sequential != nil: // probably an error page, so do not report corrupt data
		return fmt.Errorf("it sent %d bytes, but the file has %d", m.total, size)
	default:
		return m.corruptError("its file has %d bytes instead of %d", m.total, size)
	}
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	next := span.First
	return m.requestWithRetries(ctx, func() (moved bool, err error) {
		for begun := next; next < span.End(); begun = next {
			err := m.fetchGroups(ctx, size, &next, span.End(), buf, fn)
			if err == nil && next == begun {
				err = m.corruptError("it sent less data than requested")
			}
			if moved = moved || next > begun; err != nil {
				return moved, err
			}
		}
		return moved, nil
	})
}

// fetchGroups requests the chunk groups from *next up to end, and increments *next after each group that fn has
// accepted. A mirror may send fewer groups than requested.
func (m *mirror) fetchGroups(ctx context.Context, size int64, next *int64, end int64, buf *[content.GroupSize]byte, fn func(int64, []byte) error) error {
	first := *next * content.GroupSize
	return m.requestBytes(ctx, first, min(end*content.GroupSize, size)-first, func(a *mirrorAnswer) error {
		if a.total >= 0 && a.total != size {
			return m.corruptError("the size of its file changed from %d to %d bytes", size, a.total)
		}
		for left := a.length; *next < end; *next++ {
			data := buf[:content.GroupLen(size, *next)]
			if left -= int64(len(data)); left < 0 {
				return nil
			}
			if err := a.readFull(data); err != nil {
				return err
			}
			if err := fn(*next, data); err != nil {
				return handlerError{err}
			}
		}
		return nil
	})
}

// handlerError is an error of the function that received a chunk group. The mirror did not cause it.
type handlerError struct{ error }

func (e handlerError) Unwrap() error { return e.error }

// verificationError returns the error for data that failed verification. If the server's headers have shown a new
// version of the file, the error says so. A new version alone is no error, because a server may consist of several
// machines with different version headers.
func (m *mirror) verificationError(reason string) error {
	if m.changed {
		reason = "its file has changed: " + reason
	}
	return m.corruptError("%s", reason)
}

func (m *mirror) corruptError(format string, args ...any) error {
	return &report.CorruptError{ID: m.id, Mirror: m.url, Reason: fmt.Sprintf(format, args...)}
}

// contentRange is a parsed Content-Range header in bytes. total is -1 if unknown.
type contentRange struct{ first, last, total int64 }

// parseContentRange parses "bytes FIRST-LAST/TOTAL" (RFC 9110, section 14.4). The unit is case-insensitive.
// It requires 0 <= first <= last < total, or "*" for an unknown total.
func parseContentRange(s string) (r contentRange, ok bool) {
	unit, spec, ok1 := strings.Cut(s, " ")
	span, total, ok2 := strings.Cut(spec, "/")
	first, last, ok3 := strings.Cut(span, "-")
	if !ok1 || !strings.EqualFold(unit, "bytes") || !ok2 || !ok3 {
		return r, false
	}
	unknown := total == "*"
	if unknown {
		total = strconv.FormatInt(math.MaxInt64, 10)
	}
	for _, part := range []struct {
		text string
		to   *int64
	}{{first, &r.first}, {last, &r.last}, {total, &r.total}} {
		n, err := strconv.ParseInt(part.text, 10, 64)
		if err != nil || part.text[0] < '0' || part.text[0] > '9' { // ParseInt also accepts signs, which are invalid here
			return contentRange{}, false
		}
		*part.to = n
	}
	if r.first > r.last || r.last >= r.total {
		return contentRange{}, false
	}
	if unknown {
		r.total = -1
	}
	return r, true
}

// addCertOrDNSHint adds a hint to err if this machine has no CA certificates or no DNS configuration, as in
// many minimal containers.
func addCertOrDNSHint(err error) error {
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
			return "this machine has no CA certificates (on Debian: apt install ca-certificates)"
		}
	case errors.As(err, new(*net.DNSError)):
		if _, err := os.Stat(resolvers); errors.Is(err, fs.ErrNotExist) {
			return "this machine has no " + resolvers + ", which names its DNS servers"
		}
	}
	return ""
}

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

// mirrorClient returns the HTTP client for one mirror, with one connection per host. It only connects to
// public addresses, except for trustedHost, which the user has entered.
func mirrorClient(trustedHost string) *http.Client {
	t := &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			host, _, err := net.SplitHostPort(address)
			if err != nil {
				return nil, err
			}
			d := net.Dialer{Timeout: mirrorConnectMax}
			if trustedHost == "" || !strings.EqualFold(host, trustedHost) {
				d.Control = refusePrivateAddr
			}
			return d.DialContext(ctx, network, address)
		},
		TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout:    mirrorConnectMax,
		ResponseHeaderTimeout:  answerStall,
		MaxResponseHeaderBytes: mirrorHeaderMax,
		DisableCompression:     true,
		MaxConnsPerHost:        1,
		MaxIdleConns:           2, // one to the redirecting server, and one to the server that has the file
		IdleConnTimeout:        mirrorIdle,
		ReadBufferSize:         64 << 10,
	}
	return &http.Client{Transport: t, CheckRedirect: checkRedirect}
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
	next.URL.Fragment, next.URL.RawFragment = "", ""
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
