package sealed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
	"golang.org/x/sync/errgroup"
)

// Versions is like Resolve, but returns all versions of the name, for each group the newest first. Sealed versions that
// this peer can't open have Indexed.Unopened. The versions of namesakes follow.
func (x *Index) Versions(ctx context.Context, group string, name share.Name) ([]share.Indexed, error) {
	pins, _ := x.sealedPins(ctx, group) // if the list is incomplete, the group answers
	if found, err := x.listVersionsAmong(ctx, group, pins, name); !errors.Is(err, errNotSealed) {
		return found, err
	}

	all, missed, missing := x.cfg.Coord.ResolveVersionsOrListMissed(ctx, group, name, selectMissedPins(pins))
	if len(missed) > 0 {
		if found, err := x.listVersionsAmong(ctx, group, slices.DeleteFunc(missed, isNoDir), name); !errors.Is(err, errNotSealed) {
			return found, err
		}
		all, missing = x.cfg.Coord.ResolveVersions(ctx, group, name)
	}

	if len(all) > 0 {
		return append(all, x.listSealedNamesakes(ctx, group, name)...), missing
	}
	if found, _ := x.openVersionsOf(ctx, x.ListOnceSealed(group, name), name, true); len(found) > 0 { // otherwise the first error says more
		return found, nil
	}
	return nil, missing
}

// listVersionsAmong is resolveAmong for Versions.
func (x *Index) listVersionsAmong(ctx context.Context, group string, pins []share.Indexed, name share.Name) ([]share.Indexed, error) {
	pins, isOwn, err := x.findSealedPins(ctx, group, pins, name)
	if err != nil {
		return nil, err
	}
	if len(pins) == 0 {
		return nil, errNotSealed
	}

	found, err := x.openVersionsOf(ctx, pins, name, isOwn)
	return append(found, x.listReadableNamesakes(ctx, group, name)...), err
}

// ListOnceSealed returns the groups and names of the sealed directories that this peer has ever pinned for a name. Members keep
// their versions for a day after they were unpinned.
func (x *Index) ListOnceSealed(group string, name share.Name) (pins []share.Indexed) {
	key, _ := x.nameKey() // nil after an error
	if key == nil {
		return nil
	}
	for _, k := range x.selectGroups(group) {
		for _, kind := range []share.Kind{share.KindDir, share.KindFile} {
			if pin := seal.PinName(*key, kind, name); !readLastVersion(x.sealedDir(k, pin)).Made.IsZero() {
				pins = append(pins, share.Indexed{Group: k.Name, Name: pin})
			}
		}
	}
	return pins
}

func (x *Index) openVersionsOf(ctx context.Context, pins []share.Indexed, name share.Name, isOwn bool) ([]share.Indexed, error) {
	var found []share.Indexed
	var errs []error
	for _, p := range pins {
		versions, err := x.cfg.Coord.ResolveVersions(ctx, p.Group, p.Name)
		opened, failures := x.openEachVersion(ctx, versions)
		for i, v := range versions {
			plain := opened[i]
			isOfName := plain.Sealed != nil && plain.Name.Lookup() == name.Lookup() && (plain.Sealed.Own || !isOwn)
			v.Unopened = x.explainUnopened(v, failures[i])
			switch {
			case isOfName:
				found = append(found, plain)
			case v.Unopened != nil:
				found = append(found, v)
			}
		}
		errs = append(errs, err)
		errs = append(errs, slices.DeleteFunc(failures, isForOthers)...)
	}
	if len(found) > 0 {
		return found, nil
	}
	return nil, errors.Join(errs...)
}

// ErrLocked: a version is sealed for other devices, so this one needs the recovery phrase. It matches share.ErrRefused.
var ErrLocked = fmt.Errorf("%w", share.ErrRefused)

// explainUnopened converts an error of Open to Indexed.Unopened. It returns nil for a version that does not count, because it is
// forged or has no copy.
func (x *Index) explainUnopened(v share.Indexed, err error) error {
	switch {
	case err == nil, len(v.Copies) == 0:
		return nil
	case errors.Is(err, seal.ErrNotReader) && x.cfg.Recovery == nil: // the phrase opens all versions of its owner
		return ErrLocked
	case errors.Is(err, seal.ErrNewVersion):
		return err
	case isForOthers(err), errors.Is(err, share.ErrRefused):
		return nil
	}
	return share.ErrUnreachable
}

// HasLocked reports whether this peer has found a pin of a group to be sealed for other devices. "" means all groups.
func (x *Index) HasLocked(ctx context.Context, group string) bool {
	pins, _ := x.sealedPins(ctx, group) // an incomplete list may still have one
	return slices.ContainsFunc(pins, func(p share.Indexed) bool { return x.IsKnownForOthers(ctx, p) })
}

// findSealedPins returns the sealed directories, unopened, that Resolve would consider for a name.
func (x *Index) findSealedPins(ctx context.Context, group string, pins []share.Indexed, name share.Name) (found []share.Indexed, isOwn bool, _ error) {
	own, err := x.filterOwnerPins(pins, name)
	if err != nil || len(own) > 0 {
		return preferMainNames(own), true, err
	}
	others, err := x.findOtherOwnersPins(ctx, group, pins, name)
	for _, p := range others {
		found = append(found, share.Indexed{Group: p.Group, Name: p.Sealed.Pin})
	}
	return found, false, err
}

// OpenVersions opens the versions of one sealed directory, and keeps their order. It leaves out those that this peer can't
// open, and those without a copy unless it has opened them before.
func (x *Index) OpenVersions(ctx context.Context, versions []share.Indexed) ([]share.Indexed, error) {
	opened, errs := x.openEachVersion(ctx, versions)
	return slices.DeleteFunc(opened, func(p share.Indexed) bool { return p.Sealed == nil }), errors.Join(slices.DeleteFunc(errs, isForOthers)...)
}

// openEachVersion returns the results of Open for each version.
func (x *Index) openEachVersion(ctx context.Context, versions []share.Indexed) ([]share.Indexed, []error) {
	opened := make([]share.Indexed, len(versions))
	errs := make([]error, len(versions))
	var g errgroup.Group
	g.SetLimit(openParallel)
	for i, v := range versions {
		g.Go(func() error {
			limit := headWait
			if len(v.Copies) == 0 { // only the device that has pinned it can answer
				limit = othersMax
			}
			ctx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			opened[i], errs[i] = x.Open(ctx, v)
			return nil
		})
	}
	g.Wait()
	return opened, errs
}

// withCompleteVersions replaces each sealed directory by its newest version that has a complete copy.
func (x *Index) withCompleteVersions(ctx context.Context, pins []share.Indexed) []share.Indexed {
	complete := slices.Clone(pins)
	var g errgroup.Group
	g.SetLimit(openParallel)
	for i, p := range pins {
		g.Go(func() error {
			found, _ := x.cfg.Coord.ResolveKnown(ctx, p.Group, p.Name) // after an error, the current version is tried
			if len(found) == 1 && found[0].IsEarlier {
				complete[i] = found[0]
			}
			return nil
		})
	}
	g.Wait()
	return complete
}

// confirmVersions is like withCompleteVersions, but asks the group as for an ordinary name, because the list of a member that
// has just started is old. It leaves out what is no longer pinned.
func (x *Index) confirmVersions(ctx context.Context, pins []share.Indexed) (confirmed []share.Indexed) {
	for _, p := range pins {
		found, err := x.cfg.Coord.Resolve(ctx, p.Group, p.Name)
		switch {
		case len(found) == 1:
			if found[0].ID == p.ID {
				found[0].At = p.At // for a second name, only the list has the date of the version
			}
			confirmed = append(confirmed, found[0])
		case !errors.Is(err, share.ErrNotFound):
			confirmed = append(confirmed, p)
		}
	}
	return confirmed
}

// confirmOpened asks the group for the current version of each opened content, and opens that version. It leaves out a content
// that this peer may no longer read. It fails if the keys of a current version can't be downloaded.
func (x *Index) confirmOpened(ctx context.Context, found []share.Indexed) (confirmed []share.Indexed, _ error) {
	for _, p := range found {
		known := p
		known.Name = p.Sealed.Pin
		known.ID = p.Sealed.ID

		for _, now := range x.confirmVersions(ctx, []share.Indexed{known}) {
			plain, err := x.Open(ctx, now)
			switch {
			case err == nil && plain.Name.Lookup() == p.Name.Lookup():
				confirmed = append(confirmed, plain)
			case now.IsEarlier || p.IsEarlier:
				confirmed = append(confirmed, p)
			case err != nil && !isForOthers(err):
				return nil, err
			}
		}
	}
	return confirmed, nil
}

// standInWait is the part of listedWait in which the members say which versions they have.
const standInWait = time.Second

// findStandIns opens an earlier version of each sealed directory whose current version is incomplete, so that lists still
// have its name.
func (x *Index) findStandIns(ctx context.Context, pins []share.Indexed) {
	short, cancel := context.WithTimeout(ctx, standInWait)
	defer cancel()
	for i, earlier := range x.withCompleteVersions(short, pins) {
		if !earlier.IsEarlier {
			continue
		}
		if plain, err := x.Open(ctx, earlier); err == nil {
			x.mu.Lock()
			x.standIns[pins[i].ID] = plain
			x.mu.Unlock()
		}
	}
}
