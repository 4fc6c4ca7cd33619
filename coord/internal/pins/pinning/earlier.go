package pinning

import (
	"context"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

// BackupOf returns what stands in for the unreadable files of a path that is pinned under a name.
func (pn *Pinner) BackupOf(group report.GroupID, name share.Name, path string) share.Backup {
	origins := pn.origins.read(ownedKey{group, name.Lookup()})

	var b share.Backup
	if last := origins.LastPath(); last != "" && isMissing(last) {
		b.MovedFrom = last
	}
	b.Earlier = func(ctx context.Context) []share.Indexed { return pn.listEarlier(ctx, group, name, origins, path) }
	return b
}

// listEarlier leaves out the versions of other folders with this name, whose files must not get into this one. A path that is gone
// is taken for an earlier place of the same folder.
func (pn *Pinner) listEarlier(ctx context.Context, group report.GroupID, name share.Name, origins Origins, path string) (list []share.Indexed) {
	versions, _ := pn.groups.Client(group).Versions(ctx, name) // after an error, the files are named as missing

	for _, v := range versions.List {
		origin := origins.PathOf(v.ID)
		isOfPath := pn.isSelf(v.By)
		if origin != "" {
			isOfPath = share.IsSamePlace(origin, path) || isMissing(origin)
		}
		if !isOfPath || v.IsRemoved {
			continue
		}

		e, err := pn.openVersion(ctx, describeEarlier(v, version{PinOptions: PinOptions{Name: name}}))
		if err != nil || len(v.Copies) == 0 {
			continue
		}
		e.LogIndex = v.Index
		e.Original = v.ParseOriginal()
		if e.Sealed != nil {
			e.Original = e.Sealed.Head.Original
		}
		list = append(list, e)
	}
	return list
}
