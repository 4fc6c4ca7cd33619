package groups

import (
	"slices"

	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
)

// Rescue has the steps for a group that lacks its majority or its admins.
type Rescue struct {
	Start []coord.Peer `json:"start"` // voters or admins that are offline; the user first tries to start these
	// Command for the case that they are lost for good. If they are only disconnected, changes are lost.
	Command  string     `json:"command"`
	NeedsKey bool       `json:"needs_key,omitempty"` // true: FILE in the command stands for a file with the group's recovery key
	RunOn    coord.Peer `json:"run_on,omitempty"`    // the leader, if only the admins are missing; left out: the command is for this peer
}

// planRescue returns nil if the findings of g need no rescue, or if this peer is no member.
func planRescue(g *GroupStatus) *Rescue {
	lacksMajority := slices.ContainsFunc(g.Findings, finding.GroupWithoutLeader.Is)
	if g.Follows || (!lacksMajority && !g.NoAdmin) {
		return nil
	}

	r := &Rescue{Start: []coord.Peer{}, NeedsKey: !g.CanInvite, RunOn: g.Leader}
	for _, m := range g.Members {
		isNeeded := (lacksMajority && m.Vote == coord.Voter) || (g.NoAdmin && m.Roles.Has(coord.RoleAdmin))
		if isNeeded && !m.Up {
			r.Start = append(r.Start, m.Peer)
		}
	}

	r.Command = "p2pshare group recover --group " + fault.QuoteForShell(g.Group)
	if r.NeedsKey {
		r.Command += " --key FILE"
	}
	return r
}
