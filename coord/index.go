package coord

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file lets a share.Library find the names of groups.

// freshMax is the time limit for a linearizable read. After that, the last known state is used. An election
// takes about two seconds, and a read from another continent nearly as long.
const freshMax = 3 * time.Second

// Resolve is a share.IndexFunc. It looks up a name in the group with the given local name, or in all groups
// if group is "". If a group has no quorum, the names of its last known state are used. For any other name,
// the error satisfies Unavailable.
//
// A name means its newest version of which a device that is online has a complete copy. If there is none, it means the
// current version.
func (c *Coord) Resolve(ctx context.Context, group string, name share.Name) ([]share.Indexed, error) {
	return c.resolveInGroups(ctx, group, func(ctx context.Context, k Known) ([]share.Indexed, error) {
		return c.Client(k.ID).describeNewestComplete(ctx, k, name)
	})
}

func (cl *Client) describeNewestComplete(ctx context.Context, k Known, name share.Name) ([]share.Indexed, error) {
	now, err := cl.readCurrent(ctx, name)
	if err != nil {
		return nil, err
	}
	return cl.describeVersions(k, now, cl.findNewestComplete(ctx, now))
}

// ResolveCurrent is like Resolve, but returns the version that the name is bound to, even if it has no copy.
func (c *Coord) ResolveCurrent(ctx context.Context, group string, name share.Name) ([]share.Indexed, error) {
	return c.resolveInGroups(ctx, group, func(ctx context.Context, k Known) ([]share.Indexed, error) {
		cl := c.Client(k.ID)
		now, err := cl.readCurrent(ctx, name)
		if err != nil {
			return nil, err
		}
		return cl.describeVersions(k, now, now.Version)
	})
}

// ResolveKnown is like Resolve, but does not ask the group to confirm the current version.
func (c *Coord) ResolveKnown(ctx context.Context, group string, name share.Name) ([]share.Indexed, error) {
	return c.resolveInGroups(ctx, group, func(ctx context.Context, k Known) ([]share.Indexed, error) {
		cl := c.Client(k.ID)
		b, source, age, err := cl.resolveWithSource(ctx, string(name), ReadOptions{Stale: true})
		if err != nil {
			return nil, err
		}
		now := currentVersion{Version{Binding: b, Original: source.OriginalOf(share.Name(b.Name)).String(), IsCurrent: true}, age, source}
		return cl.describeVersions(k, now, cl.findNewestComplete(ctx, now))
	})
}

// ResolveVersions is like Resolve, but returns all versions that Client.Versions lists, for each group the newest first.
func (c *Coord) ResolveVersions(ctx context.Context, group string, name share.Name) ([]share.Indexed, error) {
	return c.resolveInGroups(ctx, group, func(ctx context.Context, k Known) ([]share.Indexed, error) {
		return c.Client(k.ID).describeAllVersions(ctx, k, name)
	})
}

func (cl *Client) describeAllVersions(ctx context.Context, k Known, name share.Name) ([]share.Indexed, error) {
	versions, err := cl.Versions(ctx, name)
	if err != nil {
		return nil, err
	}
	list, err := cl.describeVersions(k, currentVersion{Freshness: versions.Freshness}, versions.List...)
	for i := range list {
		list[i].Copies, list[i].Silent = decodeMemberIDs(versions.List[i].Copies), decodeMemberIDs(versions.Silent)
	}
	return list, err
}

// describeVersions converts versions for package share. If now has a version, they stand in for that one.
func (cl *Client) describeVersions(k Known, now currentVersion, versions ...Version) (list []share.Indexed, _ error) {
	for _, v := range versions {
		name, err := share.ParseName(v.Name)
		if err != nil {
			return nil, err
		}
		e := share.Indexed{Group: k.Name, Name: name, ID: v.ID, Kind: share.Kind(v.Kind.String()), Size: v.Size, LogIndex: v.Index,
			Stale: now.Stale, Age: now.Age, Holders: cl.likelySources(v.By), By: decodeMemberID(v.By), Original: v.ParseOriginal(), At: time.UnixMilli(v.At),
			IsEarlier: !v.IsCurrent}
		if now.IsCurrent && !v.IsCurrent {
			e.IncompleteAt = time.UnixMilli(now.At)
		}
		list = append(list, e)
	}
	return list, nil
}

// resolveInGroups calls resolve for the group with the given local name, or for all groups.
func (c *Coord) resolveInGroups(ctx context.Context, group string, resolve func(context.Context, Known) ([]share.Indexed, error)) (_ []share.Indexed, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)
	groups := c.Known()
	if group != "" {
		k, err := c.FindKnown(group)
		if err != nil {
			return nil, report.Explainf(share.ErrNotFound, "unknown group %q", share.Escape(group))
		}
		groups = []Known{k}
	}
	var found []share.Indexed
	var silent []string
	var unasked error
	for _, k := range groups {
		if !k.Follows && c.isFormerMember(k.ID) && group == "" {
			continue
		}
		entries, err := resolve(ctx, k)
		switch {
		case errors.Is(err, ErrNotFound):
			continue
		case Unavailable(err):
			silent = append(silent, k.Name)
			unasked = fmt.Errorf("group %s: %w", share.Escape(k.Name), err)
			continue
		case err != nil:
			return nil, fmt.Errorf("group %s: %w", share.Escape(k.Name), err)
		}
		found = append(found, entries...)
	}
	if len(found) == 0 && unasked != nil {
		if group == "" {
			unasked = &report.SilentGroupsError{Groups: silent, Err: fmt.Errorf("%w: %w", share.ErrMustKnow, unasked)}
		}
		return nil, unasked
	}
	if len(found) == 0 && group != "" {
		return nil, report.Explainf(share.ErrNotFound, "the group has no such name")
	}
	return found, nil
}

// decodeMemberID returns the ID of a member, or "" if it is invalid.
func decodeMemberID(p Peer) peer.ID {
	id, _ := peer.Decode(string(p))
	return id
}

func decodeMemberIDs(members []Peer) (ids []peer.ID) {
	for _, p := range members {
		ids = append(ids, decodeMemberID(p))
	}
	return ids
}

// Search is a share.SearchIndexFunc. It searches the pins of all groups that this peer is a member of or
// follows. It uses the locally known state, without a quorum. If a group fails, the others are still
// searched, and the error is returned at the end.
func (c *Coord) Search(ctx context.Context, match func(share.Name, int64) bool, found func(share.Indexed)) (err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	var errs []error
	for _, k := range c.Known() {
		errs = append(errs, c.SearchGroup(ctx, k, match, found))
	}
	return errors.Join(errs...)
}

// SearchGroup is like Search for one group. It also returns an error if only a part of the group's list is
// known.
func (c *Coord) SearchGroup(ctx context.Context, k Known, match func(share.Name, int64) bool, found func(share.Indexed)) (err error) {
	return c.SearchPrefix(ctx, k, "", match, found)
}

// SearchPrefix is like SearchGroup, but faster if match only accepts names that have more after this prefix.
func (c *Coord) SearchPrefix(ctx context.Context, k Known, prefix share.Name, match func(share.Name, int64) bool, found func(share.Indexed)) (err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	if !k.Follows && c.isFormerMember(k.ID) {
		return nil
	}
	cl := c.Client(k.ID)
	for page, err := range cl.pinPagesWithPrefix(ctx, prefix, ReadOptions{Stale: true}) {
		if err != nil {
			return fmt.Errorf("group %s: %w", share.Escape(k.Name), err)
		}
		for _, p := range page.Pins {
			for i, text := range p.Names {
				name, err := share.ParseName(text)
				if err != nil || !match(name, p.Size) {
					continue
				}
				found(share.Indexed{Group: k.Name, Name: name, ID: p.ID, Kind: share.Kind(p.Kind.String()), Size: p.Size,
					LogIndex: p.Index, Stale: true, Age: page.Age, Holders: cl.likelySources(p.By), By: decodeMemberID(p.By), At: p.DateOf(i)})
			}
		}
		if page.Cut {
			return fmt.Errorf("group %s does not answer, and this device has only stored a part of its list: %w", share.Escape(k.Name), ErrUnreachable)
		}
	}
	return nil
}
