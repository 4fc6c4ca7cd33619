package control

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/cli/control/access"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/groups"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

const (
	pathMetrics = "/metrics"
	pathHealth  = "/healthz"
	pathPprof   = "/debug/pprof/"
)

// metricsCollector collects the metrics of this peer when Prometheus requests them.
type metricsCollector struct{ s *Server }

// newMetricsHandler returns the handler for GET /metrics. It reports metrics of this peer, the process and the Go
// runtime, and those that libp2p has registered at cfg.Metrics.
func (s *Server) newMetricsHandler() http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(metricsCollector{s}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	all := prometheus.Gatherers{r}
	if s.cfg.Metrics != nil {
		all = append(all, s.cfg.Metrics)
	}
	return promhttp.HandlerFor(all, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: 4})
}

// Describe declares no metrics in advance, because network links and groups can change.
func (metricsCollector) Describe(chan<- *prometheus.Desc) {}

func (m metricsCollector) Collect(out chan<- prometheus.Metric) {
	put := func(kind prometheus.ValueType, name, help string, value float64, labels ...string) {
		names, values := make([]string, 0, 2), make([]string, 0, 2)
		for pair := range slices.Chunk(labels, 2) {
			names, values = append(names, pair[0]), append(values, strings.ToValidUTF8(pair[1], "?"))
		}
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("p2pshare_"+name, help, names, nil), kind, value, values...)
	}
	count := func(name, help string, value int64, labels ...string) {
		put(prometheus.CounterValue, name, help, float64(value), labels...)
	}
	gauge := func(name, help string, value float64, labels ...string) {
		put(prometheus.GaugeValue, name, help, value, labels...)
	}
	gauge("info", "What runs; always 1.", 1, "version", m.s.cfg.Version, "peer", m.s.cfg.Node.ID().String())
	m.collectLibrary(count, gauge)
	m.collectNetwork(gauge)
	m.s.groups.Measure(gauge)
}

func (m metricsCollector) collectLibrary(count func(string, string, int64, ...string), gauge func(string, string, float64, ...string)) {
	l := m.s.cfg.Library
	stats, err := l.Stats()
	if err != nil {
		return // /healthz reports the error
	}
	const bytes = "Bytes of data streams and mirrors."
	count("transfer_bytes_total", bytes, stats.Sent, "direction", string(jobs.DirectionUp))
	count("transfer_bytes_total", bytes, stats.Received, "direction", string(jobs.DirectionDown))
	const gets = "Gets of this peer that have ended."
	count("gets_total", gets, stats.Done, "result", "done")
	count("gets_total", gets, stats.Failed, "result", "failed")
	count("hashed_bytes_total", "Bytes that were read to name what is shared.", stats.Hashed)
	count("verification_failures_total", "Answers of other peers that did not verify.", stats.Lies)
	gauge("liars", "Peers that are not asked any more because their answers did not verify.", float64(stats.Liars))
	const transfers = "Transfers under way: gets of this peer, and peers that get from it."
	gauge("transfers", transfers, float64(stats.Uploads), "direction", string(jobs.DirectionUp))
	gauge("transfers", transfers, float64(m.s.jobs.Running()), "direction", string(jobs.DirectionDown))
	gauge("shares", "Files and directories that are shared.", float64(stats.Shares))
	const watched = "Shares that are watched, by how their changes are found."
	gauge("watched_shares", watched, float64(stats.Watched-stats.Polled), "by", "events")
	gauge("watched_shares", watched, float64(stats.Polled), "by", "scan")
	states := map[share.FollowState]int{share.FollowCurrent: 0, share.FollowUpdating: 0, share.FollowWaiting: 0, share.FollowAsking: 0}
	synced := maps.Clone(states)
	for _, f := range l.Following() {
		states[f.State]++
	}
	for _, f := range l.Syncing() {
		synced[f.State]++
	}
	for state, n := range states {
		gauge("followed_directories", "Directories that are kept as their publishers have them.", float64(n), "state", string(state))
		gauge("synced_folders", "Folders that are kept the same on several devices.", float64(synced[state]), "state", string(state))
	}
	usage := l.Usage()
	const store = "Bytes of the store of copies that are held for groups."
	gauge("store_bytes", store, float64(usage.Used), "kind", "used")
	gauge("store_bytes", store, float64(usage.Overhead), "kind", "overhead")
	gauge("store_bytes", store, float64(usage.Reserved), "kind", "reserved")
	gauge("store_quota_bytes", "What the store may take; 0: as much as the disk has.", float64(usage.Quota))
	if cache, err := l.CacheUsage(); err == nil {
		gauge("cache_bytes", "Bytes that readers of the gateway and the drive have fetched.", float64(cache.Used))
		gauge("cache_quota_bytes", "How many of them are kept.", float64(cache.Max))
	}
	if usage.Free >= 0 {
		gauge("disk_free_bytes", "What the disk of the home has left.", float64(usage.Free))
	}
}

func (m metricsCollector) collectNetwork(gauge func(string, string, float64, ...string)) {
	n := m.s.cfg.Node
	via := map[string]int{"lan": 0, "direct": 0, "relay": 0}
	for _, c := range n.Conns() {
		via[string(c.Via)]++
	}
	for how, count := range via {
		gauge("connections", "Connections to other peers.", float64(count), "via", how)
	}
	gauge("dht_peers", "Connected peers that are members of a DHT.", float64(n.DHTPeers()))
	if waiting, err := n.ProvidesWaiting(context.Background()); err == nil {
		gauge("dht_provides_waiting", "Announcements in the DHTs that wait for their turn.", float64(waiting))
	}
	gauge("bootstrap_peers", "Bootstrap peers that this peer was told.", float64(n.BootstrapPeers()))
	gauge("reachable", "Whether others can dial this peer from the internet: 1, 0, or -1 when it is not known.",
		map[network.Reachability]float64{network.ReachabilityPublic: 1, network.ReachabilityUnknown: -1}[n.Reachability()])
	gauge("neighbors", "Peers heard on the local network.", float64(len(n.Neighbors())))
	lan := n.LANStatus()
	gauge("lan_up", "Whether the local network's sockets are open.", groups.Bit[lan.Err == nil])
	for _, l := range lan.Links {
		family, works := map[bool]string{false: "ipv4", true: "ipv6"}[l.V6], l.Joined == nil && l.Sent == nil
		gauge("lan_link_up", "Whether multicast works on a link.", groups.Bit[works], "link", l.Name, "family", family)
	}
}

// serveHealth answers GET /healthz with status 200 and the text "ok", or with 503 and a line for each problem.
func (s *Server) serveHealth(w http.ResponseWriter, _ *http.Request) {
	var wrong []string
	if _, err := s.cfg.Library.Stats(); err != nil {
		wrong = append(wrong, "the catalog can't be read: "+fault.OneLine(err.Error()))
	}
	if s.cfg.Service >= api.ServiceServing && len(s.cfg.Node.Addrs()) == 0 {
		wrong = append(wrong, "it listens on no address")
	}
	if s.cfg.Coord != nil {
		for _, g := range s.cfg.Coord.Groups() {
			if err := g.Err(); err != nil {
				wrong = append(wrong, fmt.Sprintf("group %q: %s", g.Name(), fault.OneLine(err.Error())))
			}
		}
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	if len(wrong) == 0 {
		fmt.Fprintln(w, "ok")
		return
	}
	w.WriteHeader(http.StatusServiceUnavailable)
	fmt.Fprintln(w, strings.Join(wrong, "\n"))
}

func (s *Server) registerMonitoringRoutes(mux *http.ServeMux) {
	mux.Handle("GET "+pathMetrics, s.newMetricsHandler())
	mux.HandleFunc("GET "+pathHealth, s.serveHealth)
}

func registerProfilingRoutes(mux *http.ServeMux) {
	mux.HandleFunc("GET "+pathPprof, pprof.Index)
	mux.HandleFunc("GET "+pathPprof+"cmdline", pprof.Cmdline)
	mux.HandleFunc("GET "+pathPprof+"profile", pprof.Profile)
	mux.HandleFunc("GET "+pathPprof+"symbol", pprof.Symbol)
	mux.HandleFunc("GET "+pathPprof+"trace", pprof.Trace)
}

// publicMetricsHandler serves only /metrics and /healthz, without a token. It is the handler for l.
func (s *Server) publicMetricsHandler(l net.Listener) http.Handler {
	mux := http.NewServeMux()
	s.registerMonitoringRoutes(mux)
	return access.GuardMetrics(l, s.cfg.Hosts, mux)
}
