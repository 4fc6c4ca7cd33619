package doors

import (
	"maps"
	"net/http"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/access"
	"github.com/p2pshare/p2pshare/cli/control/api"
)

const (
	presenceLife = 25 * time.Second // a visible page reports every 10 seconds, and a crashed one never again
	pagesMax     = 64               // further pages are ignored
	pageIDMax    = 64               // bytes
)

// PresenceRequest is the body of POST /presence.
type PresenceRequest struct {
	Page    string `json:"page"`    // random ID of the tab, at most 64 bytes
	Visible bool   `json:"visible"` // true: the user can see the tab; this counts for 25 seconds
}

// Presence is the answer of POST /presence.
type Presence struct {
	Notifies bool `json:"notifies"` // true: the peer is in charge of notifications on this client's desktop
}

func (*Presence) Event() string { return "presence" }

func (s *Server) recordPresence(r *http.Request, req PresenceRequest) (api.Event, error) {
	if !access.IsLocalClient(r) { // the page is on another screen
		return &Presence{}, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.visible == nil {
		s.visible = map[string]time.Time{}
	}
	delete(s.visible, req.Page)
	if req.Visible && s.countVisiblePages() < pagesMax && len(req.Page) <= pageIDMax {
		s.visible[req.Page] = time.Now()
	}
	return &Presence{Notifies: s.OnDesktop.Load()}, nil
}

// WantsNotifications reports whether notifications are switched on, and no page is visible on this machine.
func (s *Server) WantsNotifications() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.Muted.Load() && s.countVisiblePages() == 0
}

// countVisiblePages also forgets silent pages. The caller holds s.mu.
func (s *Server) countVisiblePages() int {
	maps.DeleteFunc(s.visible, func(_ string, last time.Time) bool { return time.Since(last) > presenceLife })
	return len(s.visible)
}
