// Package doors has the operations that connect the web interface with the desktop. A door is a way into the web
// interface, such as a file manager's menu, that brings paths or a link along:
//
//	ui --send, --open: POST doors ──▶ page#code ──▶ POST doors/take ──▶ paths or link
//
// Any web page can start the handler of links. So this package only passes texts on, and knows neither the node nor the
// library. presence.go records whether the user sees a page, and so needs no notification.
package doors

import (
	"crypto/sha256"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/localfiles"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// The paths of the operations.
const (
	PathOpen     = "/api/v1/doors"
	PathTake     = "/api/v1/doors/take"
	PathPresence = "/api/v1/presence"
)

const (
	// Some file managers start one process for each file. A page waits until no call has come for settleTime. Until it
	// has taken the files, calls join it that are at most joinTime apart.
	settleTime = 500 * time.Millisecond
	joinTime   = 2 * time.Second

	doorLife     = 10 * time.Minute
	doorsMax     = 16 // a new door replaces the oldest
	pathsMax     = 10_000
	linkBytesMax = 8192
)

// DoorRequest is the body of POST /doors.
type DoorRequest struct {
	Paths []string `json:"paths,omitempty"` // absolute paths of the files and directories to choose for sending
	Link  string   `json:"link,omitempty"`  // untrusted text for the field Receive
	View  string   `json:"view,omitempty"`  // part of the web interface, such as "synced"; left out: the first page
}

// DoorOpened is the answer of POST /doors.
type DoorOpened struct {
	URL    string `json:"url"`              // address of the web interface with a login code, which works once
	Joined bool   `json:"joined,omitempty"` // true: the paths were added to those of an earlier call, which opens the address
}

// TakeDoorRequest is the body of POST /doors/take.
type TakeDoorRequest struct {
	Code string `json:"code"` // the login code with which the page was opened
}

// DoorContents is the answer of POST /doors/take. It is empty if the code belongs to no door.
type DoorContents struct{ DoorRequest }

func (*DoorOpened) Event() string   { return "door" }
func (*DoorContents) Event() string { return "door_contents" }

// Server answers the operations. Its zero value is ready, and it is safe for concurrent use.
type Server struct {
	Muted     atomic.Bool // the setting no_notifications
	OnDesktop atomic.Bool // this peer reaches a desktop

	mu    sync.Mutex            // guards the fields below, and the doors
	doors []*door               // oldest first
	pages map[string]pageReport // by the ID of the tab

	seenUntil time.Time // see SeenUntil
}

type door struct {
	DoorContents
	url      string
	code     [sha256.Size]byte // a digest, so that the time of a comparison reveals nothing
	lastCall time.Time
}

// Routes returns the operations. loginURL returns an address that ends with # and a new login code.
func (s *Server) Routes(loginURL func() (string, error)) []api.Route {
	return []api.Route{
		api.On("POST", PathOpen, api.Answers(func(_ *http.Request, req DoorRequest) (api.Event, error) { return s.openDoor(req, loginURL) })),
		api.On("POST", PathTake, api.Answers(s.takeDoor)),
		api.On("POST", PathPresence, api.Answers(s.recordPresence)),
	}
}

// Check returns an error if the link is malformed, or if a path can't be sent.
func (req DoorRequest) Check() error {
	if len(req.Link) > linkBytesMax || strings.ContainsFunc(req.Link, unicode.IsControl) {
		return fault.Errorf(fault.Usage, "the link is too long, or has a control character").WithHint("ask its sender for it again")
	}
	if len(req.Paths) > pathsMax {
		return fault.Errorf(fault.Usage, "got %d paths; at most %d are allowed", len(req.Paths), pathsMax).WithHint("send their folder")
	}
	for _, path := range req.Paths {
		if _, _, err := localfiles.CheckPath(path); err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) openDoor(req DoorRequest, loginURL func() (string, error)) (*DoorOpened, error) {
	if err := req.Check(); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.doors {
		if d.canJoin(req) {
			d.addPaths(req.Paths)
			return &DoorOpened{URL: d.url, Joined: true}, nil
		}
	}
	url, err := loginURL()
	if err != nil {
		return nil, err
	}
	_, code, _ := strings.Cut(url, "#")
	s.doors = append(s.doors, &door{DoorContents{req}, url, sha256.Sum256([]byte(code)), time.Now()})
	s.doors = s.doors[max(0, len(s.doors)-doorsMax):]
	return &DoorOpened{URL: url}, nil
}

// canJoin reports whether a call belongs to the same action of the user as the door: more files, or a double click.
func (d *door) canJoin(more DoorRequest) bool {
	return time.Since(d.lastCall) <= joinTime && d.Link == more.Link && d.View == more.View &&
		(d.Paths == nil) == (more.Paths == nil) && len(d.Paths)+len(more.Paths) <= pathsMax
}

func (d *door) addPaths(paths []string) {
	for _, path := range paths {
		if !slices.Contains(d.Paths, path) {
			d.Paths = append(d.Paths, path)
			d.lastCall = time.Now()
		}
	}
}

func (s *Server) takeDoor(r *http.Request, req TakeDoorRequest) (api.Event, error) {
	for {
		contents, wait := s.removeIfSettled(sha256.Sum256([]byte(req.Code)))
		if wait == 0 {
			return &contents, nil
		}
		select {
		case <-time.After(wait):
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
}

// removeIfSettled removes a door and returns its contents, or returns how long to wait for further files.
func (s *Server) removeIfSettled(code [sha256.Size]byte) (_ DoorContents, wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.doors, func(d *door) bool { return d.code == code && time.Since(d.lastCall) < doorLife })
	if i < 0 {
		return DoorContents{}, 0
	}
	d := s.doors[i]
	if wait := settleTime - time.Since(d.lastCall); wait > 0 && d.Paths != nil {
		return DoorContents{}, wait
	}
	s.doors = slices.Delete(s.doors, i, i+1)
	return d.DoorContents, 0
}
