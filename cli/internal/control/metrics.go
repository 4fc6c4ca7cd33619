package control

import (
	"net"
	"net/http"
	"net/http/pprof"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/metrics"
)

const (
	pathMetrics = "/metrics"
	pathHealth  = "/healthz"
	pathPprof   = "/debug/pprof/"
)

func (s *Server) registerMonitoringRoutes(mux *http.ServeMux) {
	mux.Handle("GET "+pathMetrics, metrics.NewHandler(metrics.Config{Node: s.cfg.Node, Library: s.cfg.Library, Groups: s.groups, Jobs: s.jobs,
		Libp2p: s.cfg.Metrics, Version: s.cfg.Version, Findings: s.doctor.forMetrics}))
	mux.Handle("GET "+pathHealth, metrics.Health{Node: s.cfg.Node, Library: s.cfg.Library, Coord: s.cfg.Coord, MustListen: s.cfg.Service >= api.ServiceServing})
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
