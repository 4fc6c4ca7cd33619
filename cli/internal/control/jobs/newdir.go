package jobs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// makeDir creates the directory of a request, if it asks for that or if it is the folder for received files. The result has that
// directory without NewDir, so that a further attempt continues there.
func (s *Server) makeDir(req GetRequest) (GetRequest, error) {
	if !req.NewDir {
		return req, s.cfg.Folder.Make(req.Dir)
	}
	if req.Dir == "" {
		return req, fault.Errorf(fault.Usage, "new_dir needs dir")
	}

	wanted := filepath.Clean(req.Dir)
	if err := s.cfg.Folder.Make(filepath.Dir(wanted)); err != nil {
		return req, err
	}

	req.NewDir = false
	for number := 2; ; number++ {
		err := os.Mkdir(req.Dir, 0o755)
		if !errors.Is(err, fs.ErrExist) {
			return req, err
		}
		req.Dir = fmt.Sprintf("%s (%d)", wanted, number)
	}
}
