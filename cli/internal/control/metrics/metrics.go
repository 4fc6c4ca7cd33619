// Package metrics reports the state of a peer to Prometheus and to supervisors. Package control decides who may request it.
// Begin with NewHandler.
package metrics

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Config has the parts of the peer that are measured.
type Config struct {
	Node    *node.Node
	Library *share.Library
	Groups  *groups.Server
	Jobs    *jobs.Server
	Libp2p  prometheus.Gatherer // may be nil
	Version string

	Findings *Findings // may be nil
}

// collector collects the metrics of this peer when Prometheus requests them.
type collector Config

// NewHandler returns the handler for GET /metrics. It reports metrics of this peer, the process and the Go
// runtime, and those that libp2p has registered at cfg.Libp2p.
func NewHandler(cfg Config) http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(collector(cfg), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	all := prometheus.Gatherers{r}
	if cfg.Libp2p != nil {
		all = append(all, cfg.Libp2p)
	}
	return promhttp.HandlerFor(all, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: 4})
}

// Describe declares no metrics in advance, because network links and groups can change.
func (collector) Describe(chan<- *prometheus.Desc) {}

func (m collector) Collect(out chan<- prometheus.Metric) {
	put := func(kind prometheus.ValueType, name, help string, value float64, labels ...string) {
		names := make([]string, 0, 2)
		values := make([]string, 0, 2)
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
	gauge("info", "What runs; always 1.", 1, "version", m.Version, "peer", m.Node.ID().String())
	m.collectLibrary(count, gauge)
	m.collectNetwork(gauge)
	if p := m.Node.Places(); p != nil {
		gauge("relay_places", "Devices for which this bootstrap peer has room.", float64(p.Total))
		gauge("relay_places_taken", "Devices that can be reached through this bootstrap peer.", float64(p.Taken))
		count("relay_refusals_total", "Requests for a place or a connection that found no room.", p.Refusals)
	}
	m.Groups.Measure(gauge)
	if m.Findings != nil {
		m.Findings.collect(gauge)
	}
}

func (m collector) collectLibrary(count func(string, string, int64, ...string), gauge func(string, string, float64, ...string)) {
	l := m.Library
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
	gauge("transfers", transfers, float64(m.Jobs.Running()), "direction", string(jobs.DirectionDown))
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

func (m collector) collectNetwork(gauge func(string, string, float64, ...string)) {
	n := m.Node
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
		family := map[bool]string{false: "ipv4", true: "ipv6"}[l.V6]
		works := l.Joined == nil && l.Sent == nil
		gauge("lan_link_up", "Whether multicast works on a link.", groups.Bit[works], "link", l.Name, "family", family)
	}
}
