package jobs

import (
	"cmp"
	"net/http"
	"strconv"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// ActivityChanged is the event "activity". It reports that GET /activity may return other rows.
type ActivityChanged struct {
	Rev int64 `json:"rev"`           // number that increases with each change; it starts again when the peer restarts
	Off bool  `json:"off,omitempty"` // true: no rows are added, because of the setting no_activity
}

// ClearActivityRequest is the body of DELETE /activity.
type ClearActivityRequest struct{}

// ActivityCleared reports that the activity list was emptied, or that a row was removed.
type ActivityCleared struct{ ActivityChanged }

func (*ActivityCleared) Event() string { return "cleared" }

// DescribeActivity returns the event "activity".
func (s *Server) DescribeActivity() ActivityChanged {
	return ActivityChanged{Rev: s.cfg.Library.ActivityRevision(), Off: !s.cfg.Library.RecordsActivity()}
}

// listActivity answers GET /activity.
func (s *Server) listActivity(r *http.Request) ([]share.Activity, error) {
	limit, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("limit"), "0"))
	if err != nil || limit < 0 {
		return nil, fault.Errorf(fault.Usage, "limit must be a number of rows, or 0 for all")
	}
	rows, err := s.cfg.Library.Activity(r.Context(), limit)
	for _, a := range rows {
		for i, item := range a.Items {
			if folder.IsSentCopy(item.Path) { // the user's own file is elsewhere
				a.Items[i].Path = ""
				a.Items[i].Gone = false
			}
		}
	}
	return rows, err
}

// clearActivity answers DELETE /activity.
func (s *Server) clearActivity(*http.Request, ClearActivityRequest) (api.Event, error) {
	if err := s.cfg.Library.ClearActivity(); err != nil {
		return nil, err
	}
	return &ActivityCleared{s.DescribeActivity()}, nil
}

// RemoveActivityRequest is the body of POST /activity/remove.
type RemoveActivityRequest struct {
	ID string `json:"id"` // ID of the row, or of a batch for all its rows, from GET /activity
}

// rowIDMax is the maximum length of the ID of a row or a batch.
const rowIDMax = 64

// removeActivity answers POST /activity/remove.
func (s *Server) removeActivity(_ *http.Request, req RemoveActivityRequest) (api.Event, error) {
	if req.ID == "" || len(req.ID) > rowIDMax {
		return nil, fault.Errorf(fault.Usage, "id must be that of a row in the activity list")
	}
	if err := s.cfg.Library.RemoveActivity(req.ID); err != nil {
		return nil, err
	}
	return &ActivityCleared{s.DescribeActivity()}, nil
}
