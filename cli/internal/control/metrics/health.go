package metrics

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// Health tells a supervisor whether a peer works.
type Health struct {
	Node       *node.Node
	Library    *share.Library
	Coord      *coord.Coord // may be nil
	MustListen bool
}

// ServeHTTP answers GET /healthz with status 200 and the text "ok", or with 503 and a line for each problem.
func (h Health) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	var wrong []string
	if _, err := h.Library.Stats(); err != nil {
		wrong = append(wrong, "the catalog can't be read: "+fault.OneLine(err.Error()))
	}
	if h.MustListen && len(h.Node.Addrs()) == 0 {
		wrong = append(wrong, "it listens on no address")
	}
	if h.Coord != nil {
		for _, g := range h.Coord.Groups() {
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
