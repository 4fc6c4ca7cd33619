package control

import (
	"net/http"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/localfiles"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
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
	if s.cfg.ShowFile == nil || !access.IsLocalClient(r) {
		return nil, fault.Errorf(fault.Refused, "files can be shown only on the screen of the device that runs p2pshare").OfKind("not_here")
	}
	path, _, err := localfiles.CheckPath(req.Path)
	if err != nil {
		return nil, err
	}
	return &Shown{path}, s.cfg.ShowFile(r.Context(), path)
}

// serveLocalFile answers GET /file.
func (s *Server) serveLocalFile(w http.ResponseWriter, r *http.Request) {
	localfiles.ServeFile(w, r, s.cfg.Home, s.cfg.Library)
}

// scanMax is how many entries GET /folders reads from one directory.
const scanMax = 100_000

// browseFolder answers GET /folders.
func (s *Server) browseFolder(r *http.Request) (*FolderPage, error) {
	page, err := localfiles.ReadPage(r, localfiles.ListUsualDirsAndDrives(s.cfg.UserHome, s.folder.Path()), scanMax)
	if err == nil && page.Path == "" {
		page.Elsewhere = s.readElsewhere()
	}
	return page, err
}

// FolderPage is the answer of GET /folders.
type FolderPage = localfiles.FolderPage
