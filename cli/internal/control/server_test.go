package control

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

// openOffline opens a node without a network, and its library. The result is enough to build a part.
func openOffline(t *testing.T) Config {
	t.Helper()
	home := filepath.Join(t.TempDir(), "home")
	n, err := node.New(t.Context(), node.Config{Dir: home, Offline: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	l, err := share.Open(n, share.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return Config{Home: home, Node: n, Library: l, Service: api.ServiceHome, Version: "test",
		Folder: filepath.Join(home, "..", "folder"), Web: testWeb, Log: slog.New(slog.DiscardHandler)}
}

func newTestFolder(cfg Config) *folder.Folder { return folder.New(cfg.Folder, cfg.Library, cfg.Log) }

// writeTestFile returns the path of a new file that contains its own name.
func writeTestFile(t *testing.T, name string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(name), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// listRoutes returns all operations.
func listRoutes(t *testing.T) []api.Route {
	t.Helper()
	return newServer(openOffline(t)).routeTable(t.Context(), nil)
}

// startOffline starts a peer without a network, and its control API on the socket and on TCP.
func startOffline(t *testing.T) (home string, s *Server) {
	t.Helper()
	cfg := openOffline(t)
	cfg.TCP = true
	s, err := Listen(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Run = %v, want nil", err)
		}
	})
	return cfg.Home, s
}

func TestServerAddsListsAndRemoves(t *testing.T) {
	home, _ := startOffline(t)
	client := connect(t, home)
	path := filepath.Join(t.TempDir(), "a.txt")
	if err := os.WriteFile(path, []byte("hello\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	added, err := client.Add(t.Context(), AddRequest{Path: path}, func(api.Event) {})
	if err != nil {
		t.Fatal(err)
	}
	if added.Name != "a.txt" || added.Size != 6 || added.Announced != share.AnnouncedNone || !strings.HasPrefix(added.Link, "p2pshare:a.txt/") {
		t.Errorf("added %+v, want a.txt of 6 bytes, not announced, with a link", added)
	}
	st, err := client.Status(t.Context())
	if err != nil || st.Shares != 1 || st.Bytes != 6 || st.Home != home || st.Service != api.ServiceHome || !st.Running {
		t.Errorf("Status = %+v, %v, want 1 share of 6 bytes in %s", st, err, home)
	}
	for l, err := range client.Shares(t.Context()) {
		if err != nil || l.Name != "a.txt" || l.State != string(share.StateShared) || l.ID != added.ID {
			t.Errorf("listed %+v, %v, want a.txt, shared", l, err)
		}
	}
	var removed []api.Event
	if err := client.Remove(t.Context(), RemoveRequest{What: "a.txt"}, func(e api.Event) { removed = append(removed, e) }); err != nil || len(removed) != 1 {
		t.Errorf("Remove = %v, %v, want one", removed, err)
	}
	err = client.Remove(t.Context(), RemoveRequest{What: "a.txt"}, func(api.Event) {})
	checkError(t, err, &fault.Error{Code: fault.NotFound})
}

func TestServerRefusesBadRequests(t *testing.T) {
	home, _ := startOffline(t)
	client := connect(t, home)
	ctx := t.Context()
	none := func(api.Event) {}
	get := func(req jobs.GetRequest) error { _, err := client.Get(ctx, req, nil, none); return err }
	limit := func(up int64) error { _, err := client.Limits(ctx, LimitsRequest{MaxUp: &up}); return err }
	keep := func(cache int64) error { _, err := client.Limits(ctx, LimitsRequest{CacheMax: &cache}); return err }
	add := func(req AddRequest) error { _, err := client.Add(ctx, req, none); return err }
	for name, tt := range map[string]struct {
		err  error
		want fault.Code
	}{
		"relative path":    {add(AddRequest{Path: "a"}), fault.Usage},
		"missing path":     {add(AddRequest{Path: "/does/not/exist"}), fault.Failed},
		"bad name":         {add(AddRequest{Path: home, Name: ".."}), fault.Usage},
		"the home":         {add(AddRequest{Path: home}), fault.Failed},
		"limit below 0":    {limit(-1), fault.Usage},
		"limit of a byte":  {limit(1), fault.Usage},
		"cache of a byte":  {keep(1), fault.Usage},
		"cache below 0":    {keep(-1), fault.Usage},
		"bad ID":           {get(jobs.GetRequest{What: "b3:1", Dir: "/tmp"}), fault.Usage},
		"relative target":  {get(jobs.GetRequest{What: "a", Target: "a"}), fault.Usage},
		"bad peer":         {get(jobs.GetRequest{What: "a", Dir: "/tmp", Peers: []string{"x"}}), fault.Usage},
		"relative seeds":   {get(jobs.GetRequest{What: "a", Dir: "/tmp", SeedFrom: []string{"s"}}), fault.Usage},
		"bad inner path":   {get(jobs.GetRequest{What: "a", Dir: "/tmp", Path: "../x"}), fault.Usage},
		"stream and save":  {get(jobs.GetRequest{What: "a", Dir: "/tmp", Stream: true}), fault.Usage},
		"group":            {get(jobs.GetRequest{What: "@office/a", Dir: "/tmp"}), fault.NotFound},
		"nobody to ask":    {get(jobs.GetRequest{What: "a", Dir: t.TempDir()}), fault.NotFound},
		"empty what":       {client.Remove(ctx, RemoveRequest{}, none), fault.Usage},
		"no such transfer": {client.Fetch(ctx, "/api/v1/nothing", new(api.Hello)), fault.Failed},
	} {
		var e *fault.Error
		if !errors.As(tt.err, &e) || e.Code != tt.want {
			t.Errorf("%s: error = %v, want code %d", name, tt.err, tt.want)
		}
	}
}

func TestTCPNeedsTheTokenOfTheHome(t *testing.T) {
	home, s := startOffline(t)
	token, err := os.ReadFile(filepath.Join(home, access.TokenName))
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for auth, want := range map[string]int{"": 401, "Bearer " + strings.TrimSpace(string(token)): 200} {
		for path, want := range map[string]int{api.PathID: want, "/": 200, "/b3/00": 404} {
			r, err := http.NewRequestWithContext(t.Context(), "GET", s.Listeners.URL()+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("Authorization", auth)
			answer, err := client.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			answer.Body.Close()
			if answer.StatusCode != want {
				t.Errorf("GET %s with %d bytes of authorization = %d, want %d", path, len(auth), answer.StatusCode, want)
			}
		}
	}
}

func TestAddOfALargeDirectoryReturnsItsMemory(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	home, _ := startOffline(t)
	client := connect(t, home)
	dir := t.TempDir()
	for i := range manyFiles {
		if err := os.WriteFile(filepath.Join(dir, strconv.Itoa(i)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	forced := func() uint32 {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.NumForcedGC
	}
	before := forced()
	if _, err := client.Add(t.Context(), AddRequest{Path: dir}, func(api.Event) {}); err != nil {
		t.Fatal(err)
	}
	if forced() == before {
		t.Error("the unused memory was not returned to the system")
	}
}
