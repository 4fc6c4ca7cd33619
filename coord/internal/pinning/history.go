package pinning

import (
	"cmp"
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/replica"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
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

// findOwnerOfEarlier returns another device that loses an earlier version when a name is unpinned, or "".
func (pn *Pinner) findOwnerOfEarlier(ctx context.Context, cl Client, name string) report.Peer {
	history := cl.History(name)
	losesVersion := func(b report.Binding) bool {
		isOfOther := b.By != "" && !pn.isSelf(b.By)
		return isOfOther && b.ID != history[0].ID && !isPinned(ctx, cl, b.ID)
	}

	endsSearch := func(b report.Binding) bool { return b.ID.IsZero() || losesVersion(b) }
	var versions report.Versions
	var err error
	i := slices.IndexFunc(history, endsSearch)
	if i < 0 && replica.MayBeCut(history) {
		versions, err = cl.Versions(ctx, share.Name(name))
		versions.List = slices.DeleteFunc(versions.List, func(v report.Version) bool { return v.IsRemoved })
		history = extendHistory(history, versions)
		i = slices.IndexFunc(history, endsSearch)
	}

	switch {
	case i >= 0 && history[i].ID.IsZero():
		return ""
	case i >= 0:
		return history[i].By
	}
	if err == nil && len(versions.Silent) == 0 {
		return ""
	}
	return pn.findOtherKeeper(ctx, cl, share.Name(name)) // a silent member may have further versions of that device
}

// isPinned is false after an error.
func isPinned(ctx context.Context, cl Client, id content.ID) bool {
	pins, err := cl.PinsOf(ctx, []content.ID{id}, wire.ReadStale)
	return err == nil && len(pins) > 0
}

// findOtherKeeper returns another member for which a version of a name is kept under a second name, or "".
func (pn *Pinner) findOtherKeeper(ctx context.Context, cl Client, name share.Name) report.Peer {
	members, _ := cl.Members(ctx, wire.ReadStale) // empty after an error
	for second := range listKept(cl, name) {
		if keeper := findKeeper(members, second); keeper != "" && !pn.isSelf(keeper) {
			return keeper
		}
	}
	return ""
}
