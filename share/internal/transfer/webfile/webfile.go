// Package webfile reads a file from a mirror, which is a plain HTTP server. It requests ranges of chunk groups with
// the Range header, one at a time over a single connection, and retries after temporary failures. It does not verify
// the data, and does not know other sources.
//
// Begin with File.ReadSpan. request.go sends one request, retry.go decides when to send it again, sequential.go reads
// from servers without ranges, and client.go limits the addresses that are dialled.
package webfile

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// File is one file on an HTTP server. Set the exported fields before the first request. The methods are safe for
// concurrent use, and send one request at a time.
type File struct {
	Client *http.Client
	Stall  time.Duration // maximum time to wait for the headers, and for each chunk group
	Pause  time.Duration // delay before the first retry
	Limit  Limiter       // limits the rate of reads; nil: no limit
	Notify func(string)  // receives messages for the user; may be nil

	url   string
	id    content.ID // ID of the content that the file should have
	total int64      // see ReportedSize

	turn       chan struct{} // capacity 1; a lock that is held during a request, and guards the fields below
	failures   mirrorFailures
	encoding   string          // value of Accept-Encoding
	version    string          // version of the file, from the headers of the last answer
	changed    bool            // the version of the file has changed since the first answer
	sequential *sequentialFile // set if the server does not support ranges
}

// Limiter limits the rate at which a File is read.
type Limiter interface {
	// ReadMax returns how many of the wanted bytes may be read at once.
	ReadMax(wanted int) int
	// AwaitRead counts bytes that were read, and waits until the limit allows them or ctx ends.
	AwaitRead(ctx context.Context, bytes int)
}

// ErrPaused is returned if the server should be asked again after the time that RemainingPause returns.
var ErrPaused = errors.New("the mirror is asked again later")

const (
	// stallMax is the default of File.Stall.
	stallMax = 20 * time.Second
	// probeMax is the time limit for one attempt of ProbeUntilNotBusy.
	probeMax = 8 * time.Second
)

// New returns the file at u, which should have the content with this ID. It does not contact the server. The
// parameter allowPrivateAddr allows the host in u to have a non-public address. proxy may be nil. The caller must close the File.
func New(u *url.URL, id content.ID, allowPrivateAddr bool, proxy *node.Proxy) *File {
	trustedHost := ""
	if allowPrivateAddr {
		trustedHost = u.Hostname()
	}
	return &File{url: u.String(), id: id, Client: newClient(trustedHost, proxy), turn: make(chan struct{}, 1), Stall: stallMax, Pause: mirrorPause,
		total: -1, encoding: asStored}
}

func (f *File) URL() string { return f.url }

// ReportedSize returns the size that the server has reported to ProbeSize, or -1.
func (f *File) ReportedSize() int64 { return f.total }

func (f *File) Close() {
	f.turn <- struct{}{}
	f.sequential.closeResponse()
	<-f.turn
	f.Client.CloseIdleConnections()
}

// acquireTurn waits until no other request to the mirror is running, or ctx ends. If it returns nil, the caller
// must release f.turn after its request.
func (f *File) acquireTurn(ctx context.Context) error { return chans.Send(ctx, f.turn, struct{}{}) }

// ProbeSize requests the first byte to check that the mirror is usable and to get the size of its file. It
// returns ErrPaused if it should be called again after the time that RemainingPause returns.
func (f *File) ProbeSize(ctx context.Context) error {
	if err := f.acquireTurn(ctx); err != nil {
		return err
	}
	defer func() { <-f.turn }()
	return f.requestWithRetries(ctx, func() (moved bool, err error) {
		err = f.requestBytes(ctx, 0, 1, func(a *mirrorAnswer) error {
			f.total = a.total
			if f.total >= 0 || f.sequential == nil { // with ranges, an unreported size stays unknown
				return a.readFull(make([]byte, 1))
			}
			f.total, err = f.sequential.readToFindSize(a)
			return err
		})
		return err == nil, err
	})
}

// ProbeUntilNotBusy calls f.ProbeSize again and again until the mirror is no longer busy. Between two attempts
// it calls waitFor, whose argument sleeps until the next attempt.
func (f *File) ProbeUntilNotBusy(ctx context.Context, waitFor func(rest func())) error {
	for {
		bounded, cancel := context.WithTimeoutCause(ctx, probeMax, ErrStalled)
		err := f.ProbeSize(bounded)
		cancel()
		if !errors.Is(err, ErrPaused) {
			return err
		}
		waitFor(func() { chans.Await(ctx, time.After(f.RemainingPause())) })
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// ReadSpan requests chunk groups of a file of this size, and calls fn with each one in order. The data is not
// verified, and fn must not retain it. An error from fn ends the request and is returned. ReadSpan returns
// ErrPaused after a temporary failure, and a *report.CorruptError for an invalid answer.
func (f *File) ReadSpan(ctx context.Context, size int64, span content.Span, fn func(int64, []byte) error) error {
	if err := f.acquireTurn(ctx); err != nil {
		return err
	}
	defer func() { <-f.turn }()
	switch {
	case f.total < 0 || f.total == size:
	case f.sequential != nil: // probably an error page, so do not report corrupt data
		return fmt.Errorf("it sent %d bytes, but the file has %d", f.total, size)
	default:
		return f.corruptError("its file has %d bytes instead of %d", f.total, size)
	}
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	next := span.First
	return f.requestWithRetries(ctx, func() (moved bool, err error) {
		for begun := next; next < span.End(); begun = next {
			err := f.fetchGroups(ctx, size, &next, span.End(), buf, fn)
			if err == nil && next == begun {
				err = f.corruptError("it sent less data than requested")
			}
			moved = moved || next > begun
			if err != nil {
				return moved, err
			}
		}
		return moved, nil
	})
}

// fetchGroups requests the chunk groups from *next up to end, and increments *next after each group that fn has
// accepted. A mirror may send fewer groups than requested.
func (f *File) fetchGroups(ctx context.Context, size int64, next *int64, end int64, buf *[content.GroupSize]byte, fn func(int64, []byte) error) error {
	first := *next * content.GroupSize
	return f.requestBytes(ctx, first, min(end*content.GroupSize, size)-first, func(a *mirrorAnswer) error {
		if a.total >= 0 && a.total != size {
			return f.corruptError("the size of its file changed from %d to %d bytes", size, a.total)
		}
		for left := a.length; *next < end; *next++ {
			data := buf[:content.GroupLen(size, *next)]
			left -= int64(len(data))
			if left < 0 {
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

// VerificationError returns the error for data that failed verification. If the server's headers have shown a new
// version of the file, the error says so. A new version alone is no error, because a server may consist of several
// machines with different version headers.
func (f *File) VerificationError(reason string) error {
	if f.changed {
		reason = "its file has changed: " + reason
	}
	return f.corruptError("%s", reason)
}

func (f *File) corruptError(format string, args ...any) error {
	return &report.CorruptError{ID: f.id, Mirror: f.url, Reason: fmt.Sprintf(format, args...)}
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
