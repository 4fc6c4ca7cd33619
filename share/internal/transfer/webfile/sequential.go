package webfile

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// errNoRanges reports a server that can only send complete files.
var errNoRanges = errors.New("it does not support range requests")

// sequentialFile reads the file of a server without range support from its beginning. The response stays open
// between requests, and data that was not requested is discarded. This works well because a source is mostly
// asked for ranges in order. It is guarded by mirror.turn.
type sequentialFile struct {
	answer *mirrorAnswer // nil: there is no open response
	at     int64         // number of bytes read
	ended  bool          // the server has sent the complete file
	body   io.ReadCloser
	cancel context.CancelCauseFunc
}

func (w *sequentialFile) Read(data []byte) (int, error) {
	n, err := w.body.Read(data)
	w.at += int64(n)
	w.ended = w.ended || err == io.EOF
	return n, err
}

func (w *sequentialFile) closeResponse() {
	if w == nil || w.answer == nil {
		return
	}
	w.answer.timer.Stop()
	w.cancel(nil)
	w.body.Close()
	*w = sequentialFile{}
}

// readWithoutRanges is like requestBytes, but for a server without range support.
func (f *File) readWithoutRanges(ctx context.Context, first int64, fn func(*mirrorAnswer) error) error {
	w := f.sequential
	if w.answer == nil || w.at > first {
		w.closeResponse()
		if err := f.requestWholeFile(ctx); err != nil {
			return err
		}
	}
	cancel := w.cancel
	within := context.AfterFunc(ctx, func() { cancel(ctx.Err()) })
	w.answer.ctx = ctx
	err := w.skipTo(first)
	if err == nil {
		err = fn(w.answer)
	}
	if errors.Is(err, context.Canceled) && ctx.Err() == nil { // cancelled by the timer
		err = ErrStalled
	}
	if !within() || err != nil {
		w.closeResponse()
	}
	return requestError(ctx, context.Background(), err)
}

// requestWholeFile requests the complete file. After the headers have arrived, ctx no longer cancels the
// request.
func (f *File) requestWholeFile(ctx context.Context) error {
	asked, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	within := context.AfterFunc(ctx, func() { cancel(ctx.Err()) })
	timer := time.AfterFunc(f.Stall, func() { cancel(ErrStalled) })
	r, err := f.sendRequest(asked, f.encoding, 0, 0)
	timer.Stop()
	if err == nil && r.StatusCode != http.StatusOK {
		r.Body.Close()
		err = newHTTPStatusError(r, f.url)
	}
	if err != nil {
		within()
		err = requestError(ctx, asked, err)
		cancel(nil)
		return err
	}
	*f.sequential = sequentialFile{body: r.Body, cancel: cancel}
	f.sequential.answer = &mirrorAnswer{total: r.ContentLength, length: 1 << 62, body: f.sequential, timer: timer, of: f}
	if !within() { // ctx has ended
		f.sequential.closeResponse()
		return ctx.Err()
	}
	return nil
}

func (w *sequentialFile) skipTo(to int64) error {
	junk := make([]byte, min(to-w.at, content.GroupSize))
	for w.at < to {
		if err := w.answer.readFull(junk[:min(to-w.at, int64(len(junk)))]); err != nil {
			return err
		}
	}
	return nil
}

// readToFindSize returns the size of a file of at most one chunk group, or -1 for a larger one.
func (w *sequentialFile) readToFindSize(a *mirrorAnswer) (int64, error) {
	err := a.readFull(make([]byte, content.GroupSize+1))
	if w.ended && w.at > 0 {
		return w.at, nil
	}
	return -1, err
}
