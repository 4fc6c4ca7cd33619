package api

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// panicFileName is the file in the data directory that has the last panic. Most daemons have no log, and nothing reads their
// error output.
const panicFileName = "last-fault.txt"

// panicLog is where the panics of handlers are recorded.
type panicLog struct {
	log  *slog.Logger
	file string // empty: none
}

type logKey struct{}

// WithLog returns a context under which Serve records the panics of handlers in log, and in a file of the data directory home.
// Its requests inherit that, and so do the servers that they start.
func WithLog(ctx context.Context, log *slog.Logger, home string) context.Context {
	return context.WithValue(ctx, logKey{}, panicLog{log, filepath.Join(home, panicFileName)})
}

// record returns a phrase that says where the user finds the stack.
func (l panicLog) record(ctx context.Context, cause string, stack []byte) (where string) {
	log := l.log
	if log == nil || !log.Enabled(ctx, slog.LevelError) {
		log = slog.Default() // the standard error output, as for a crash
	}
	// The URL is left out, because it may contain a secret.
	log.Error("a request has failed because of a fault in p2pshare", "panic", cause, "stack", string(stack))

	if l.file == "" || os.WriteFile(l.file, fmt.Appendf(nil, "panic: %s\n\n%s", cause, stack), 0o600) != nil {
		return "the log or the error output of p2pshare"
	}
	return l.file
}

// catchPanics returns a handler that logs a panic of next with its stack, and then calls answer.
func catchPanics(next http.Handler, answer func(w http.ResponseWriter, cause, where string)) http.HandlerFunc {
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
			log, _ := r.Context().Value(logKey{}).(panicLog) // the zero value works too
			answer(w, cause, log.record(r.Context(), cause, debug.Stack()))
		}()
		next.ServeHTTP(w, r)
	}
}

// abortAnswer breaks the connection, so that the client does not take a part of a file for all of it.
func abortAnswer(_ http.ResponseWriter, _, _ string) { panic(http.ErrAbortHandler) }

// answerWithFault ends the answer of an operation with an error. A broken connection would mean that this peer has stopped,
// and the client would repeat the request.
func answerWithFault(w http.ResponseWriter, cause, where string) {
	e := fault.Errorf(fault.Failed, "the program has a fault: %s", cause).
		WithHint("the request may be partly done; the details for a bug report are in %s", where)

	switch w.Header().Get("Content-Type") {
	case "":
		WriteError(w, e)
	case ContentTypeLines, ContentTypeFrames:
		(&Stream{w: w}).Send(e)
	default:
		abortAnswer(w, cause, where)
	}
}
