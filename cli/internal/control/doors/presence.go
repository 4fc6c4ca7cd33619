package doors

import (
	"maps"
	"net/http"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

const (
	presenceLife = 25 * time.Second // a visible page reports every 10 seconds, and a crashed one never again
	pagesMax     = 64               // further pages are ignored
	pageIDMax    = 64               // bytes
)

// PresenceRequest is the body of POST /presence.
type PresenceRequest struct {
	Page    string `json:"page"`             // random ID of the tab, at most 64 bytes
	Visible bool   `json:"visible"`          // true: the user can see the tab; this counts for 25 seconds
	Number  int    `json:"number,omitempty"` // counts the tab's reports; one that a later report has overtaken is ignored

	// Unix milliseconds at which the tab has made the report; 0: when it arrives. The tab runs on the same machine.
	At int64 `json:"at_ms,omitempty"`
}

// pageReport is the newest report of a page.
type pageReport struct {
	PresenceRequest
	at time.Time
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
	s.rememberReport(req)
	return &Presence{Notifies: s.OnDesktop.Load()}, nil
}

func (s *Server) rememberReport(req PresenceRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pages == nil {
		s.pages = map[string]pageReport{}
	}
	s.forgetSilentPages()
	last, isKnown := s.pages[req.Page]
	fits := isKnown || (len(s.pages) < pagesMax && len(req.Page) <= pageIDMax)
	if !fits || req.Number < last.Number {
		return
	}
	s.pages[req.Page] = pageReport{req, time.Now()}
	made := time.Now()
	if req.At != 0 && req.At < made.UnixMilli() {
		made = time.UnixMilli(req.At)
	}
	if (req.Visible || last.Visible) && made.After(s.seenUntil) {
		s.seenUntil = made
	}
}

// SeenUntil returns the last time at which a page was certainly visible. A page that counts as visible may have been closed
// since, or may have crashed.
func (s *Server) SeenUntil() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seenUntil
}

// WantsNotifications reports whether notifications are switched on, and no page is visible on this machine.
func (s *Server) WantsNotifications() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetSilentPages()
	for _, page := range s.pages {
		if page.Visible {
			return false
		}
	}
	return !s.Muted.Load()
}

// forgetSilentPages removes the reports that no longer count. The caller holds s.mu.
func (s *Server) forgetSilentPages() {
	maps.DeleteFunc(s.pages, func(_ string, last pageReport) bool { return time.Since(last.at) > presenceLife })
}
