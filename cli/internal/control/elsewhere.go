package control

import (
	"encoding/json"
	"net/http"
	"path/filepath"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/cli/internal/control/localfiles"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// ElsewhereRequest is the body of POST /folders/elsewhere.
type ElsewhereRequest struct {
	Path string `json:"path,omitempty"` // absolute path of the directory that the user has chosen instead of the usual one; it need not exist
}

// ElsewhereSaved is the answer of POST /folders/elsewhere.
type ElsewhereSaved struct {
	Path string `json:"path"` // absolute path of the directory
}

func (*ElsewhereSaved) Event() string { return "elsewhere" }

// saveElsewhere answers POST /folders/elsewhere.
func (s *localFileServer) saveElsewhere(_ *http.Request, req ElsewhereRequest) (api.Event, error) {
	if !filepath.IsAbs(req.Path) {
		return nil, localfiles.RelativePathError(req.Path)
	}

	data, err := json.Marshal(req)
	if err != nil {
		return nil, err
	}
	return &ElsewhereSaved{req.Path}, osfile.WriteFile(filepath.Join(s.home, health.ElsewhereFile), data)
}

// readElsewhere returns the path of the last POST /folders/elsewhere. A missing or damaged file has none.
func (s *localFileServer) readElsewhere() string {
	last, _ := osfile.LoadJSON[ElsewhereRequest](filepath.Join(s.home, health.ElsewhereFile), 8*api.BodyMax)
	return last.Path
}
