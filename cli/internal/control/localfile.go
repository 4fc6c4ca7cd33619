package control

import (
	"context"
	"net/http"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/localfiles"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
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

// localFileServer shows the files and directories of this machine to the web interface. It owns the file with the
// directory that the user has last chosen.
type localFileServer struct {
	home, userHome string
	library        *share.Library
	folder         *folder.Folder
	showFile       func(ctx context.Context, path string) error // see Config.ShowFile
}

func newLocalFileServer(cfg Config, downloads *folder.Folder) *localFileServer {
	return &localFileServer{home: cfg.Home, userHome: cfg.UserHome, library: cfg.Library, folder: downloads, showFile: cfg.ShowFile}
}

func (s *localFileServer) routes() []api.Route {
	return []api.Route{
		api.On("GET", pathFolders, api.Objects(s.browseFolder)),
		api.On("POST", pathFolders+"/elsewhere", api.Answers(s.saveElsewhere)),
		api.On("GET", pathFile, s.serveLocalFile),
		api.On("POST", pathShow, api.Answers(s.showInFileManager)),
	}
}

// showInFileManager answers POST /show.
func (s *localFileServer) showInFileManager(r *http.Request, req ShowRequest) (api.Event, error) {
	if s.showFile == nil || !access.IsLocalClient(r) {
		return nil, fault.Errorf(fault.Refused, "files can be shown only on the screen of the device that runs p2pshare").OfKind("not_here")
	}
	path, _, err := localfiles.CheckPath(req.Path)
	if err != nil {
		return nil, err
	}
	return &Shown{path}, s.showFile(r.Context(), path)
}

// serveLocalFile answers GET /file.
func (s *localFileServer) serveLocalFile(w http.ResponseWriter, r *http.Request) {
	localfiles.ServeFile(w, r, s.home, s.library)
}

// scanMax is how many entries GET /folders reads from one directory.
const scanMax = 100_000

// browseFolder answers GET /folders.
func (s *localFileServer) browseFolder(r *http.Request) (*FolderPage, error) {
	page, err := localfiles.ReadPage(r, localfiles.ListUsualDirsAndDrives(s.userHome, s.folder.Path()), scanMax)
	if err == nil && page.Path == "" {
		page.Elsewhere = s.readElsewhere()
	}
	return page, err
}

// FolderPage is the answer of GET /folders.
type FolderPage = localfiles.FolderPage
