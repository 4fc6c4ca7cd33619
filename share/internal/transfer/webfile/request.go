package webfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Values of Accept-Encoding. Google Cloud Storage decompresses files that were stored with gzip, and then
// does not support ranges, unless the client accepts gzip.
const (
	asStored     = "identity"
	asStoredGzip = "gzip"
)

type mirrorAnswer struct {
	total  int64 // size of the complete file; -1: unknown
	length int64 // number of bytes to read
	body   io.Reader
	timer  *time.Timer // cancels the request; runs only while waiting for the mirror

	ctx context.Context // context of the request
	of  *File
}

// readFull fills data. Time spent waiting for the rate limit does not count as a delay of the mirror.
func (a *mirrorAnswer) readFull(data []byte) error {
	left := a.of.Stall // remaining time to fill the whole slice
	for len(data) > 0 {
		piece := data
		if a.of.Limit != nil {
			piece = data[:a.of.Limit.ReadMax(len(data))]
		}
		begun := time.Now()
		a.timer.Reset(left)
		_, err := io.ReadFull(a.body, piece)
		a.timer.Stop()
		if err != nil {
			return err
		}
		left = max(left-time.Since(begun), 1)
		if a.of.Limit != nil {
			a.of.Limit.AwaitRead(a.ctx, len(piece))
		}
		data = data[len(piece):]
	}
	return nil
}

// ErrStalled is returned if the server is silent for too long. It is also the cause of the request's context.
var ErrStalled = errors.New("it did not send the requested data")

// requestBytes requests a range of bytes. It calls fn with the response if the headers announce exactly this range or
// the beginning of it. The caller holds f.turn.
func (f *File) requestBytes(ctx context.Context, first, length int64, fn func(*mirrorAnswer) error) error {
	if f.sequential == nil {
		err := f.sendRangeRequest(ctx, first, length, fn)
		if !errors.Is(err, errNoRanges) {
			return err
		}
		f.sequential = &sequentialFile{}
	}
	return f.readWithoutRanges(ctx, first, fn)
}

func (f *File) sendRangeRequest(ctx context.Context, first, length int64, fn func(*mirrorAnswer) error) error {
	asked, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(f.Stall, func() { cancel(ErrStalled) })
	defer timer.Stop()
	r, err := f.sendWithGzipFallback(asked, first, length)
	if err == nil {
		defer r.Body.Close()
		timer.Stop()
		a := &mirrorAnswer{body: r.Body, timer: timer, ctx: asked, of: f}
		a.total, a.length, err = f.checkHeaders(r, first, length)
		if err == nil {
			err = fn(a)
		}
	}
	return requestError(ctx, asked, err)
}

// requestError returns the reason why a request failed, for example the cause of a cancelled context.
func requestError(ctx, requestCtx context.Context, err error) error {
	var wrapped *url.Error
	switch {
	case err == nil || errors.As(err, new(handlerError)):
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case context.Cause(requestCtx) != nil:
		return context.Cause(requestCtx)
	case errors.As(err, &wrapped) && wrapped.Timeout() && !errors.As(err, new(*net.OpError)):
		return ErrStalled
	case errors.As(err, &wrapped): // the caller adds the URL, so strip it here
		return wrapped.Err
	}
	return err
}

// sendWithGzipFallback sends a request. If the server may have stored the file with gzip, sendWithGzipFallback repeats
// the request and accepts gzip.
func (f *File) sendWithGzipFallback(ctx context.Context, first, length int64) (*http.Response, error) {
	r, err := f.sendRequest(ctx, f.encoding, first, length)
	if err != nil || f.encoding != asStored || (r.StatusCode != http.StatusOK && r.StatusCode != http.StatusNotAcceptable) {
		return r, err
	}
	r.Body.Close() // the next request needs the only connection that the transport permits
	stored, err := f.sendRequest(ctx, asStoredGzip, first, length)
	if err != nil {
		return nil, err
	}
	if stored.StatusCode == http.StatusPartialContent {
		f.encoding = asStoredGzip
		return stored, nil
	}
	stored.Body.Close()
	return r, nil
}

// sendRequest requests a part of the file, or the whole file if length is 0. It always uses the mirror's own URL,
// because the target of a redirect may expire within minutes.
func (f *File) sendRequest(ctx context.Context, encoding string, first, length int64) (*http.Response, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, f.url, nil)
	if err != nil {
		return nil, err
	}
	if length > 0 {
		q.Header.Set("Range", "bytes="+strconv.FormatInt(first, 10)+"-"+strconv.FormatInt(first+length-1, 10))
	}
	q.Header.Set("Accept-Encoding", encoding)
	q.Header.Set("User-Agent", "p2pshare")
	return f.Client.Do(q)
}

// checkHeaders validates the headers of a response. It returns the size of the complete file, or -1, and how many of
// the requested bytes follow. A status other than 206 does not count as corrupt data, because many servers
// support no ranges, and the file may have been deleted. A Content-Encoding is also accepted, because servers
// use it for files such as .tar.gz that are sent as they are stored.
func (f *File) checkHeaders(r *http.Response, first, length int64) (total, follows int64, err error) {
	switch r.StatusCode {
	case http.StatusPartialContent:
		version := r.Header.Get("ETag") + r.Header.Get("Last-Modified")
		f.changed = f.changed || (f.version != "" && version != f.version)
		f.version = version
	case http.StatusOK:
		return 0, 0, errNoRanges
	default:
		return 0, 0, newHTTPStatusError(r, f.url)
	}
	values := r.Header.Values("Content-Range")
	if len(values) != 1 {
		return 0, 0, f.corruptError("it sent %d Content-Range headers", len(values))
	}
	got, ok := parseContentRange(values[0])
	if !ok || got.first != first || got.last > first+length-1 {
		return 0, 0, f.corruptError("it sent another range than requested")
	}
	follows = got.last - first + 1
	if r.ContentLength >= 0 && r.ContentLength != follows {
		if e := r.Header.Get("Content-Encoding"); e != "" && e != asStored {
			return 0, 0, f.corruptError("it sent compressed data, although uncompressed data was requested")
		}
		return 0, 0, f.corruptError("it sent %d bytes instead of %d", r.ContentLength, follows)
	}
	return got.total, follows, nil
}

// statusError is an HTTP status without usable data.
type statusError struct {
	code       int
	redirected bool          // the response came from the target of a redirect
	after      time.Duration // delay requested by the server; 0: none
}

func (e *statusError) Error() string { return fmt.Sprintf("it responded with status %d", e.code) }

func newHTTPStatusError(r *http.Response, requestedURL string) error {
	return &statusError{r.StatusCode, r.Request.URL.String() != requestedURL, retryAfter(r.Header, time.Now())}
}
