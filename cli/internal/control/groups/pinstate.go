package groups

import (
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
)

// PinState is the state of a pin's replicas.
type PinState struct {
	State    string  `json:"state"`           // state for users, such as "ok 3/3" or "copying 62 %"
	Health   string  `json:"health"`          // state for programs
	Verified int     `json:"verified"`        // number of verified replicas
	Wanted   int     `json:"wanted"`          // number of replicas that the pin asks for
	Done     int64   `json:"done"`            // stored bytes of all requested replicas
	Total    int64   `json:"total"`           // bytes of all requested replicas when they are complete
	Left     float64 `json:"eta_s,omitempty"` // estimated seconds until all replicas are complete; 0: unknown

	DiskFull coord.Peer `json:"disk_full,omitempty"` // member that should store a replica, but has no free disk space; left out: none

	DiskBroken coord.Peer `json:"disk_broken,omitempty"` // member that should store a replica, but its disk fails, is read-only or is not mounted; left out: none
}

func pinState(h coord.PinHealth) PinState {
	return PinState{h.String(), string(h.Health), h.Verified, h.Wanted, h.Done, h.Total, h.Left, h.DiskFull, h.DiskBroken}
}

// reportLeftOut reports the files that were left out of pins, because a pin without --wait has already returned.
func (s *Server) reportLeftOut() (findings []api.Finding) {
	if s.pinner == nil {
		return nil
	}
	for group, path := range s.pinner.ListLeftOut {
		findings = append(findings, finding.PinLacksFile.About(share.Escape(group)).Report(share.Values{"path": path}))
	}
	return findings
}
