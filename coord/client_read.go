package coord

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/follower"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

// ReadOptions select how current an answer must be.
type ReadOptions struct {
	// Stale allows outdated answers, which need no quorum. If this peer is a member, it answers from its own
	// state. Without Stale, reads are linearizable.
	Stale bool
	// Local, together with Stale, makes Client.Resolve use only the cached answers of a followed group,
	// without asking a member.
	Local bool
}

func (o ReadOptions) readMode() wire.ReadMode {
	if o.Stale {
		return wire.ReadStale
	}
	return wire.ReadFresh
}

// staleWait is the time limit for a stale read of a followed group. It is short because a cached answer can
// be used instead.
const staleWait = 1500 * time.Millisecond

// sendReadRequest is like sendWithRetries, but has a shorter timeout if the cache of a followed group can
// answer instead.
func (cl *Client) sendReadRequest(ctx context.Context, r wire.Request) (wire.Answer, error) {
	if cl.groupFollower() != nil && r.Read == wire.ReadStale {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, staleWait)
		defer cancel()
	}
	return cl.sendWithRetries(ctx, r)
}

// Resolve returns the binding of a name. Error: ErrNotFound.
func (cl *Client) Resolve(ctx context.Context, name string, o ReadOptions) (Binding, Freshness, error) {
	b, _, f, err := cl.resolveWithSource(ctx, name, o)
	return b, f, err
}

// OriginalOf returns the modes and times of a name as far as this peer knows them, or the zero value.
func (cl *Client) OriginalOf(ctx context.Context, name share.Name) share.Original {
	_, source, _, _ := cl.resolveWithSource(ctx, string(name), ReadOptions{Stale: true})
	return source.OriginalOf(name)
}

// resolveWithSource is like Resolve, and also returns the source of the pin, or nil.
func (cl *Client) resolveWithSource(ctx context.Context, name string, o ReadOptions) (Binding, *Source, Freshness, error) {
	if err := cl.c.life.Err(); err != nil {
		return Binding{}, nil, Freshness{}, err
	}
	lookup, err := share.LookupForm(name)
	if err != nil {
		return Binding{}, nil, Freshness{}, err
	}
	f := cl.groupFollower()
	if f != nil && o.Local {
		b, fresh, err := f.Resolve(lookup)
		return b, nil, fresh, err
	}
	a, err := cl.sendReadRequest(ctx, wire.Request{Op: wire.OpResolve, Lookup: lookup, Read: o.readMode()})
	if f != nil && o.Stale && Unavailable(err) {
		b, fresh, kept := f.Resolve(lookup)
		if errors.Is(kept, follower.ErrNotCached) {
			kept = err
		}
		return b, nil, fresh, kept
	}
	if err == nil && a.Binding == nil {
		err = errors.New("the member's answer has no binding")
	}
	if f != nil && !a.Stale && (err == nil || errors.Is(err, ErrNotFound)) && !o.Stale {
		f.CacheName(lookup, a.Binding, a.Index)
	}
	if err != nil {
		return Binding{}, nil, a.Freshness(), err
	}
	return *a.Binding, cmp.Or(a.Pin, &Pin{}).Source, a.Freshness(), nil
}

type PinPage struct {
	Pins []Pin
	Freshness
	Cut bool // the pins come from the cache, which has only the beginning of the group's list
}

// Pins yields the pins, sorted by content ID: see PinPages.
func (cl *Client) Pins(ctx context.Context, o ReadOptions) iter.Seq2[Pin, error] {
	return flattenPinPages(cl.PinPages(ctx, o))
}

func flattenPinPages(pages iter.Seq2[PinPage, error]) iter.Seq2[Pin, error] {
	return func(yield func(Pin, error) bool) {
		for page, err := range pages {
			if err != nil {
				yield(Pin{}, err)
				return
			}
			for _, p := range page.Pins {
				if !yield(p, nil) {
					return
				}
			}
		}
	}
}

// PinPages yields the pins in pages, sorted by content ID. Each page has the state at the time of its
// request. Without an error there is at least one page.
func (cl *Client) PinPages(ctx context.Context, o ReadOptions) iter.Seq2[PinPage, error] {
	return cl.pinPages(ctx, o, false)
}

// pinPages is PinPages. If forCache is true, it ends when the cache of a followed group is full.
func (cl *Client) pinPages(ctx context.Context, o ReadOptions, forCache bool) iter.Seq2[PinPage, error] {
	return func(yield func(PinPage, error) bool) {
		cached := false
		var after content.ID
		f := cl.groupFollower()
		list := follower.PinList{}
		index := uint64(0)
		for first := true; ; first = false {
			a, err := cl.sendReadRequest(ctx, wire.Request{Op: wire.OpPins, ID: &after, Read: o.readMode()})
			if f != nil && o.Stale && first && Unavailable(err) {
				if pins, fresh, cut, cached := f.Pins(); cached {
					yield(PinPage{Pins: pins, Freshness: fresh, Cut: cut}, nil)
					return
				}
			}
			if err != nil {
				yield(PinPage{}, err)
				return
			}
			if first {
				index = a.Index
			}
			for _, p := range a.Pins {
				if bytes.Compare(p.ID[:], after[:]) <= 0 {
					yield(PinPage{}, errors.New("the member's answer is not in order"))
					return
				}
				after = p.ID
				list.Add(p)
			}
			last := !a.More || len(a.Pins) == 0
			if f != nil && !o.Stale && !cached && (last || list.Full()) {
				cached = true
				if err := f.CachePins(list, index); err != nil {
					cl.c.log.Warn("caching the pins of a followed group failed", "err", err)
				}
			}
			if !yield(PinPage{Pins: a.Pins, Freshness: a.Freshness()}, nil) || last || (cached && forCache) {
				return
			}
		}
	}
}

// Status returns the status of this peer if it is a member, otherwise that of any member. It needs no quorum.
func (cl *Client) Status(ctx context.Context) (Status, Freshness, error) {
	f := cl.groupFollower()
	a, err := cl.sendReadRequest(ctx, wire.Request{Op: wire.OpStatus})
	if f != nil && Unavailable(err) {
		if st, fresh, cached := f.Status(); cached {
			return st, fresh, nil
		}
	}
	if err == nil && a.Status == nil {
		err = errors.New("the member's answer has no status")
	}
	if err != nil {
		return Status{}, Freshness{}, err
	}
	if f != nil {
		f.CacheStatus(*a.Status)
	}
	return *a.Status, a.Freshness(), nil
}

// Members returns the members, sorted by peer ID. Large groups take several requests. The Freshness is from
// the first answer.
func (cl *Client) Members(ctx context.Context, o ReadOptions) ([]Member, Freshness, error) {
	var all []Member
	var first Freshness
	var after Peer
	f := cl.groupFollower()
	for {
		a, err := cl.sendReadRequest(ctx, wire.Request{Op: wire.OpMembers, Peer: after, Read: o.readMode()})
		if f != nil && o.Stale && after == "" && Unavailable(err) {
			if members, fresh, cached := f.Members(); cached {
				return members, fresh, nil
			}
		}
		if err != nil {
			return nil, a.Freshness(), err
		}
		if after == "" {
			first = a.Freshness()
		}
		for _, m := range a.Members {
			if m.Peer <= after || len(all) == pinset.MembersMax {
				return nil, first, errors.New("the member's answer is not in order, or too long")
			}
			all = append(all, m)
			after = m.Peer
		}
		if !a.More || len(a.Members) == 0 {
			if f != nil && !o.Stale {
				f.CacheMembers(all)
			}
			return all, first, nil
		}
	}
}

// AnyMemberStoresNothing reports whether any member stores no replicas, as far as this peer knows.
func (cl *Client) AnyMemberStoresNothing(ctx context.Context) bool {
	members, _, err := cl.Members(ctx, ReadOptions{Stale: true})
	return err == nil && slices.ContainsFunc(members, func(m Member) bool { return m.NoStore })
}

// History returns the latest bindings of a name, newest first, as far as this member knows. A removal has no content
// ID. If this peer is no member, there are none.
func (cl *Client) History(name string) (list []Binding) {
	if lookup, err := share.LookupForm(name); err == nil {
		cl.viewOwnState(func(s *pinset.State) { list = s.History(lookup) })
	}
	return list
}

// Removed returns the last binding of a content that was unpinned, as far as this member knows.
func (cl *Client) Removed(id content.ID) (last Binding, found bool) {
	cl.viewOwnState(func(s *pinset.State) { last, found = s.Removed(id) })
	return last, found
}

// viewOwnState calls a function with this member's state, unless this peer is no member.
func (cl *Client) viewOwnState(view func(*pinset.State)) {
	if g, err := cl.c.groupByID(cl.group); err == nil {
		g.viewState(view)
	}
}

// MayRead reports whether a peer may read the group's state, as far as this member knows. The peer does not have
// to be a member. If this peer is no member, the result is false.
func (cl *Client) MayRead(p peer.ID) (may bool) {
	cl.viewOwnState(func(s *pinset.State) { may = s.MayRead(pinset.Peer(p.String())) })
	return may
}

// IsPinnedWith reports whether a group of this peer and p has pinned the content, as far as this member knows.
func (c *Coord) IsPinnedWith(p peer.ID, id content.ID) (found bool) {
	for _, g := range c.Groups() {
		g.viewState(func(s *pinset.State) {
			_, isMember := s.Member(pinset.Peer(p.String()))
			_, isPinned := s.Pin(id)
			found = found || (isMember && isPinned)
		})
	}
	return found
}

// Log yields the changes after a log index, oldest first. The group keeps the last 10,000 changes.
func (cl *Client) Log(ctx context.Context, after uint64, o ReadOptions) iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		for {
			a, err := cl.sendWithRetries(ctx, wire.Request{Op: wire.OpLog, After: after, Read: o.readMode()})
			if err != nil {
				yield(Change{}, err)
				return
			}
			for _, c := range a.Changes {
				if c.Index <= after {
					yield(Change{}, errors.New("the member's answer is not in order"))
					return
				}
				after = c.Index
				if !yield(Change(c), nil) {
					return
				}
			}
			if !a.More || len(a.Changes) == 0 {
				return
			}
		}
	}
}

func (cl *Client) StatusOf(ctx context.Context, p peer.ID) (Status, error) {
	if err := cl.c.life.Err(); err != nil {
		return Status{}, err
	}
	to := cl.memberAddrInfo(p)
	_, o := cl.listMembersToAsk()
	a, err := cl.askMember(ctx, to, o, wire.Request{Op: wire.OpStatus})
	err = cmp.Or(err, a.Err())
	if err == nil && a.Status == nil {
		err = errors.New("the member's answer has no status")
	}
	if err != nil {
		return Status{}, err
	}
	return *a.Status, nil
}

// PinsOf returns the pins with the given IDs, at most 500, in the same order. It leaves out IDs that are not
// pinned. If explain is set, each pin also lists the members that would take over if a member with a replica
// failed.
func (cl *Client) PinsOf(ctx context.Context, ids []content.ID, o ReadOptions, explain bool) (pins []Pin, _ Freshness, _ error) {
	for {
		a, err := cl.sendReadRequest(ctx, wire.Request{Op: wire.OpPins, IDs: ids, Read: o.readMode(), Explain: explain})
		if err != nil {
			return nil, a.Freshness(), err
		}

		for _, p := range a.Pins {
			i := slices.Index(ids, p.ID)
			if i < 0 {
				return nil, a.Freshness(), fmt.Errorf("the member's answer has a pin that was not asked for")
			}
			ids = ids[i+1:]
		}
		pins = append(pins, a.Pins...)

		// A member ends a long answer without a sign, so only an empty one shows that the rest is not pinned.
		if len(a.Pins) == 0 || len(ids) == 0 {
			return pins, a.Freshness(), nil
		}
	}
}

// WeakestPins returns some of the pins that lack replicas, the worst first.
func (cl *Client) WeakestPins(ctx context.Context) ([]Pin, error) {
	a, err := cl.sendReadRequest(ctx, wire.Request{Op: wire.OpPins, Weakest: true})
	return a.Pins, err
}

// Holdings asks the members that store some pins, or should store them, about their replicas. Members that do
// not answer within 2 seconds are left out. If no member stores a pin or should store it, Holdings asks all
// members about this pin, because one of them may share the content. So it does if one may stand in for a silent holder.
func (cl *Client) Holdings(ctx context.Context, pins []Pin) map[content.ID]map[Peer]Holding {
	var all []Peer
	to, _ := cl.listMembersToAsk()
	for _, m := range to {
		all = append(all, Peer(m.ID.String()))
	}
	var newest uint64
	for _, p := range pins {
		newest = max(newest, p.Index)
	}

	found := map[content.ID]map[Peer]Holding{}
	cl.collectHoldings(ctx, wire.PollWait, idsToAskPerMember(pins, all), newest, found)
	cl.collectHoldings(ctx, standInWait, idsToAskStandIns(pins, all, found), newest, found)
	return found
}

// standInWait is short, because many of the members that could stand in are offline themselves.
const standInWait = 500 * time.Millisecond

// collectHoldings adds the answers that come in time to found.
func (cl *Client) collectHoldings(ctx context.Context, wait time.Duration, ask map[Peer][]content.ID, newestPin uint64, found map[content.ID]map[Peer]Holding) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()

	var mu sync.Mutex
	var tasks errgroup.Group
	tasks.SetLimit(wire.PollsMax)
	for p, ids := range ask {
		for part := range slices.Chunk(ids, wire.PageMax) {
			tasks.Go(func() error {
				list := cl.askReplicaStatus(ctx, p, part, newestPin)
				mu.Lock()
				defer mu.Unlock()
				for i, x := range list {
					if found[part[i]] == nil {
						found[part[i]] = map[Peer]Holding{}
					}
					found[part[i]][p] = x
				}
				return nil
			})
		}
	}
	tasks.Wait()
}

// idsToAskStandIns returns the content for which each member may stand in, because a holder without a replica has not answered,
// or can't store one.
func idsToAskStandIns(pins []Pin, allMembers []Peer, answers map[content.ID]map[Peer]Holding) map[Peer][]content.ID {
	ask := map[Peer][]content.ID{}
	for _, p := range pins {
		owners := slices.Concat(p.Copies, p.Unknown, p.Absent)
		isSilent := func(member Peer) bool {
			_, hasAnswered := answers[p.ID][member]
			return !hasAnswered && !slices.Contains(owners, member)
		}
		isOff := func(holder Peer) bool { return isSilent(holder) || replica.CannotStore(answers[p.ID][holder]) }
		if len(p.Copies) >= p.Wanted || !slices.ContainsFunc(p.Holders, isOff) {
			continue
		}

		for _, m := range allMembers {
			if isSilent(m) && !slices.Contains(p.Holders, m) {
				ask[m] = append(ask[m], p.ID)
			}
		}
	}
	return ask
}

// idsToAskPerMember returns the content to ask each member about. If no member stores a pin or is planned to store
// it, all members are asked about it. So they are if some may volunteer for it.
func idsToAskPerMember(pins []Pin, allMembers []Peer) map[Peer][]content.ID {
	ask := map[Peer][]content.ID{}
	for _, p := range pins {
		members := slices.Concat(p.Copies, p.Unknown, p.Holders)
		if len(members) == 0 || (p.Lack == "room" && p.Kind == KindDir) {
			members = slices.Clone(allMembers)
		}
		slices.Sort(members)
		for _, m := range slices.Compact(members) {
			ask[m] = append(ask[m], p.ID)
		}
	}
	return ask
}

// askReplicaStatus asks one member about its replicas. It returns nil if there is no valid answer.
func (cl *Client) askReplicaStatus(ctx context.Context, p Peer, ids []content.ID, newestPin uint64) []Holding {
	id, err := peer.Decode(string(p))
	if err != nil {
		return nil
	}
	_, o := cl.listMembersToAsk()
	a, err := cl.askMember(ctx, cl.memberAddrInfo(id), o, wire.Request{Op: wire.OpHolding, IDs: ids, After: newestPin})
	if err != nil || a.Err() != nil || len(a.Holding) != len(ids) {
		return nil
	}
	return a.Holding
}
