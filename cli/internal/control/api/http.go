package api

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/limit"
	"golang.org/x/sync/errgroup"
)

const (
	headerMax = 64 << 10 // approximate maximum size of a request's header in bytes
	// RequestMax is the maximum size of a request's body in bytes. It has room for an offer of 10,000 files with long paths.
	RequestMax = 16 << 20
	// BodyMax replaces RequestMax for a login, which any client may try.
	BodyMax = 1 << 20

	headerTimeout = 10 * time.Second
	BodyTimeout   = 30 * time.Second // time limit for reading a request's body
	idleTimeout   = 2 * time.Minute  // time after which an unused connection is closed
	stopTimeout   = 5 * time.Second  // time for open requests to finish when the server stops
	UploadStall   = time.Minute      // time after which an upload that sends no data fails
)

// BoundBodies returns a handler that limits how long each request's body may take to arrive. Otherwise a
// client could keep the connection open by never completing the body. http.Server.ReadTimeout can't be used
// because it would also cut off long responses.
func BoundBodies(next http.Handler, timeout time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			control := http.NewResponseController(w)
			control.SetReadDeadline(time.Now().Add(timeout))
			// The server must still see its own body. Otherwise it waits for a refused upload before it sends the refusal.
			r = r.WithContext(r.Context())
			r.Body = &boundBody{r.Body, control}
		}
		next.ServeHTTP(w, r)
	})
}

type boundBody struct {
	io.ReadCloser
	control *http.ResponseController
}

func (b *boundBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		b.control.SetReadDeadline(time.Time{})
	}
	return n, err
}

// addressLimiter is a listener that accepts at most max connections at a time from one IP address, so that
// one machine can't block the others. It closes further connections immediately.
type addressLimiter struct {
	net.Listener
	max int

	mu   sync.Mutex
	open limit.Counter[netip.Addr] // guarded by mu
}

func LimitAddresses(l net.Listener, max int) net.Listener {
	return &addressLimiter{Listener: l, max: max}
}

func (l *addressLimiter) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from, _ := netip.ParseAddrPort(c.RemoteAddr().String())
		if l.tryAdmitConn(from.Addr()) {
			return &addressConn{Conn: c, leave: sync.OnceFunc(func() { l.releaseConn(from.Addr()) })}, nil
		}
		c.Close()
	}
}

func (l *addressLimiter) tryAdmitConn(a netip.Addr) (admitted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.open.Enter(a, l.max)
}

func (l *addressLimiter) releaseConn(a netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open.Leave(a)
}

type addressConn struct {
	net.Conn
	leave func()
}

func (c *addressConn) Close() error {
	defer c.leave()
	return c.Conn.Close()
}

// Serve runs an HTTP server on l in goroutines of g until ctx ends. It logs the panics of h; see WithLog.
func Serve(ctx context.Context, g *errgroup.Group, l net.Listener, h http.Handler) {
	server := &http.Server{
		Handler:           BoundBodies(catchPanics(h, abortAnswer), BodyTimeout),
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ConnContext:       func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    headerMax,
		ErrorLog:          slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	g.Go(func() error {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
	g.Go(func() error {
		<-ctx.Done() // this also cancels the open requests, because their contexts are derived from ctx
		wait, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
		defer cancel()
		if server.Shutdown(wait) != nil {
			server.Close() // Shutdown timed out, because a client does not read its response
		}
		return nil
	})
}

type connKey struct{}

// CloseConnection closes the connection on which Serve has received a request. This cancels the request's context, and
// makes its reads and writes fail.
func CloseConnection(r *http.Request) {
	if c, ok := r.Context().Value(connKey{}).(net.Conn); ok {
		c.Close()
	}
}

// enlargeSendBuffer lets the Unix socket of a request hold several data events. By default it holds less than one, so
// the peer and the client would take turns instead of working at the same time. TCP adjusts its buffers automatically.
func enlargeSendBuffer(r *http.Request) {
	if c, ok := r.Context().Value(connKey{}).(*net.UnixConn); ok {
		c.SetWriteBuffer(4 * frameMax) // a smaller buffer is only slower
	}
}

// PatientBody returns the body of an upload. It can be read for as long as data arrives, even after the
// deadline that Serve sets for bodies.
func PatientBody(w http.ResponseWriter, r *http.Request) io.Reader {
	return &patientBody{r.Body, http.NewResponseController(w)}
}

type patientBody struct {
	io.Reader
	control *http.ResponseController
}

func (b *patientBody) Read(p []byte) (int, error) {
	b.control.SetReadDeadline(time.Now().Add(UploadStall))
	return b.Reader.Read(p)
}
