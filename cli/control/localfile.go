package control

import (
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"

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

// showInFileManager answers POST /show.
func (s *Server) showInFileManager(r *http.Request, req ShowRequest) (api.Event, error) {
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
	return isFromThisMachine(r) && !isForwarded(r)
}

// serveLocalFile answers GET /file with a file of this machine, such as a received one that is not shared.
func (s *Server) serveLocalFile(w http.ResponseWriter, r *http.Request) {
	path, info, err := checkLocalPath(r.URL.Query().Get("path"))
	switch {
	case err != nil:
	case !osfile.IsRegular(info): // opening a pipe would wait for a writer
		err = fault.Errorf(fault.Usage, "%s is not a file", share.Escape(path))
	case s.isDataDirectoryFile(info):
		err = dataDirectoryError(path)
	}
	if err != nil {
		api.WriteError(w, err)
		return
	}
	f, err := osfile.Open(path)
	if err != nil {
		api.WriteError(w, explainLocalPathError(path, err))
		return
	}
	defer f.Close()
	gateway.ServeFile(w, r, share.Name(filepath.Base(path)), f)
}

// isDataDirectoryFile reports whether info describes a file that is directly in this peer's data directory, under any name. So it
// detects hard links and symbolic links to these files, which can't be shared either. It also returns true if the data directory
// can't be read.
func (s *Server) isDataDirectoryFile(info fs.FileInfo) bool {
	entries, err := os.ReadDir(s.cfg.Home)
	return err != nil || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		own, err := os.Stat(filepath.Join(s.cfg.Home, e.Name()))
		return err == nil && os.SameFile(own, info)
	})
}
