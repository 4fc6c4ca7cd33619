package pinning

import (
	"cmp"
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// The group's state has only the latest bindings of a name. This file finds the devices that rely on a name. If the answer may lie
// before those bindings, it asks the members for their versions.

// readPinnersHistory returns the history of a name, at least as far back as the name has had this content.
func readPinnersHistory(ctx context.Context, cl Client, name string, id content.ID) []report.Binding {
	history := cl.History(name)
	isOther := func(b report.Binding) bool { return !b.ID.IsZero() && b.ID != id }
	if !replica.MayBeCut(history) || slices.ContainsFunc(history, isOther) {
		return history
	}

	versions, _ := cl.Versions(ctx, share.Name(name)) // after an error, the version still stays as an earlier one
	return extendHistory(history, versions)
}

// extendHistory appends the bindings and unpins that the members know from before a history.
func extendHistory(history []report.Binding, versions report.Versions) []report.Binding {
	earlier := slices.Clone(versions.Unpins)
	for _, v := range versions.List {
		if v.By != "" {
			earlier = append(earlier, v.Binding)
		}
	}

	oldest := history[len(history)-1]
	earlier = slices.DeleteFunc(earlier, func(b report.Binding) bool { return b.Index >= oldest.Index })
	slices.SortFunc(earlier, func(a, b report.Binding) int { return cmp.Compare(b.Index, a.Index) })
	return slices.Concat(history, earlier)
}
