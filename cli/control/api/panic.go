package api

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"

	"github.com/p2pshare/p2pshare/cli/fault"
)

type logKey struct{}

// WithLog returns a context under which Serve logs the panics of handlers to log. Its requests inherit that, and so do the
// servers that they start.
func WithLog(ctx context.Context, log *slog.Logger) context.Context {
	return context.WithValue(ctx, logKey{}, log)
}

// catchPanics returns a handler that logs a panic of next with its stack, and then calls answer.
func catchPanics(next http.Handler, answer func(w http.ResponseWriter, cause string)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			p := recover()
			if p == nil {
				return
			}
			if p == http.ErrAbortHandler { // no fault: the handler wants to break the connection
				panic(p)
			}

			cause := fault.OneLine(fmt.Sprint(p))
			// The URL is left out, because it may contain a secret.
			findPanicLog(r.Context()).Error("a request has failed because of a fault in p2pshare", "panic", cause, "stack", string(debug.Stack()))
			answer(w, cause)
		}()
		next.ServeHTTP(w, r)
	}
}

// findPanicLog returns the log of WithLog. If that is turned off, a panic goes to the standard error output, as a crash does.
func findPanicLog(ctx context.Context) *slog.Logger {
	if log, ok := ctx.Value(logKey{}).(*slog.Logger); ok && log.Enabled(ctx, slog.LevelError) {
		return log
	}
	return slog.Default()
}

// abortAnswer breaks the connection, so that the client does not take a part of a file for all of it.
func abortAnswer(http.ResponseWriter, string) { panic(http.ErrAbortHandler) }

// answerWithFault ends the answer of an operation with an error. A broken connection would mean that this peer has stopped,
// and the client would repeat the request.
func answerWithFault(w http.ResponseWriter, cause string) {
	e := fault.Errorf(fault.Failed, "the program has a fault: %s", cause).
		WithHint("the request may be partly done; the details for a bug report are in the log or the error output of p2pshare")

	switch w.Header().Get("Content-Type") {
	case "":
		WriteError(w, e)
	case ContentTypeLines, ContentTypeFrames:
		(&Stream{w: w}).Send(e)
	default:
		abortAnswer(w, cause)
	}
}
