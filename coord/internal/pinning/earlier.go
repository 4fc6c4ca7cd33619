package pinning

import (
	"context"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

// ListEarlier is share.Backup.Earlier for a path that is pinned under a name. A name may also have versions of other folders, whose
// files must not get into this one.
func (pn *Pinner) ListEarlier(ctx context.Context, group report.GroupID, name share.Name, path string) (list []share.Indexed) {
	versions, _ := pn.groups.Client(group).Versions(ctx, name) // after an error, the files are named as missing
	origins := pn.origins.read(ownedKey{group, name.Lookup()})

	for _, v := range versions.List {
		origin := origins.PathOf(v.ID)
		isOfPath := (origin == "" && pn.isSelf(v.By)) || (origin != "" && share.IsSamePlace(origin, path))
		if !isOfPath || v.IsRemoved {
			continue
		}

		e, err := pn.openVersion(ctx, describeEarlier(v, version{PinOptions: PinOptions{Name: name}}))
		if err != nil || len(v.Copies) == 0 {
			continue
		}
		e.Original = v.ParseOriginal()
		if e.Sealed != nil {
			e.Original = e.Sealed.Head.Original
		}
		list = append(list, e)
	}
	return list
}
