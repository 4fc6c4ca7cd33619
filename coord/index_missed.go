package coord

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

// A member's own state is old until the leader has reached it. So a name that it does not know may belong to a sealed pin or
// version that it has missed, and the group must not learn such a name.

// missedParallel is the number of missed names that are looked up at the same time.
const missedParallel = 8

// Missed selects the versions that a caller has not seen.
type Missed struct {
	Prefix share.Name
	Match  func(group string, name share.Name, id content.ID) bool // is asked only about names with the prefix
}

// ResolveOrListMissed is like Resolve. But if this member does not know the name in a group that has missed versions, it
// returns their pins, and does not ask that group for the name.
func (c *Coord) ResolveOrListMissed(ctx context.Context, group string, name share.Name, m Missed) (found, missed []share.Indexed, _ error) {
	return c.askOrListMissed(ctx, group, name, m, (*Client).describeNewestComplete)
}

// ResolveVersionsOrListMissed is ResolveOrListMissed for ResolveVersions.
func (c *Coord) ResolveVersionsOrListMissed(ctx context.Context, group string, name share.Name, m Missed) (found, missed []share.Indexed, _ error) {
	return c.askOrListMissed(ctx, group, name, m, (*Client).describeAllVersions)
}

type askForName func(*Client, context.Context, Known, share.Name) ([]share.Indexed, error)

func (c *Coord) askOrListMissed(ctx context.Context, group string, name share.Name, m Missed, ask askForName) (found, missed []share.Indexed, err error) {
	found, err = c.resolveInGroups(ctx, group, func(ctx context.Context, k Known) ([]share.Indexed, error) {
		cl := c.Client(k.ID)
		if !cl.lacksInOwnState(name) {
			return ask(cl, ctx, k, name)
		}

		pins, err := cl.listMissedPins(ctx, k, m)
		if err != nil {
			return nil, err
		}
		if len(pins) == 0 {
			return ask(cl, ctx, k, name)
		}

		missed = append(missed, pins...)
		return nil, ErrNotFound
	})
	return found, missed, err
}

// lacksInOwnState is false if this peer is no member.
func (cl *Client) lacksInOwnState(name share.Name) (lacks bool) {
	cl.viewOwnState(func(s *pinset.State) {
		_, has := s.Resolve(name.Lookup())
		lacks = !has
	})
	return lacks
}

// listMissedPins returns the pins as the leader has them now.
func (cl *Client) listMissedPins(ctx context.Context, k Known, m Missed) ([]share.Indexed, error) {
	names, err := cl.listRecentNames(ctx, k, m)
	if err != nil {
		return nil, err
	}

	pins := make([][]share.Indexed, len(names))
	var g errgroup.Group
	g.SetLimit(missedParallel)
	for i, name := range names {
		g.Go(func() error {
			now, err := cl.readCurrent(ctx, name)
			if errors.Is(err, ErrNotFound) {
				return nil
			}
			if err == nil && m.Match(k.Name, name, now.Version.ID) {
				pins[i], err = cl.describeVersions(k, now, now.Version)
			}
			return err
		})
	}

	err = g.Wait()
	return slices.Concat(pins...), err
}

// listRecentNames returns the missed names of this member's state, and all names with the prefix that the group has changed since.
func (cl *Client) listRecentNames(ctx context.Context, k Known, m Missed) (names []share.Name, _ error) {
	own, index := cl.listOwnNames(m.Prefix)
	for _, b := range own {
		if name, err := share.ParseName(b.Name); err == nil && m.Match(k.Name, name, b.ID) {
			names = append(names, name)
		}
	}

	fresh, cancel := context.WithTimeout(ctx, freshMax)
	defer cancel()
	for change, err := range cl.Log(fresh, index, ReadOptions{}) {
		if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
			return nil, ErrNoQuorum
		}
		if err != nil {
			return nil, err
		}
		if name, err := share.ParseName(change.Subject); err == nil && strings.HasPrefix(change.Subject, string(m.Prefix)) {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return slices.Compact(names), nil
}
