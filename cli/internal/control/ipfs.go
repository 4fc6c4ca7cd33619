package control

import (
	"net/http"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

// IPFSRequest is the body of POST /ipfs.
type IPFSRequest struct {
	On  *bool `json:"on,omitempty"`  // true: use the public IPFS network from the next start of this peer; left out: no change
	Now bool  `json:"now,omitempty"` // true: use it from now on, until this peer stops; shares are announced there only if "on" is true as well
	// true: the request also applies to BitTorrent's Mainline DHT, and "on" is saved as the setting internet
	Mainline bool `json:"mainline,omitempty"`
}

// IPFSSwitch reports whether this peer uses the public IPFS network.
type IPFSSwitch struct {
	On   bool `json:"on"`   // true: the network is used now
	Next bool `json:"next"` // true: it will be used after the next start of this peer
	// true: no setting decides how this peer finds others beyond its networks, so the user may be asked whether to use
	// the public IPFS network now
	Ask bool `json:"ask,omitempty"`
}

func (*IPFSSwitch) Event() string { return "ipfs" }

// switchIPFS answers POST /ipfs.
func (s *SettingsServer) switchIPFS(r *http.Request, req IPFSRequest) (_ api.Event, err error) {
	use := s.node.UseIPFS
	if req.On != nil && *req.On {
		use = s.library.UseIPFS
	}
	if req.Now {
		if err := s.connections.joinIPFS(r.Context(), use); err != nil {
			return nil, err
		}
	}
	if req.Now && req.Mainline {
		s.node.UseMainline()
	}
	answer := &IPFSSwitch{On: s.node.HasIPFS()}
	answer.Ask = s.askIPFS && !answer.On
	answer.Next = answer.On
	if s.saveIPFS != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		defer s.saves.Add(1)
		if req.Mainline && req.On != nil && s.saveInternet != nil {
			answer.Next = *req.On
			return answer, s.saveInternet(*req.On)
		}
		answer.Next, err = s.saveIPFS(req.On)
	} else if req.On != nil {
		return nil, errNoSettings
	}
	return answer, err
}
