package control

import (
	"cmp"
	"encoding/json"
	"net/http"
	"path/filepath"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// LastAudience is the answer of GET and POST /shares/last-audience. It is the audience that the user has last chosen for new shares
// in the web interface. It has no effect on other requests.
type LastAudience struct {
	Choice string `json:"choice"` // people, by_link, lan_only or everybody
}

func (*LastAudience) Event() string { return "last_audience" }

// LastAudienceRequest is the body of POST /shares/last-audience.
type LastAudienceRequest struct {
	Choice string `json:"choice,omitempty"` // people, by_link, lan_only or everybody
	// true: a browser has stored this choice for an earlier release, so it counts only if it is stricter
	IfStricter bool `json:"if_stricter,omitempty"`
}

const (
	audienceDefault  = "by_link"
	audienceUnchosen = ""
)

// rankAudience returns a higher number for a stricter choice, and -1 for an unknown one. The default ranks below lan_only, because
// it would take the shares of a person who has chosen that beyond the local network.
func rankAudience(choice string) int {
	return slices.Index([]string{"everybody", audienceUnchosen, "lan_only", "by_link", "people"}, choice)
}

// lastAudienceServer owns the file with the last audience.
type lastAudienceServer struct {
	path string
	mu   sync.Mutex // held while a choice is compared with the file, and saved
}

func newLastAudienceServer(home string) *lastAudienceServer {
	return &lastAudienceServer{path: filepath.Join(home, health.LastAudienceFile)}
}

func (s *lastAudienceServer) routes() []api.Route {
	return []api.Route{
		api.On("GET", pathLastAudience, api.Objects(s.getLastAudience)),
		api.On("POST", pathLastAudience, api.Answers(s.setLastAudience)),
	}
}

func (s *lastAudienceServer) getLastAudience(*http.Request) (*LastAudience, error) {
	return &LastAudience{Choice: cmp.Or(s.loadLastAudience(), audienceDefault)}, nil
}

func (s *lastAudienceServer) loadLastAudience() string {
	last, _ := osfile.LoadJSON[LastAudience](s.path, api.BodyMax) // status reports a damaged file
	if rankAudience(last.Choice) < 0 {
		return audienceUnchosen
	}
	return last.Choice
}

func (s *lastAudienceServer) setLastAudience(r *http.Request, req LastAudienceRequest) (api.Event, error) {
	if req.Choice == audienceUnchosen || rankAudience(req.Choice) < 0 {
		return nil, fault.Errorf(fault.Usage, "choice must be people, by_link, lan_only or everybody")
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if req.IfStricter && rankAudience(req.Choice) <= rankAudience(s.loadLastAudience()) {
		return s.getLastAudience(r)
	}

	last := &LastAudience{Choice: req.Choice}
	data, _ := json.Marshal(last) // strings always encode
	if err := osfile.WriteFile(s.path, data); err != nil {
		return nil, err
	}
	return last, nil
}
