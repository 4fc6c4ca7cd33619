package fetch

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/webfile"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// The mirrors in these tests are HTTP servers on loopback: some are honest, others fail in every possible
// way.

// rangeOf returns the requested range.
func rangeOf(r *http.Request) (first, last int64) {
	fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last)
	return first, last
}

// treeSource has the outboard of data and the last group. All other groups must come from mirrors.
type treeSource struct{ *madeSource }

func (s treeSource) Span(ctx context.Context, id content.ID, size int64, span content.Span, fn func(int64, []byte) error) error {
	if span.End() == content.GroupCount(size) && span.Count == 1 {
		return s.madeSource.Span(ctx, id, size, span, fn)
	}
	return ErrNotHeld
}

// mirrorAt returns a mirror with this URL, which may have a private address.
func mirrorAt(t *testing.T, text string, id content.ID) *mirror {
	t.Helper()
	u, err := names.ParseMirror(text)
	if err != nil {
		t.Fatal(err)
	}
	m := newMirror(u, id, true, nil)
	t.Cleanup(m.Close)
	return m
}

// openedMirror returns a mirror that has answered its first request.
func openedMirror(t *testing.T, url string, id content.ID) *mirror {
	t.Helper()
	m := mirrorAt(t, url, id)
	if err := m.ProbeSize(t.Context()); err != nil {
		t.Fatalf("open: %v", err)
	}
	return m
}

func TestFetchFromAMirrorWithAPeersTree(t *testing.T) {
	data := sharetest.Bytes(70*content.GroupSize+5, "mirror")
	id, o := peertest.HashOf(t, data)
	s, conns := peertest.StartMirror(t, func(w http.ResponseWriter, r *http.Request) {
		for key, want := range map[string]string{"User-Agent": "p2pshare", "Accept-Encoding": "identity"} {
			if got := r.Header.Get(key); got != want {
				t.Errorf("a request has %s %q, want %q", key, got, want)
			}
		}
		if len(r.Header) != 3 {
			t.Errorf("a request has headers %v, want Range and two more", r.Header)
		}
		peertest.HonestMirror(data)(w, r)
	})
	m := openedMirror(t, s.URL, id)
	c := SourceSetOf(id, m, treeSource{&madeSource{id: "peer", data: data, outboard: o}})
	sink := &peertest.Memory{}
	c.mirrors = []*mirror{m}
	if _, err := newFetch(id, c, sink).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(sink.Data, data) {
		t.Error("the downloaded data differs from the original")
	}
	stats, _, _ := c.Report()
	if len(stats) == 0 || stats[0].Mirror != s.URL || stats[0].Peer != "" || stats[0].Via != report.ViaMirror || stats[0].Bytes != 70*content.GroupSize {
		t.Errorf("report = %+v, want all but the last group from the mirror", stats)
	}
	if n := conns.Load(); n > 2 { // one, and another one if the end of the download cancelled a request
		t.Errorf("%d connections were made", n)
	}
}

func TestFetchOfOneGroupNeedsAMirrorOnly(t *testing.T) {
	for _, size := range []int{1, 1024, content.GroupSize} {
		data := sharetest.Bytes(size, "small")
		id, _ := peertest.HashOf(t, data)
		s, _ := peertest.StartMirror(t, peertest.HonestMirror(data))
		sink := &peertest.Memory{}
		if _, err := newFetch(id, SourceSetOf(id, openedMirror(t, s.URL, id)), sink).Run(t.Context()); err != nil || !bytes.Equal(sink.Data, data) {
			t.Errorf("%d bytes from a mirror alone: %v", size, err)
		}
	}
}

func TestFetchFromMirrorsOnlyReportsMissingOutboard(t *testing.T) {
	data := sharetest.Bytes(content.GroupSize+1, "no tree")
	id, _ := peertest.HashOf(t, data)
	s, _ := peertest.StartMirror(t, peertest.HonestMirror(data))
	_, err := newFetch(id, SourceSetOf(id, openedMirror(t, s.URL, id)), &peertest.Memory{}).Run(t.Context())
	if !errors.Is(err, report.ErrUnreachable) || !strings.Contains(err.Error(), "its hash tree is missing") {
		t.Errorf("run = %v, want ErrUnreachable that names the tree", err)
	}
}

// A mirror belongs to one content. It is not asked for other files of the same directory.
func TestMirrorHoldsOneContent(t *testing.T) {
	data := sharetest.Bytes(100, "one")
	id, _ := peertest.HashOf(t, data)
	other, _ := peertest.HashOf(t, data[:50])
	s, _ := peertest.StartMirror(t, peertest.HonestMirror(data))
	m := openedMirror(t, s.URL, id)
	if _, err := m.Size(t.Context(), other); !errors.Is(err, ErrNotHeld) {
		t.Errorf("size of another content: %v, want errNotHeld", err)
	}
	if err := m.Span(t.Context(), other, 100, content.Span{Count: 1}, nil); !errors.Is(err, ErrNotHeld) {
		t.Errorf("span of another content: %v, want errNotHeld", err)
	}
}

func TestMirrorsThatLie(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	data := sharetest.Bytes(3*content.GroupSize+7, "lies")
	id, o := peertest.HashOf(t, data)
	honest := peertest.HonestMirror(data)
	// part sends any headers and body. It omits the Content-Length if the body has a different length.
	part := func(w http.ResponseWriter, contentRange string, length int64, body []byte) {
		w.Header().Set("Content-Range", contentRange)
		if length >= 0 {
			w.Header().Set("Content-Length", strconv.FormatInt(length, 10))
		}
		w.WriteHeader(http.StatusPartialContent)
		w.Write(body)
	}
	true1 := func(r *http.Request) (string, []byte) {
		first, last := rangeOf(r)
		return fmt.Sprintf("bytes %d-%d/%d", first, last, len(data)), data[first : last+1]
	}
	for _, tt := range []struct {
		what   string
		reason string
		liar   bool // it is reported as a source of wrong data
		passes bool // the failure may be temporary, so a limited number of retries is made
		lie    func(w http.ResponseWriter, r *http.Request)
	}{
		// Which group is requested first depends on the other sources.
		{"wrong bytes", "does not match", true, false, func(w http.ResponseWriter, r *http.Request) {
			cr, body := true1(r)
			body = bytes.Clone(body)
			body[len(body)/9] ^= 0x10
			part(w, cr, int64(len(body)), body)
		}},
		{"not found", "status 404", false, false, func(w http.ResponseWriter, r *http.Request) { http.NotFound(w, r) }},
		{"416", "status 416", false, false, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Range", fmt.Sprintf("bytes */%d", len(data)))
			w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
		}},
		{"no Content-Range", "0 Content-Range headers", true, false, func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusPartialContent)
			w.Write(data)
		}},
		{"two of them", "2 Content-Range headers", true, false, func(w http.ResponseWriter, r *http.Request) {
			cr, body := true1(r)
			w.Header().Add("Content-Range", "bytes 0-0/1")
			w.Header().Add("Content-Range", cr)
			w.WriteHeader(http.StatusPartialContent)
			w.Write(body)
		}},
		{"another range", "another range", true, false, func(w http.ResponseWriter, r *http.Request) {
			first, last := rangeOf(r)
			part(w, fmt.Sprintf("bytes %d-%d/%d", first+1, last+1, len(data)), last-first+1, data[first+1:])
		}},
		{"a longer range", "another range", true, false, func(w http.ResponseWriter, r *http.Request) {
			part(w, fmt.Sprintf("bytes 0-%d/%d", len(data)-1, len(data)), int64(len(data)), data)
		}},
		{"another size", "size of its file changed", true, false, func(w http.ResponseWriter, r *http.Request) {
			first, last := rangeOf(r)
			part(w, fmt.Sprintf("bytes %d-%d/%d", first, last, len(data)+1), last-first+1, data[first:last+1])
		}},
		{"gzip anyway", "compressed data", true, false, func(w http.ResponseWriter, r *http.Request) {
			cr, body := true1(r)
			var b bytes.Buffer
			z := gzip.NewWriter(&b)
			z.Write(body)
			z.Close()
			w.Header().Set("Content-Encoding", "gzip")
			part(w, cr, int64(b.Len()), b.Bytes())
		}},
		{"less than promised", "bytes instead of", true, false, func(w http.ResponseWriter, r *http.Request) {
			cr, body := true1(r)
			part(w, cr, int64(len(body)-1), body[:len(body)-1])
		}},
		{"more than promised", "bytes instead of", true, false, func(w http.ResponseWriter, r *http.Request) {
			cr, body := true1(r)
			part(w, cr, int64(len(body)+1), append(bytes.Clone(body), 0))
		}},
		{"a connection that breaks", "EOF", false, true, func(w http.ResponseWriter, r *http.Request) {
			cr, body := true1(r)
			part(w, cr, int64(len(body)), body[:len(body)-1])
			panic(http.ErrAbortHandler)
		}},
		{"an end before its time", "EOF", false, true, func(w http.ResponseWriter, r *http.Request) {
			cr, body := true1(r)
			part(w, cr, -1, body[:len(body)-1])
		}},
		{"silence", webfile.ErrStalled.Error(), false, true, func(w http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
		}},
		{"silence in the middle", webfile.ErrStalled.Error(), false, true, func(w http.ResponseWriter, r *http.Request) {
			cr, body := true1(r)
			part(w, cr, int64(len(body)), body[:content.GroupSize/2])
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}},
		{"a drop at a time", webfile.ErrStalled.Error(), false, true, func(w http.ResponseWriter, r *http.Request) {
			cr, body := true1(r)
			part(w, cr, int64(len(body)), nil)
			for i := range body {
				if _, err := w.Write(body[i : i+1]); err != nil || http.NewResponseController(w).Flush() != nil {
					return
				}
				select {
				case <-r.Context().Done():
					return
				case <-time.After(time.Millisecond):
				}
			}
		}},
		{"headers without end", "headers exceeded", false, false, func(w http.ResponseWriter, r *http.Request) {
			c, _, err := w.(http.Hijacker).Hijack()
			if err != nil {
				return
			}
			defer c.Close()
			io.WriteString(c, "HTTP/1.1 206 Partial Content\r\n")
			for i := 0; err == nil; i++ {
				_, err = fmt.Fprintf(c, "X-%d: %s\r\n", i, strings.Repeat("x", 1000))
			}
		}},
		{"no HTTP", "malformed HTTP", false, false, func(w http.ResponseWriter, r *http.Request) {
			c, _, err := w.(http.Hijacker).Hijack()
			if err != nil {
				return
			}
			defer c.Close()
			io.WriteString(c, "220 mail.example.org ESMTP\r\n\r\n")
		}},
	} {
		t.Run(tt.what, func(t *testing.T) {
			var asked atomic.Int64
			s, _ := peertest.StartMirror(t, func(w http.ResponseWriter, r *http.Request) {
				if first, last := rangeOf(r); last == first {
					honest(w, r) // it sends wrong data only after the first request
					return
				}
				asked.Add(1) // a mirror has one connection, so there is one request at a time
				tt.lie(w, r)
			})
			m := openedMirror(t, s.URL, id)
			m.Pause = time.Millisecond
			want := int64(1)
			if tt.passes {
				want = webfile.TriesMax
			}
			if tt.reason == webfile.ErrStalled.Error() {
				m.Stall = 300 * time.Millisecond * patience.Factor
			}
			c := SourceSetOf(id, m, treeSource{&madeSource{id: "peer", data: data, outboard: o}})
			sink := &peertest.Memory{}
			c.mirrors = []*mirror{m}
			var notes []string
			c.Meter.Notes = func(line string) { notes = append(notes, line) }
			_, err := newFetch(id, c, sink).Run(t.Context())
			_, peers, mirrors := c.Report()
			if want := []string{s.URL}; tt.liar != slices.Equal(mirrors, want) || len(peers) != 0 {
				t.Errorf("corrupt are the mirrors %q and the peers %v", mirrors, peers)
			}
			if tt.liar != errors.Is(err, report.ErrCorrupt) || (!tt.liar && !errors.Is(err, report.ErrUnreachable)) || !strings.Contains(err.Error(), s.URL) {
				t.Errorf("run = %v, want that it names the mirror", err)
			}
			notes = slices.DeleteFunc(notes, func(n string) bool { return strings.Contains(n, "next attempt in") })
			if len(notes) != 1 || !strings.Contains(notes[0], tt.reason) || !strings.Contains(notes[0], s.URL) {
				t.Errorf("notes are %q, want one with %q", notes, tt.reason)
			}
			if n := asked.Load(); n != want {
				t.Errorf("it was asked %d times, want %d", n, want)
			}
			for i := range content.GroupCount(int64(len(data))) {
				got := sink.Data[i*content.GroupSize:][:content.GroupLen(int64(len(data)), i)]
				if want := data[i*content.GroupSize:][:len(got)]; !bytes.Equal(got, want) && !bytes.Equal(got, make([]byte, len(got))) {
					t.Errorf("group %d has wrong bytes", i)
				}
			}
		})
	}
}

// Data after the requested range is not read, however much there is.
func TestMirrorWithoutEnd(t *testing.T) {
	data := sharetest.Bytes(5*content.GroupSize, "endless")
	id, o := peertest.HashOf(t, data)
	s, _ := peertest.StartMirror(t, func(w http.ResponseWriter, r *http.Request) {
		first, last := rangeOf(r)
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, last, len(data)))
		w.WriteHeader(http.StatusPartialContent)
		w.Write(data[first : last+1])
		for junk := make([]byte, 64<<10); r.Context().Err() == nil; {
			if _, err := w.Write(junk); err != nil {
				return
			}
		}
	})
	m := openedMirror(t, s.URL, id)
	sink := &peertest.Memory{}
	_, err := newFetch(id, SourceSetOf(id, m, treeSource{&madeSource{id: "peer", data: data, outboard: o}}), sink).Run(t.Context())
	if err != nil || !bytes.Equal(sink.Data, data) {
		t.Errorf("run = %v", err)
	}
}

// BenchmarkMirror downloads and verifies spans of 4 MiB from a server in this process.
func BenchmarkMirror(b *testing.B) {
	const size = 64 << 20
	data := sharetest.Bytes(size, "bench")
	id, o, err := disk.Hash(b.Context(), bytes.NewReader(data), size, true, func(int) {})
	if err != nil {
		b.Fatal(err)
	}
	s := httptest.NewServer(peertest.HonestMirror(data))
	defer s.Close()
	u, err := names.ParseMirror(s.URL)
	if err != nil {
		b.Fatal(err)
	}
	m := newMirror(u, id, true, nil)
	defer m.Close()
	if err := m.ProbeSize(b.Context()); err != nil {
		b.Fatal(err)
	}
	b.SetBytes(size)
	b.ReportAllocs()
	for b.Loop() {
		for first := int64(0); first < content.GroupCount(size); first += 16 {
			if err := m.Span(b.Context(), id, size, content.Span{First: first, Count: 16}, o.VerifyGroup); err != nil {
				b.Fatal(err)
			}
		}
	}
}
