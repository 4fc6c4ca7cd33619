package control

import (
	"net/http"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// AudienceRequest is the body of POST /shares/audience.
type AudienceRequest struct {
	Path  string      `json:"path,omitempty"` // absolute path of the share, as GET /shares lists it
	Scope share.Scope `json:"scope,omitzero"` // who may find and download the share from now on; left out: everybody
}

// AudienceChanged says who can download a share after POST /shares/audience.
type AudienceChanged struct {
	Path     string         `json:"path"`           // absolute path of the share
	Scope    share.Scope    `json:"scope,omitzero"` // who may find and download it; left out: everybody
	Standing share.Standing `json:"standing"`       // as in GET /shares
}

func (*AudienceChanged) Event() string { return "audience" }

func (s *shareServer) changeAudience(r *http.Request, req AudienceRequest, out *api.Stream) (api.Event, error) {
	library := s.library
	terms, err := s.terms.checkTerms(AddTerms{}, req.Path)
	if err != nil {
		return nil, err
	}
	old, err := share.RecordsOf(library).Find(report.Owner{}, req.Path)
	if err != nil {
		return nil, err
	}

	out.Begin(api.ContentTypeLines)
	options := share.AudienceOptions{Scope: req.Scope, Area: terms.chooseAreaOfAudience(old, req.Scope), WarnMessage: out.WarnMessage}
	now, err := library.ChangeAudience(r.Context(), old.Path, options)
	if err != nil {
		return nil, err
	}
	return &AudienceChanged{Path: now.Path, Scope: now.Scope, Standing: library.StandingOf(now)}, nil
}

// chooseAreaOfAudience returns the networks of a share that gets another scope. It keeps its own, unless it is or was for named people.
func (t checkedTerms) chooseAreaOfAudience(old share.Share, scope share.Scope) share.Area {
	if area, isLimited := t.earlier.FindArea(old, scope); isLimited {
		return area
	}
	if old.Scope.To == "" && scope.To == "" {
		return old.Area
	}
	return t.chooseArea(scope)
}
