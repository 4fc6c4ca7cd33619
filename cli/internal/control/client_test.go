package control

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"go.uber.org/goleak"
	"golang.org/x/sync/errgroup"
)

func TestMain(m *testing.M) {
	testset.SpeedUp()
	goleak.VerifyTestMain(m)
}

// startFake serves handler and GET /id on the socket of a new data directory.
func startFake(t *testing.T, handler http.HandlerFunc) (home string, stop func()) {
	t.Helper()
	home = t.TempDir()
	l, err := access.ListenControl(home)
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+api.PathID, func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"peer_id":"12D3KooWPmZov2VC7oq4XnaKCiPJmWvjwhurEGtsjFkrQPAssVG9","addrs":[],"pid":7,"service":"serving","version":"0.1"}`)
	})
	mux.HandleFunc("/", handler)
	ctx, cancel := context.WithCancel(t.Context())
	g, ctx := errgroup.WithContext(ctx)
	api.Serve(ctx, g, l, access.GuardSocket(mux))
	stop = func() {
		cancel()
		if err := g.Wait(); err != nil {
			t.Errorf("serve = %v, want nil", err)
		}
	}
	t.Cleanup(stop)
	return home, stop
}

// connect connects to a real peer, whose answers are compared with openapi.json.
func connect(t *testing.T, home string) *Client {
	t.Helper()
	c := connectFake(t, home)
	c.HTTP.Transport = conforming(t, c.HTTP.Transport)
	return c
}

// connectFake connects to the server of startFake.
func connectFake(t *testing.T, home string) *Client {
	t.Helper()
	c, err := Connect(t.Context(), home)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestConnectTellsWhoRuns(t *testing.T) {
	home, stop := startFake(t, http.NotFound)
	if got := connectFake(t, home).Hello(); got.PID != 7 || got.Service != api.ServiceServing {
		t.Errorf("Hello() = %+v, want process 7, serving", got)
	}
	stop()
	if _, err := Connect(t.Context(), home); !errors.Is(err, api.ErrNoPeer) {
		t.Errorf("Connect to a stopped peer = %v, want ErrNoPeer", err)
	}
	if _, err := Connect(t.Context(), t.TempDir()); !errors.Is(err, api.ErrNoPeer) {
		t.Errorf("Connect to an empty home = %v, want ErrNoPeer", err)
	}
}

// TestAddedInIsTheDecodedEvent compares the lines that outcomeToAddedLine returns with those of the decoded shares.
func TestAddedInIsTheDecodedEvent(t *testing.T) {
	file := Added{Name: "a", Kind: share.KindFile, Size: 1, Files: 1, Link: "p2pshare:a", Reach: share.LinkNetwork, Announced: share.AnnouncedNone, Path: "/a"}
	named := func(name string) *Added {
		a := file
		a.Name = share.Name(name)
		a.Path = "/" + name
		return &a
	}
	restricted := file
	partial := file
	restricted.Scope.LANOnly = true
	partial.Count = 1
	partial.First = []share.Problem{{Path: "x"}}
	for _, tt := range []struct {
		added *Added
		err   *fault.Error
		ok    bool
	}{
		{added: &file, ok: true},
		{added: named("ü & <b>"), ok: true},
		{added: named(`","added":{"name":"b"`), ok: true},
		{added: named("{}}"), ok: false},
		{added: &restricted, ok: false},
		{added: &partial, ok: false},
		{err: fault.Errorf(fault.Failed, `"added":{}}`), ok: false},
	} {
		o := &AddOutcome{Path: "/x", Added: tt.added, Error: tt.err}
		if tt.added != nil {
			o.Path = tt.added.Path
		}
		outcome, err := api.EncodeEvent(o)
		if err != nil {
			t.Fatal(err)
		}
		line, ok := outcomeToAddedLine(append(outcome, '\n'))
		if ok != tt.ok {
			t.Errorf("outcomeToAddedLine(%s) = %s, %v, want %v", outcome, line, ok, tt.ok)
		}
		if !ok {
			continue
		}
		if want, err := api.EncodeEvent(tt.added); err != nil || string(line) != string(want) {
			t.Errorf("outcomeToAddedLine(%s) = %s, want %s, %v", outcome, line, want, err)
		}
		if line, ok := outcomeToAddedLine(outcome[:len(outcome)-1]); ok {
			t.Errorf("addedIn accepts a truncated line: %s", line)
		}
	}
}

func TestStreamedGet(t *testing.T) {
	payload := bytes.Repeat([]byte("0123456789"), 70_000) // more than one frame
	tests := []struct {
		name    string
		answer  func(s *api.Stream, w io.Writer)
		want    error // nil: payload arrives completely
		wantOut int
	}{
		{"whole", func(s *api.Stream, w io.Writer) { s.Write(payload); s.Send(&api.Done{Path: "-"}) }, nil, len(payload)},
		{"with progress and news between", func(s *api.Stream, w io.Writer) {
			s.Write(payload[:10])
			s.Note("note")
			s.SendLine(map[string]string{"event": "tomorrow"})
			s.Write(payload[10:])
			s.Send(&api.Done{Path: "-"})
		}, nil, len(payload)},
		{"error in the middle", func(s *api.Stream, w io.Writer) { s.Write(payload[:10]); s.Fail(fault.Errorf(fault.Integrity, "bad")) }, &fault.Error{Code: fault.Integrity}, 10},
		{"cut off between lines", func(s *api.Stream, w io.Writer) { s.Write(payload[:10]) }, fault.ErrGone, 10},
		{"cut off in a frame", func(s *api.Stream, w io.Writer) {
			io.WriteString(w, `{"event":"data","bytes":20}`+"\n"+string(payload[:10]))
		}, fault.ErrGone, 10},
		{"cut off in a line", func(s *api.Stream, w io.Writer) { w.Write([]byte(`{"event":"do`)) }, fault.ErrGone, 0},
		{"nothing", func(*api.Stream, io.Writer) {}, fault.ErrGone, 0},
		{"endless line", func(s *api.Stream, w io.Writer) { w.Write(bytes.Repeat([]byte("x"), api.LineMax+100_000)) }, errAny, 0},
		{"frame too large", func(s *api.Stream, w io.Writer) { io.WriteString(w, `{"event":"data","bytes":999999999}`+"\n") }, errAny, 0},
		{"negative frame", func(s *api.Stream, w io.Writer) { io.WriteString(w, `{"event":"data","bytes":-1}`+"\n") }, errAny, 0},
		{"no JSON", func(s *api.Stream, w io.Writer) { io.WriteString(w, "hello"+"\n") }, errAny, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			home, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) {
				if _, ok := api.Decode[jobs.GetRequest](w, r); ok {
					tt.answer(api.NewStream(w, r, api.ContentTypeFrames), w)
				}
			})
			var out bytes.Buffer
			_, err := connectFake(t, home).Get(t.Context(), jobs.GetRequest{Stream: true}, &out, func(api.Event) {})
			checkError(t, err, tt.want)
			if !bytes.Equal(out.Bytes(), payload[:tt.wantOut]) {
				t.Errorf("%d bytes came out, want the first %d", out.Len(), tt.wantOut)
			}
		})
	}
}

// errAny stands for any error that is not declared in this module.
var errAny = errors.New("any")

func checkError(t *testing.T, got, want error) {
	t.Helper()
	var gotE, wantE *fault.Error
	switch {
	case want == nil:
		if got != nil {
			t.Errorf("error = %v, want none", got)
		}
	case want == errAny:
		if got == nil || errors.Is(got, fault.ErrGone) {
			t.Errorf("error = %v, want one that is not fault.ErrGone", got)
		}
	case errors.As(want, &wantE):
		if !errors.As(got, &gotE) || gotE.Code != wantE.Code {
			t.Errorf("error = %v, want code %d", got, wantE.Code)
		}
	case !errors.Is(got, want):
		t.Errorf("error = %v, want %v", got, want)
	}
}

func TestGetTellsItsOwnWriteError(t *testing.T) {
	home, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		api.Decode[jobs.GetRequest](w, r)
		s := api.NewStream(w, r, api.ContentTypeFrames)
		s.Write([]byte("data"))
		s.Send(&api.Done{})
	})
	full := errors.New("disk full")
	_, err := connectFake(t, home).Get(t.Context(), jobs.GetRequest{Stream: true}, failingWriter{full}, func(api.Event) {})
	if !errors.Is(err, full) || errors.Is(err, fault.ErrGone) {
		t.Errorf("Get into a full disk = %v, want %v", err, full)
	}
}

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, w.err }

func TestCancelEndsThePeersWork(t *testing.T) {
	begun := make(chan struct{})
	ended := make(chan struct{})
	home, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		api.Decode[jobs.GetRequest](w, r)
		close(begun)
		<-r.Context().Done()
		close(ended)
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	failed := make(chan error, 1)
	client := connectFake(t, home)
	go func() {
		_, err := client.Get(ctx, jobs.GetRequest{}, nil, func(api.Event) {})
		failed <- err
	}()
	<-begun
	cancel()
	<-ended
	if err := <-failed; !errors.Is(err, context.Canceled) || errors.Is(err, fault.ErrGone) {
		t.Errorf("Get = %v, want context.Canceled", err)
	}
}

func TestStopCutsRequestsOff(t *testing.T) {
	begun := make(chan struct{})
	home, stop := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		api.Decode[jobs.GetRequest](w, r)
		s := api.NewStream(w, r, api.ContentTypeLines)
		s.Note("working")
		close(begun)
		<-r.Context().Done()
		s.Fail(fault.Of(r.Context().Err())) // must not look like the end of the answer
	})
	failed := make(chan error, 1)
	client := connectFake(t, home)
	go func() {
		_, err := client.Get(t.Context(), jobs.GetRequest{}, nil, func(api.Event) {})
		failed <- err
	}()
	<-begun
	stop()
	if err := <-failed; !errors.Is(err, fault.ErrGone) {
		t.Errorf("Get from a peer that stops = %v, want fault.ErrGone", err)
	}
}

func TestListing(t *testing.T) {
	home, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		s := api.NewStream(w, r, api.ContentTypeLines)
		s.SendLine(&Listed{Name: "a"})
		s.SendLine(&Listed{Name: "b"})
		s.Fail(fault.Errorf(fault.Unreachable, "gone away"))
	})
	var names []string
	var last error
	for l, err := range connectFake(t, home).Shares(t.Context()) {
		names = append(names, l.Name)
		last = err
	}
	if got := strings.Join(names, ","); got != "a,b," {
		t.Errorf("listed %q, want a,b and the error", got)
	}
	checkError(t, last, &fault.Error{Code: fault.Unreachable})
}

func TestBadRequests(t *testing.T) {
	t.Parallel()
	home, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		if _, ok := api.Decode[RemoveRequest](w, r); ok {
			api.WriteJSON(w, struct{}{})
		}
	})
	client := connectFake(t, home)
	for name, tt := range map[string]struct {
		req  any
		want error
	}{
		"good":          {RemoveRequest{What: "x"}, nil},
		"unknown field": {map[string]string{"wat": "x"}, api.ErrNotOffered},
		"wrong type":    {map[string]int{"what": 1}, &fault.Error{Code: fault.Usage}},
		"too large":     {RemoveRequest{What: strings.Repeat("x", api.RequestMax)}, &fault.Error{Code: fault.Usage}},
		"no object":     {"what", &fault.Error{Code: fault.Usage}},
	} {
		t.Run(name, func(t *testing.T) {
			body, err := client.Do(t.Context(), http.MethodDelete, pathShares, tt.req)
			if body != nil {
				body.Close()
			}
			checkError(t, err, tt.want)
		})
	}
}

func TestStopCutsListingsOff(t *testing.T) {
	begun := make(chan struct{})
	home, stop := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		s := api.NewStream(w, r, api.ContentTypeLines)
		s.SendLine(&Listed{Name: "a"})
		close(begun)
		<-r.Context().Done()
		s.AbortIfCutOff()
	})
	failed := make(chan error, 1)
	client := connectFake(t, home)
	go func() {
		var last error
		for _, err := range client.Shares(t.Context()) {
			last = err
		}
		failed <- last
	}()
	<-begun
	stop()
	if err := <-failed; !errors.Is(err, fault.ErrGone) {
		t.Errorf("listing from a peer that stops ended with %v, want fault.ErrGone", err)
	}
}
