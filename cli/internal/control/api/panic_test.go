package api

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"golang.org/x/sync/errgroup"
)

// logLines receives the lines of a log.
type logLines chan string

func (l logLines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

// startPanicking serves one handler, and returns a client for it.
func startPanicking(t *testing.T, h http.Handler) (*Client, logLines) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	log := make(logLines, 10)
	g, ctx := errgroup.WithContext(WithLog(t.Context(), slog.New(slog.NewTextHandler(log, nil)), t.TempDir()))
	Serve(ctx, g, l, h)
	t.Cleanup(func() { g.Wait() })

	c := &Client{HTTP: &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", l.Addr().String())
	}}}}
	t.Cleanup(c.Close)
	return c, log
}

func (l logLines) mustHaveStack(t *testing.T) {
	t.Helper()
	if len(l) != 1 {
		t.Fatalf("the log has %d lines, want 1", len(l))
	}
	if line := <-l; !strings.Contains(line, "out of luck") || !strings.Contains(line, "panic_test.go") {
		t.Errorf("the log has %q, want the panic with its stack", line)
	}
}

func TestPanicOfAnOperationIsAFault(t *testing.T) {
	for name, begin := range map[string]func(*Stream){
		"before the answer": func(*Stream) {},
		"after an event": func(out *Stream) {
			out.Begin(ContentTypeLines)
			out.Note("working")
		},
		"after data": func(out *Stream) {
			out.Begin(ContentTypeFrames)
			out.Write([]byte("data"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			mux := http.NewServeMux()
			On("GET", "/work", Streams(func(_ *http.Request, out *Stream) error {
				begin(out)
				panic("out of luck")
			})).AddTo(mux)
			c, log := startPanicking(t, StripObjectPrefix(mux))

			for _, path := range []string{"/work", ObjectPrefix + "/work"} {
				_, err := Run[*Warning](t.Context(), c, "GET", path, nil, func(Event) {}, io.Discard)
				e := fault.Of(err)
				if e == nil || e.Code != fault.Failed || e.Message != "the program has a fault: out of luck" {
					t.Fatalf("%s: %v, want a fault of the program", path, err)
				}
				_, file, _ := strings.Cut(e.Hint, " are in ")
				if text, err := os.ReadFile(file); !bytes.Contains(text, []byte("panic_test.go")) {
					t.Errorf("%s: the hint names %q, which has %q, %v; want the stack", path, file, text, err)
				}
				log.mustHaveStack(t)
			}
		})
	}
}

func TestPanicInAFileIsLoggedAndBreaksTheDownload(t *testing.T) {
	c, log := startPanicking(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "{}")
		flush(w)
		panic("out of luck")
	}))
	if err := c.Fetch(t.Context(), "/file", new(struct{})); !errors.Is(err, fault.ErrGone) {
		t.Errorf("Fetch = %v, want a broken connection", err)
	}
	log.mustHaveStack(t)
}

func TestStreamDropsEventsAfterItsHandler(t *testing.T) {
	var kept *Stream
	for _, handler := range []http.HandlerFunc{
		Streams(func(_ *http.Request, out *Stream) error {
			kept = out
			return nil
		}),
		Runs(func(_ *http.Request, _ struct{}, out *Stream) (Event, error) {
			kept = out
			return nil, nil
		}),
	} {
		w := httptest.NewRecorder()
		handler(w, httptest.NewRequest("POST", "/", bytes.NewReader([]byte("{}"))))

		kept.Begin(ContentTypeLines)
		kept.Note("late")
		kept.SendLater(&Note{Message: "late"})
		_, err := kept.Write([]byte("late"))
		if err == nil || kept.Flush() == nil || w.Body.Len() > 0 || len(w.Header()) > 0 {
			t.Errorf("a late write returns %v, and the answer has %q, %v; want an error and nothing", err, w.Body, w.Header())
		}
	}
}
