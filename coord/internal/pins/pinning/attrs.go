package pinning

import (
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/report"
)

// The times, modes and links of a directory reach a member after its files. A replica can replace the original only with them.

// findMemberWithoutAttrs returns a member that keeps a directory, and has answered that it lacks its attributes, or "".
func findMemberWithoutAttrs(p report.Pin, answers map[report.Peer]report.Holding) report.Peer {
	for _, member := range slices.Concat(p.Holders, p.Copies, replica.ListVolunteers(p, answers)) {
		if answers[member].AwaitsAttrs {
			return member
		}
	}
	return ""
}

// listWholeCopies returns the members that have confirmed a replica of p with all its attributes.
func listWholeCopies(p report.Pin, answers map[report.Peer]report.Holding) []report.Peer {
	if !needsAttrs(p) {
		return p.Copies
	}
	return slices.DeleteFunc(slices.Clone(p.Copies), func(member report.Peer) bool {
		x, hasAnswered := answers[member]
		return !hasAnswered || x.AwaitsAttrs
	})
}

func needsAttrs(p report.Pin) bool { return p.Kind == report.KindDir && len(p.Source.AttrsIDs()) > 0 }

// askAboutAttrs returns the answers of the members that the functions above need.
func askAboutAttrs(ctx context.Context, cl Client, p report.Pin) map[report.Peer]report.Holding {
	if p.Kind != report.KindDir {
		return nil
	}
	return cl.Holdings(ctx, []report.Pin{p})[p.ID]
}
