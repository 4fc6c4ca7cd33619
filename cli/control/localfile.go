package control

import (
	"net"
	"net/http"
	"path/filepath"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/gateway"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// ShowRequest is the body of POST /show.
type ShowRequest struct {
	Path string `json:"path"` // absolute path of a file or directory
}

// Shown reports that the file manager was asked to show a file or directory.
type Shown struct {
	Path string `json:"path"` // absolute path of the file or directory
}

func (*Shown) Event() string { return "shown" }

// showFile answers POST /show.
func (s *Server) showFile(r *http.Request, req ShowRequest) (api.Event, error) {
	if s.cfg.ShowFile == nil || !isLocalClient(r) {
		return nil, fault.Errorf(fault.Refused, "files can be shown only on the screen of the machine that runs this peer").OfKind("not_here")
	}
	path, _, err := checkLocalPath(req.Path)
	if err != nil {
		return nil, err
	}
	return &Shown{path}, s.cfg.ShowFile(r.Context(), path)
}

// isLocalClient reports whether the client of a request runs on this machine.
func isLocalClient(r *http.Request) bool {
	if _, unix := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr); unix {
		return true
	}
	return fromHere(r) && !isForwarded(r)
}

// openFile answers GET /file with a file of this machine, such as a received one that is not shared.
func (s *Server) openFile(w http.ResponseWriter, r *http.Request) {
	path, info, err := checkLocalPath(r.URL.Query().Get("path"))
	if err == nil && !info.Mode().IsRegular() { // opening a pipe would wait for a writer
		err = fault.Errorf(fault.Usage, "%s is not a file", share.Escape(path))
	}
	if err != nil {
		api.WriteError(w, err)
		return
	}
	f, err := osfile.Open(path)
	if err != nil {
		api.WriteError(w, explainLocal(path, err))
		return
	}
	defer f.Close()
	gateway.ServeFile(w, r, share.Name(filepath.Base(path)), f)
}
