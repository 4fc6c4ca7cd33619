package offers

import (
	"context"
	"net/http"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/localfiles"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

const offeredFilesMax = 10_000

// OfferedFiles is the answer of GET /inbox/files.
type OfferedFiles struct {
	Files []OfferedFile `json:"files"`
	More  bool          `json:"more"` // true: these are only the first 10,000
}

// OfferedFile is a file or an empty directory in an offer.
type OfferedFile struct {
	Path share.Path `json:"path"` // begins with the name of an item; untrusted text: escape it before showing
	Kind share.Kind `json:"kind"`
	Size int64      `json:"size"` // bytes
}

// listOfferedFiles answers GET /inbox/files.
func (s *Server) listOfferedFiles(r *http.Request) (*OfferedFiles, error) {
	id := r.URL.Query().Get("id")
	list := &OfferedFiles{Files: []OfferedFile{}}
	for e, err := range s.cfg.Library.ReadOffer(r.Context(), id) {
		if err != nil {
			return nil, explainUnknownOffer(err, id)
		}
		list.More = len(list.Files) == offeredFilesMax
		if list.More {
			break
		}
		list.Files = append(list.Files, OfferedFile{e.Path, e.Kind, e.Size})
	}
	return list, nil
}

// serveOfferedFile answers GET /inbox/file.
func (s *Server) serveOfferedFile(w http.ResponseWriter, r *http.Request) {
	m, err := s.findOfferedFile(r)
	if err != nil {
		api.WriteError(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	s.files.AnswerFile(w, r, m)
}

func (s *Server) findOfferedFile(r *http.Request) (share.Meant, error) {
	p, err := share.ParsePath(r.URL.Query().Get("path"))
	if err != nil {
		return share.Meant{}, err
	}
	m, err := s.cfg.Library.LookInOffer(r.Context(), r.URL.Query().Get("id"), p)
	if err == nil && m.Kind == share.KindDir {
		err = fault.Errorf(fault.Usage, "%s is a folder: name a file in it", share.Escape(string(p)))
	}
	return m, err
}

// InboxRoom is the answer of GET /inbox/room.
type InboxRoom struct {
	Free int64 `json:"free"` // bytes that are free in the folder for received files; -1: unknown
}

// measureRoom answers GET /inbox/room. The folder may not exist before the first download.
func (s *Server) measureRoom(*http.Request) (*InboxRoom, error) {
	dir := s.cfg.Folder.Path()
	if dir == "" {
		return &InboxRoom{Free: -1}, nil
	}
	dir, err := localfiles.NearestExistingPath(dir)
	if err != nil {
		return nil, err
	}
	return &InboxRoom{Free: share.FreeSpace(dir)}, nil
}

// pickFiles reduces an offer to the paths in req.Only, if that field is set.
func (s *Server) pickFiles(ctx context.Context, req InboxRequest) (err error) {
	if req.Only == nil {
		return nil
	}
	only := make([]share.Path, len(req.Only))
	for i, text := range req.Only {
		only[i], err = share.ParsePath(text)
		if err != nil {
			return err
		}
	}
	return s.cfg.Library.PickFromOffer(ctx, req.ID, only)
}
