package fetch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/webfile"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// pipes is a net.Listener whose connections are pipes. It works with the fake clock of synctest, so delays
// take no time.
type pipes struct {
	conns chan net.Conn
	ended chan struct{}
	once  sync.Once
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.ended:
		return nil, net.ErrClosed
	}
}
func (p *pipes) Close() error   { p.once.Do(func() { close(p.ended) }); return nil }
func (p *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

func (p *pipes) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case p.conns <- far:
		return near, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// pipedMirror returns a mirror in the synctest bubble that was not contacted yet.
func pipedMirror(t *testing.T, id content.ID, h http.HandlerFunc) *mirror {
	t.Helper()
	p := &pipes{conns: make(chan net.Conn), ended: make(chan struct{})}
	s := &http.Server{Handler: h, ReadHeaderTimeout: time.Hour}
	var serving sync.WaitGroup
	serving.Go(func() { s.Serve(p) })
	m := mirrorAt(t, "http://mirror.example/file", id)
	m.Client.Transport.(*http.Transport).DialContext = p.dial
	t.Cleanup(func() { m.Close(); s.Close(); serving.Wait() })
	return m
}

// fetchBeside downloads data from m. A treeSource provides the outboard.
func fetchBeside(t *testing.T, m *mirror, data []byte) (took time.Duration, notes []string, err error) {
	t.Helper()
	id, o := peertest.HashOf(t, data)
	m.Notify = func(line string) { notes = append(notes, line) }
	begun := time.Now()
	if err := m.ProbeUntilNotBusy(t.Context(), func(rest func()) { rest() }); err != nil {
		return time.Since(begun), notes, err
	}
	sink := &peertest.Memory{}
	c := SourceSetOf(id, m, treeSource{&madeSource{id: "peer", data: data, outboard: o}})
	_, err = newFetch(id, c, sink).Run(t.Context())
	if err == nil && !bytes.Equal(sink.Data, data) {
		t.Error("the downloaded data differs from the original")
	}
	return time.Since(begun), notes, err
}

// A mirror that is busy or has a temporary failure is asked again after the delay that it specifies, or after
// increasing delays. The user is informed.
func TestMirrorIsRetried(t *testing.T) {
	data := sharetest.Bytes(3*content.GroupSize+7, "again")
	id, _ := peertest.HashOf(t, data)
	status := func(code int, after string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			if after != "" {
				w.Header().Set("Retry-After", after)
			}
			w.WriteHeader(code)
		}
	}
	cut := func(w http.ResponseWriter, r *http.Request) {
		first, last := rangeOf(r)
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, last, len(data)))
		w.Header().Set("Content-Length", fmt.Sprint(last-first+1))
		w.WriteHeader(http.StatusPartialContent)
		w.Write(data[first : first+(last-first+1)/2])
		panic(http.ErrAbortHandler)
	}
	for _, tt := range []struct {
		what     string
		fails    http.HandlerFunc
		times    int // number of requests after the first
		min, max time.Duration
		note     string
	}{
		{"503 with seconds", status(503, "20"), 1, 20 * time.Second, 26 * time.Second, "mirror http://mirror.example/file is busy; next attempt in 20 s"},
		{"429 with a time", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Date", "Sun, 06 Nov 1994 08:49:37 GMT") // the server's clock is wrong
			w.Header().Set("Retry-After", "Sun, 06 Nov 1994 08:52:37 GMT")
			w.WriteHeader(429)
		}, 1, 3 * time.Minute, 4 * time.Minute, "is busy; next attempt in 3 min"},
		{"503", status(503, ""), 3, (3 + 6 + 12) * time.Second, 30 * time.Second, "next attempt in 12 s"},
		{"500", status(500, ""), 2, 9 * time.Second, 13 * time.Second, "next attempt in 6 s: it responded with status 500"},
		{"502", status(502, ""), 1, 3 * time.Second, 5 * time.Second, "status 502"},
		{"504", status(504, "5"), 1, 5 * time.Second, 8 * time.Second, "next attempt in 5 s: it responded with status 504"},
		{"one cut connection", cut, 1, 0, time.Second, ""},
		{"three", cut, 3, 6 * time.Second, 30 * time.Second, "next attempt in 6 s"},
		{"silence", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, 1, answerStall, answerStall + 5*time.Second, "did not send"},
	} {
		t.Run(tt.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				asked := 0
				m := pipedMirror(t, id, func(w http.ResponseWriter, r *http.Request) {
					asked++
					if asked > 1 && asked <= 1+tt.times {
						tt.fails(w, r)
						return
					}
					peertest.HonestMirror(data)(w, r)
				})
				took, notes, err := fetchBeside(t, m, data)
				if err != nil || took < tt.min || took > tt.max {
					t.Errorf("it took %s: %v, want %s to %s", took, err, tt.min, tt.max)
				}
				if text := strings.Join(notes, "\n"); !strings.Contains(text, tt.note) || (tt.note == "" && text != "") {
					t.Errorf("notes are %q, want %q", text, tt.note)
				}
			})
		})
	}
}

// Permanent failures end the use of a mirror.
func TestMirrorPermanentFailures(t *testing.T) {
	data := sharetest.Bytes(content.GroupSize, "given up")
	id, _ := peertest.HashOf(t, data)
	for _, tt := range []struct {
		code, asked int
		after       string
		max         time.Duration
	}{
		{404, 1, "", 0}, {403, 1, "", 0}, {410, 1, "", 0}, {401, 1, "", 0}, {451, 1, "", 0}, {404, 1, "5", 0},
		{503, 1, "3600", 0},
		{500, webfile.TriesMax, "", 2 * time.Minute},
		{503, 14, "", busyMax + time.Minute},
		{429, 601, "0", busyMax + time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			asked := 0
			m := pipedMirror(t, id, func(w http.ResponseWriter, r *http.Request) {
				asked++
				if tt.after != "" {
					w.Header().Set("Retry-After", tt.after)
				}
				w.WriteHeader(tt.code)
			})
			took, _, err := fetchBeside(t, m, data)
			if err == nil || errors.Is(err, report.ErrCorrupt) || took > tt.max || asked > tt.asked || (tt.max == 0 && asked != 1) {
				t.Errorf("%d, Retry-After %q: %v after %s and %d requests, want at most %s and %d", tt.code, tt.after, err, took, asked, tt.max, tt.asked)
			}
		})
	}
}

// While a mirror is paused, other sources deliver.
func TestOtherSourcesDeliverWhileMirrorIsPaused(t *testing.T) {
	data := sharetest.Bytes(5*content.GroupSize, "others")
	id, o := peertest.HashOf(t, data)
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		m := pipedMirror(t, id, func(w http.ResponseWriter, r *http.Request) {
			asked++
			if asked > 1 {
				w.Header().Set("Retry-After", "300")
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			peertest.HonestMirror(data)(w, r)
		})
		if err := m.ProbeSize(t.Context()); err != nil {
			t.Fatal(err)
		}
		sink := &peertest.Memory{}
		begun := time.Now()
		c := SourceSetOf(id, m, &madeSource{id: "peer", data: data, outboard: o})
		if _, err := newFetch(id, c, sink).Run(t.Context()); err != nil || !bytes.Equal(sink.Data, data) {
			t.Fatal(err)
		}
		if took := time.Since(begun); took > 2*time.Second {
			t.Errorf("it took %s, want that the peer gives all", took)
		}
	})
}

// A download waits for a busy mirror only if the mirror can complete it.
func TestFetchWaitsOnlyForUsefulMirror(t *testing.T) {
	for _, needsTree := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			data := sharetest.Bytes(1000, "wait")
			id, _ := peertest.HashOf(t, data)
			begun := time.Now()
			m := pipedMirror(t, id, func(w http.ResponseWriter, r *http.Request) {
				if time.Since(begun) < time.Minute {
					w.WriteHeader(http.StatusServiceUnavailable)
					return
				}
				peertest.HonestMirror(data)(w, r)
			})
			m.needsTree = needsTree
			ctx, cancel := context.WithCancel(t.Context())
			c := SourceSetOf(id)
			c.startProbingMirror(ctx, m)
			_, err := newFetch(id, c, &peertest.Memory{}).Run(ctx)
			took := time.Since(begun)
			cancel()
			c.Close()
			if needsTree && (!errors.Is(err, report.ErrUnreachable) || took > time.Second) {
				t.Errorf("without a source of the outboard: %v after %s", err, took)
			}
			if !needsTree && (err != nil || took > 2*time.Minute) {
				t.Errorf("a small file: %v after %s", err, took)
			}
		})
	}
}

// Mirrors with different servers and configurations work.
func TestMirrorsOfAllKinds(t *testing.T) {
	data := sharetest.Bytes(6*content.GroupSize+9, "kinds")
	id, _ := peertest.HashOf(t, data)
	honest := peertest.HonestMirror(data)
	part := func(w http.ResponseWriter, first, last int64, total string) {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%s", first, last, total))
		w.WriteHeader(http.StatusPartialContent)
		w.Write(data[first : last+1])
	}
	size := fmt.Sprint(len(data))
	for what, h := range map[string]http.HandlerFunc{
		"a .tar.gz that is named so": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Encoding", "x-gzip") // from AddEncoding in Apache
			honest(w, r)
		},
		"one that is unpacked unless gzip is asked for": func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Accept-Encoding") != "gzip" { // Google Cloud Storage
				io.WriteString(w, strings.Repeat("what is in it ", 1e5))
				return
			}
			w.Header().Set("Content-Encoding", "gzip")
			honest(w, r)
		},
		"no ranges": func(w http.ResponseWriter, r *http.Request) { // http.server in Python
			w.Header().Set("Content-Length", size)
			w.Write(data)
		},
		"no ranges, no length": func(w http.ResponseWriter, r *http.Request) {
			http.NewResponseController(w).Flush()
			w.Write(data)
		},
		"an unknown total": func(w http.ResponseWriter, r *http.Request) {
			first, last := rangeOf(r)
			part(w, first, last, "*")
		},
		"short ranges": func(w http.ResponseWriter, r *http.Request) {
			first, last := rangeOf(r)
			part(w, first, min(last, first+content.GroupSize+100), size)
		},
		"another ETag each time": func(w http.ResponseWriter, r *http.Request) { // a cluster of several machines
			w.Header().Set("ETag", fmt.Sprintf("%q", time.Now()))
			honest(w, r)
		},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := pipedMirror(t, id, h)
				took, notes, err := fetchBeside(t, m, data)
				if err != nil || len(notes) > 0 || took > time.Second {
					t.Errorf("%v after %s, notes %q", err, took, notes)
				}
				if m.usedBytes.Load() != 6*content.GroupSize {
					t.Errorf("it gave %d bytes, want all but the last group", m.usedBytes.Load())
				}
			})
		})
	}
}

// If the file on the server was replaced, the error says so.
func TestMirrorWhoseFileChanges(t *testing.T) {
	data := sharetest.Bytes(6*content.GroupSize, "changes")
	id, _ := peertest.HashOf(t, data)
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		now := data
		m := pipedMirror(t, id, func(w http.ResponseWriter, r *http.Request) {
			asked++
			if asked == 2 {
				now = sharetest.Bytes(len(data), "a new version")
			}
			w.Header().Set("ETag", fmt.Sprintf("\"%x\"", now[:8]))
			peertest.HonestMirror(now)(w, r)
		})
		if _, _, err := fetchBeside(t, m, data); !errors.Is(err, report.ErrCorrupt) || !strings.Contains(err.Error(), "its file has changed") {
			t.Errorf("run = %v, want that the file has changed", err)
		}
	})
}

// A server that also supports HTTP/2 is used over TLS like any other.
func TestMirrorWithHTTP2(t *testing.T) {
	data := sharetest.Bytes(1000, "two")
	id, _ := peertest.HashOf(t, data)
	s := httptest.NewUnstartedServer(peertest.HonestMirror(data))
	s.EnableHTTP2 = true
	s.StartTLS()
	defer s.Close()
	m := mirrorAt(t, s.URL, id)
	m.Client.Transport.(*http.Transport).TLSClientConfig.RootCAs = s.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	if err := m.ProbeSize(t.Context()); err != nil || m.ReportedSize() != 1000 {
		t.Errorf("ProbeSize = %v, %d bytes", err, m.ReportedSize())
	}
	stranger := mirrorAt(t, s.URL, id) // this client does not trust the certificate
	if err := stranger.ProbeSize(t.Context()); err == nil || errors.Is(err, ErrBusy) {
		t.Errorf("open of a server without a valid certificate = %v, want a permanent failure", err)
	}
}

// A small file needs no other source, even if the server does not send its length.
func TestSmallFileWithoutRanges(t *testing.T) {
	data := sharetest.Bytes(1000, "small")
	id, _ := peertest.HashOf(t, data)
	synctest.Test(t, func(t *testing.T) {
		m := pipedMirror(t, id, func(w http.ResponseWriter, r *http.Request) {
			http.NewResponseController(w).Flush()
			w.Write(data)
		})
		if err := m.ProbeSize(t.Context()); err != nil {
			t.Fatal(err)
		}
		sink := &peertest.Memory{}
		if _, err := newFetch(id, SourceSetOf(id, m), sink).Run(t.Context()); err != nil || !bytes.Equal(sink.Data, data) {
			t.Errorf("run = %v", err)
		}
	})
}
