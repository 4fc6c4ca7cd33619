package sealed

import (
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/share"
)

// A sealed pin and an ordinary one may have the same name for a reader, for example because a folder was encrypted from its second
// version on. Resolve chooses one of them. The other is its namesake, whose versions are listed and downloaded under that name too.

// ListPinsCalled returns the names in a group of the pins that this peer can read under a name. The members do not learn it.
func (x *Index) ListPinsCalled(ctx context.Context, group string, name share.Name) (pins []share.Name) {
	for _, p := range x.listSealedCalled(ctx, group, name) {
		pins = append(pins, p.Name)
	}
	if x.hasUnsealedPin(ctx, group, name) {
		pins = append(pins, name)
	}
	return pins
}

// listSealedCalled returns the groups and names of the sealed directories that this peer opens as name.
func (x *Index) listSealedCalled(ctx context.Context, group string, name share.Name) (pins []share.Indexed) {
	for _, p := range x.Listed(ctx, group) {
		if p.Name.Lookup() == name.Lookup() {
			pins = append(pins, share.Indexed{Group: p.Group, Name: p.Sealed.Pin})
		}
	}
	return pins
}

// listReadableNamesakes returns the versions of the ordinary pins that a sealed one hides. A recovery phrase restores none.
func (x *Index) listReadableNamesakes(ctx context.Context, group string, name share.Name) (versions []share.Indexed) {
	for _, k := range x.selectGroups(group) {
		if x.cfg.Recovery == nil && x.hasUnsealedPin(ctx, k.Name, name) {
			found, _ := x.cfg.Coord.ResolveVersions(ctx, k.Name, name) // the sealed pin reports a problem of the group
			versions = append(versions, found...)
		}
	}
	return x.markAsNamesakes(versions)
}

// listSealedNamesakes returns the versions of the sealed pins that an ordinary one hides.
func (x *Index) listSealedNamesakes(ctx context.Context, group string, name share.Name) []share.Indexed {
	versions, _ := x.openVersionsOf(ctx, x.listSealedCalled(ctx, group, name), name, false) // the ordinary pin reports a problem of the group
	return x.markAsNamesakes(slices.DeleteFunc(versions, func(v share.Indexed) bool { return v.Unopened != nil }))
}

// markAsNamesakes keeps other writers from deciding what a name means at some time.
func (x *Index) markAsNamesakes(versions []share.Indexed) []share.Indexed {
	for i, v := range versions {
		versions[i].IsEarlier = true
		versions[i].NeedsID = v.By != x.cfg.Node.ID()
	}
	return versions
}
