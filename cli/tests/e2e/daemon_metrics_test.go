package e2e

import (
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// TestMetricsOfADaemon checks the metrics of a daemon that sends a file. At the end it searches its log for
// secrets.
func TestMetricsOfADaemon(t *testing.T) {
	t.Parallel()
	const size = 3 << 20
	sharer := lab.NewPeer(t, lab.Loopback...)
	getter := lab.NewPeer(t, lab.Loopback...)
	film := filepath.Join(sharer.Dir, "film.mkv")
	lab.WriteRandom(t, film, size, "film")
	log := filepath.Join(t.TempDir(), "log")
	daemon := sharer.Serve(t, "daemon", "--metrics", "127.0.0.1:0", "--pprof", "--log-file", log, "--log-level", "debug")
	link := sharer.Must(t, "add", film).Text("link")
	if r := sharer.RunPlain(t, "group", "create", "office"); r.Code != 0 {
		t.Fatalf("group create: exit %d %s", r.Code, r.Stderr)
	}
	getter.Must(t, "get", link, "--peer", daemon.Addr(t))

	open, api := daemon.Ready.Text("metrics"), daemon.Ready.Text("api")
	token, err := os.ReadFile(filepath.Join(sharer.Home, "api.token"))
	if err != nil {
		t.Fatal(err)
	}
	bearer := func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token))) }
	for name, row := range map[string]struct {
		url  string
		set  func(*http.Request)
		want int
	}{
		"open":                {open, nil, 200},
		"open, health":        {strings.TrimSuffix(open, "/metrics") + "/healthz", nil, 200},
		"open, another path":  {strings.TrimSuffix(open, "/metrics") + "/api/v1/status", nil, 404},
		"open, profiles":      {strings.TrimSuffix(open, "/metrics") + "/debug/pprof/", nil, 404},
		"open, rebound name":  {open, func(r *http.Request) { r.Host = "evil.example" }, 421},
		"open, foreign page":  {open, func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") }, 421},
		"api without a token": {api + "/metrics", nil, 401},
		"api":                 {api + "/metrics", bearer, 200},
		"api, health":         {api + "/healthz", bearer, 200},
		"api, profiles":       {api + "/debug/pprof/goroutine?debug=1", bearer, 200},
		"profiles, no token":  {api + "/debug/pprof/", nil, 401},
	} {
		if status, body := lab.HTTPGet(t, row.url, row.set); status != row.want {
			t.Errorf("%s: status %d, want %d: %.200s", name, status, row.want, body)
		}
	}

	_, metrics := lab.HTTPGet(t, open, nil)
	if sent := lab.MetricValue(t, metrics, `p2pshare_transfer_bytes_total{direction="up"}`); sent < size || sent > size*1.1 {
		t.Errorf("%v bytes sent, want about %d", sent, size)
	}
	for what, least := range map[string]float64{
		"p2pshare_hashed_bytes_total": size, "p2pshare_shares": 1, `p2pshare_group_voters{group="office"}`: 1,
		`p2pshare_group_leader{group="office"}`: 0, "p2pshare_verification_failures_total": 0, "p2pshare_dht_peers": 0, "p2pshare_dht_provides_waiting": 0,
		"p2pshare_neighbors": 0, "p2pshare_disk_free_bytes": 1, "p2pshare_cache_bytes": 0, "p2pshare_cache_quota_bytes": 1, "go_goroutines": 1, "process_resident_memory_bytes": 1 << 20,
	} {
		if got := lab.MetricValue(t, metrics, what); got < least {
			t.Errorf("%s = %v, want %v at least", what, got, least)
		}
	}
	if !strings.Contains(metrics, "libp2p_swarm_connections_opened_total") {
		t.Error("metrics have nothing of libp2p's own")
	}
	for range 20 { // each scrape waits some seconds for the first findings
		_, metrics = lab.HTTPGet(t, open, nil)
	}
	if !strings.Contains(metrics, `p2pshare_findings{check="group",group="office",`) {
		t.Error("metrics have no finding about the group")
	}
	if code := daemon.End(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit %d", code)
	}

	text, err := os.ReadFile(log)
	if err != nil || len(text) == 0 {
		t.Fatalf("the log has %d bytes: %v", len(text), err)
	}
	key, err := os.ReadFile(filepath.Join(sharer.Home, "identity.key"))
	if err != nil {
		t.Fatal(err)
	}
	for name, secret := range map[string]string{
		"token": strings.TrimSpace(string(token)), "key": strings.TrimSpace(string(key)),
		"key in base64": base64.RawStdEncoding.EncodeToString(key)[:40], "key in hex": hex.EncodeToString(key)[:40],
	} {
		if len(secret) < 32 {
			t.Errorf("the %s is %d bytes long", name, len(secret))
		} else if strings.Contains(string(text), secret) || strings.Contains(metrics, secret) || strings.Contains(daemon.Stderr.String(), secret) {
			t.Errorf("the %s is told", name)
		}
	}
	for line := range strings.Lines(string(text)) {
		if !regexp.MustCompile(`^time=\S+ level=[A-Z]+ msg=`).MatchString(line) {
			t.Errorf("log line %q", line)
		}
	}
	if info, err := os.Stat(log); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("log: %v, %v", info.Mode(), err)
	}
}
