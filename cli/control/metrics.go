package control

import (
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control/access"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/metrics"
	"github.com/p2pshare/p2pshare/cli/fault"
)

const (
	pathMetrics = "/metrics"
	pathHealth  = "/healthz"
	pathPprof   = "/debug/pprof/"
)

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
	mux.Handle("GET "+pathMetrics, metrics.NewHandler(metrics.Config{Node: s.cfg.Node, Library: s.cfg.Library, Groups: s.groups, Jobs: s.jobs,
		Libp2p: s.cfg.Metrics, Version: s.cfg.Version}))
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
