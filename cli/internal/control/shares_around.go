package control

import (
	"context"
	"net/http"
	"path/filepath"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// SharedDirsRequest is the body of POST /shares/around.
type SharedDirsRequest struct {
	Dirs []string `json:"dirs"` // absolute paths of directories
}

// SharedDir is a directory that the user shares or has shared, with the patterns that apply from there.
type SharedDir struct {
	Dir      string   `json:"dir"`               // absolute path on this machine
	Patterns []string `json:"exclude,omitempty"` // patterns of files and directories that are left out
	HasEnded bool     `json:"ended,omitempty"`   // true: the share was removed or has expired
}

func (s *shareServer) listSharedDirs(_ *http.Request, req SharedDirsRequest, out *api.Stream) (api.Event, error) {
	for _, dir := range req.Dirs {
		if !filepath.IsAbs(dir) {
			return nil, fault.Errorf(fault.Usage, "%s: not an absolute path", share.Escape(dir))
		}
	}
	found, err := s.library.ListSharedDirs(req.Dirs)
	if err != nil {
		return nil, err
	}

	out.Begin(api.ContentTypeLines)
	for _, dir := range found {
		if err := out.SendLine(SharedDir(dir)); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// SharedDirs returns the shared directories at and above some absolute paths. It may return others as well.
func (c *Client) SharedDirs(ctx context.Context, dirs []string) (found []share.SharedDir, _ error) {
	for dir, err := range api.ListOf[SharedDir](ctx, c.Client, http.MethodPost, pathAround, SharedDirsRequest{dirs}) {
		if err != nil {
			return nil, err
		}
		found = append(found, share.SharedDir(dir))
	}
	return found, nil
}
