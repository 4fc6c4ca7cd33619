package control

import (
	"context"
	"net/http"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
)

// This file is about a network of one's own: joining it, and what doctor says about it.

// JoinRequest is the body of POST /network.
type JoinRequest struct {
	Line    string `json:"line"`               // the line that a bootstrap peer has printed, or its HOST:PORT; empty: use no bootstrap peer
	TryOnly bool   `json:"try_only,omitempty"` // true: do not save it
}

// NetworkSaved is the answer of POST /network. The peer uses the saved settings after POST /restart.
type NetworkSaved struct {
	Settings
	Problem  *api.Obstacle `json:"problem,omitempty"`  // why a bootstrap peer has not answered; left out: all have answered
	Answered []string      `json:"answered,omitempty"` // the bootstrap peers that have answered: multiaddrs that end in /p2p/PEERID

	Groups []NetworkGroup `json:"groups,omitempty"` // if the line changes the network key: the groups whose other members also need it
}

// NetworkGroup is a group that works only between devices with the same network key.
type NetworkGroup struct {
	Group   string          `json:"group"`   // local name of the group
	Members []NetworkMember `json:"members"` // the other members
}

// NetworkMember is a member of a NetworkGroup.
type NetworkMember struct {
	Peer  peer.ID `json:"peer"`
	Alias string  `json:"alias,omitempty"` // last known name that the member gave itself; untrusted text: escape it before showing
}

func (*NetworkSaved) Event() string { return "network" }

// JoinAttempt is the result of Config.TryNetwork.
type JoinAttempt struct {
	Answered []peer.AddrInfo
	Silent   *fault.Error   // why a bootstrap peer has not answered, or nil
	Save     func() error   // saves the line
	Groups   []coord.Roster // see NetworkSaved.Groups
}

// joinNetwork answers POST /network.
func (s *SettingsServer) joinNetwork(r *http.Request, req JoinRequest) (api.Event, error) {
	if s.tryNetwork == nil {
		return nil, errNoSettings
	}
	attempt, err := s.tryNetwork(r.Context(), req.Line)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.saves.Add(1)
	if !req.TryOnly {
		if err := attempt.Save(); err != nil {
			return nil, err
		}
	}
	now, err := s.describeSettings(r)
	if err != nil {
		return nil, err
	}
	saved := &NetworkSaved{Settings: *now, Groups: s.describeNetworkGroups(attempt.Groups)}
	for _, p := range attempt.Answered {
		saved.Answered = append(saved.Answered, FullAddrs(p)...)
	}
	if e := attempt.Silent; e != nil {
		silent := finding.BootstrapAbsent.Because(finding.Cause{Key: e.Key, Text: e.Message, Remedy: e.Hint})
		saved.Problem = new(finding.AsObstacle(silent.Report(nil)))
	}
	return saved, nil
}

func (s *SettingsServer) describeNetworkGroups(rosters []coord.Roster) (all []NetworkGroup) {
	aliases := s.aliases.All()
	for _, r := range rosters {
		g := NetworkGroup{Group: r.Name}
		for _, p := range r.Members {
			g.Members = append(g.Members, NetworkMember{Peer: p, Alias: aliases[p]})
		}
		all = append(all, g)
	}
	return all
}

// JoinNetwork makes the peer try the line of a bootstrap peer.
func (c *Client) JoinNetwork(ctx context.Context, req JoinRequest) (*NetworkSaved, error) {
	return api.Call[*NetworkSaved](ctx, c.Client, http.MethodPost, pathNetwork, req)
}
