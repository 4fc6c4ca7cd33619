package coord

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// The group's state says which version a name has now. Which earlier ones exist is not in the state, so the members are asked.

// versionsWait is how long the members have to answer. It is longer than other polls, because a reader gets an earlier
// version if those with the current one are too slow.
const versionsWait = 4 * time.Second

// currentVersion is the version that a name is bound to. Its Version is zero if the name is not pinned.
type currentVersion struct {
	Version
	Freshness
	source *Source
}

// readCurrent uses the last known state if the group has no quorum.
func (cl *Client) readCurrent(ctx context.Context, name share.Name) (currentVersion, error) {
	fresh, cancel := context.WithTimeout(ctx, freshMax)
	defer cancel()
	b, source, f, err := cl.resolveWithSource(fresh, string(name), ReadOptions{})
	if Unavailable(err) && ctx.Err() == nil {
		// A name that the last known state lacks may have been pinned since, so the group then stays unavailable.
		if known, knownSource, age, missing := cl.resolveWithSource(ctx, string(name), ReadOptions{Stale: true}); missing == nil {
			b = known
			source = knownSource
			f = age
			err = nil
		}
	}
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		err = ErrNoQuorum
	}
	if err != nil {
		return currentVersion{}, err
	}
	return currentVersion{Version{Binding: b, Original: source.OriginalOf(share.Name(b.Name)).String(), IsCurrent: true}, f, source}, nil
}

// Versions asks the members which versions of a name they have. It needs no quorum. It also finds the versions of a name that
// was just unpinned. Error: ErrNotFound if there are none.
func (cl *Client) Versions(ctx context.Context, name share.Name) (Versions, error) {
	return cl.pollVersions(ctx, name, wire.PollWait)
}

// glanceWait is how long the members have to answer GlanceAtVersions.
const glanceWait = 500 * time.Millisecond

// GlanceAtVersions is like Versions, but waits less long for members that are offline.
func (cl *Client) GlanceAtVersions(ctx context.Context, name share.Name) (Versions, error) {
	return cl.pollVersions(ctx, name, glanceWait)
}

func (cl *Client) pollVersions(ctx context.Context, name share.Name, wait time.Duration) (Versions, error) {
	now, err := cl.readCurrent(ctx, name)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return Versions{}, err
	}
	poll := cl.newVersionPoll(name, now)
	poll.askMembers(ctx, wait)
	versions := poll.listVersions()
	if len(versions.List) == 0 {
		return versions, err
	}
	return versions, nil
}

// findNewestComplete returns the version that a reader of the name gets.
func (cl *Client) findNewestComplete(ctx context.Context, now currentVersion) Version {
	lacksOriginal := now.Original == "" && now.source.MayLackOriginals()
	if lacksOriginal {
		now.Original = cl.askForOriginal(ctx, now)
	}
	if !cl.mayNeedEarlier(now) {
		return now.Version
	}

	poll := cl.newVersionPoll(share.Name(now.Name), now)
	poll.endsAtCurrent = true
	poll.askMembers(ctx, versionsWait)
	if poll.foundCurrent {
		return now.Version
	}
	for _, v := range poll.listVersions().List {
		isEarlier := v.Index < now.Version.Index && !v.IsCurrent
		if isEarlier && !v.IsDamaged() {
			return v
		}
	}
	return now.Version
}

// askForOriginal returns the modes and times of the current version from the members' labels, or "".
func (cl *Client) askForOriginal(ctx context.Context, now currentVersion) string {
	poll := cl.newVersionPoll(share.Name(now.Name), now)
	poll.endsAtOriginal = true
	poll.askMembers(ctx, wire.PollWait)
	return poll.currentOriginal()
}

// mayNeedEarlier is false if this peer has the current version, or can't get an earlier one.
func (cl *Client) mayNeedEarlier(now currentVersion) bool {
	isShared, _ := cl.c.sharesInPlace(now.ID)
	isStored := cl.c.copies != nil && cl.c.copies.HoldingOf(now.ID).Verified > 0
	if isShared || isStored {
		return false
	}
	if cl.groupFollower() != nil {
		isFromCache := now.Stale && now.source == nil
		return !isFromCache
	}
	history := cl.History(now.Name)
	isBehind := len(history) == 0 || history[0].Index < now.Version.Index
	return isBehind || len(history) > 1
}

// versionPoll asks all members about one name.
type versionPoll struct {
	cl            *Client
	now           currentVersion
	lookup        string
	endsAtCurrent bool // stop asking when a device has the current version

	endsAtOriginal bool // stop asking when a member knows the modes and times of the current version

	mu           sync.Mutex // guards the fields below
	found        map[versionKey]*Version
	foundCurrent bool
	result       Versions
}

// versionKey has the ID too, because log indices may repeat after a recovery.
type versionKey struct {
	id    content.ID
	index uint64
}

func (cl *Client) newVersionPoll(name share.Name, now currentVersion) *versionPoll {
	p := &versionPoll{cl: cl, now: now, lookup: name.Lookup(), found: map[versionKey]*Version{}}
	p.result.Declined = map[Peer][]content.ID{}
	if now.IsCurrent {
		p.found[versionKey{now.ID, now.Version.Index}] = new(now.Version)
	}
	return p
}

func (p *versionPoll) askMembers(ctx context.Context, wait time.Duration) {
	ctx, stop := context.WithTimeout(ctx, wait)
	defer stop()
	request := wire.Request{Op: wire.OpHolding, Lookup: p.lookup}
	if p.now.IsCurrent {
		request.IDs = []content.ID{p.now.ID}
	}
	members, opening := p.cl.listAllMembers()
	var pinner sync.WaitGroup
	if p.endsAtCurrent {
		pinner.Go(func() { p.askPinner(ctx, stop) })
	}
	forEachConcurrently(members, wire.PollsMax, func(to peer.AddrInfo) {
		a, err := p.askForAllPages(ctx, to, opening, request)
		isValid := err == nil && len(a.Holding) == len(request.IDs)
		foundCurrent := p.addAnswer(Peer(to.ID.String()), a, isValid)
		if (p.endsAtCurrent && foundCurrent) || (p.endsAtOriginal && p.currentOriginal() != "") {
			stop()
		}
	})
	pinner.Wait()
}

// currentOriginal needs a name that is pinned.
func (p *versionPoll) currentOriginal() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.found[versionKey{p.now.ID, p.now.Version.Index}].Original
}

// versionPagesMax ends the answers of a member that lists ever more versions. It is enough for a pin every ten seconds.
const versionPagesMax = 100

// askForAllPages returns a member's first answer, with the versions of all further ones. Some may be listed twice.
func (p *versionPoll) askForAllPages(ctx context.Context, to peer.AddrInfo, opening wire.Opening, r wire.Request) (all wire.Answer, _ error) {
	for i := range versionPagesMax {
		page, err := p.cl.askMember(ctx, to, opening, r)
		if err = cmp.Or(err, page.Err()); err != nil {
			return all, err
		}

		intact, damaged := p.selectOfName(page.Versions), p.selectOfName(page.DamagedVersions)
		if i == 0 {
			all = page
			all.Versions, all.DamagedVersions = nil, nil
		}
		all.Versions = append(all.Versions, intact...)
		all.DamagedVersions = append(all.DamagedVersions, damaged...)

		if page.Before == 0 {
			return all, nil
		}
		r.Before = page.Before
	}
	return all, errors.New("the member lists too many versions")
}

// pinnerAfter is how long the members may answer before the device that has pinned the current version is asked too.
const pinnerAfter = 200 * time.Millisecond

// askPinner counts the files from which the current version was pinned as a copy, if their device proves a part of them.
func (p *versionPoll) askPinner(ctx context.Context, stop func()) {
	if p.now.source == nil || chans.Await(ctx, time.After(pinnerAfter)) != nil {
		return
	}
	pinner, err := record.KnownMember{Peer: p.now.source.Peer, Addrs: p.now.source.Addrs}.Info()
	if err != nil || pinner.ID == p.cl.c.node.ID() {
		return
	}
	if copies := p.cl.c.copies; copies != nil {
		err = copies.Store.Challenge(ctx, p.now.ID, share.Kind(p.now.Kind.String()), pinner)
	} else { // without a store, this peer can't check proofs
		err = p.cl.c.node.Connect(ctx, pinner)
	}
	if err != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.foundCurrent = true
	stop()
}

// listAllMembers is listMembersToAsk, and adds the members that have joined since group.json was written.
func (cl *Client) listAllMembers() ([]peer.AddrInfo, wire.Opening) {
	list, opening := cl.listMembersToAsk()
	var members []pinset.Member
	cl.viewOwnState(func(s *pinset.State) { members = s.Members() })
	for _, m := range members {
		info, err := record.KnownMember{Peer: m.Peer, Addrs: m.Addrs}.Info()
		if err == nil && !slices.ContainsFunc(list, func(known peer.AddrInfo) bool { return known.ID == info.ID }) {
			list = append(list, info)
		}
	}
	return list, opening
}

func (p *versionPoll) addAnswer(member Peer, a wire.Answer, isValid bool) (foundCurrent bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !isValid {
		p.result.Silent = append(p.result.Silent, member)
		return false
	}
	if a.IsOutdated() {
		p.result.Outdated = append(p.result.Outdated, member)
	}
	p.result.IsFirstDeleted = p.result.IsFirstDeleted || a.FirstDeleted
	p.result.IsMakingRoom = p.result.IsMakingRoom || a.MakingRoom
	p.addDisplaced(a.Displaced, member)
	p.result.Declined[member] = a.Declined
	for _, b := range a.Unpins[:min(len(a.Unpins), pinset.MembersMax)] {
		p.result.Unpins = append(p.result.Unpins, Binding{Name: p.lookup, By: b.By, Index: b.Index})
	}
	for _, v := range a.Versions {
		p.addCopy(v, member)
	}
	for _, v := range a.DamagedVersions {
		if v.ID != p.now.ID { // the health of its pin describes the current content
			known := p.addVersion(v)
			known.Damaged = addMemberOnce(known.Damaged, member)
		}
	}
	if len(a.Holding) > 0 && a.Holding[0].Verified > 0 {
		p.addCopy(Version{Binding: p.now.Binding, Original: a.Holding[0].LastSource.OriginalOf(share.Name(p.now.Name)).String()}, member)
		p.foundCurrent = true
	}
	return p.foundCurrent
}

// addDisplaced records that a member deletes versions for the current one. The caller holds p.mu.
func (p *versionPoll) addDisplaced(answered []report.Displaced, member Peer) {
	for _, d := range answered[:min(len(answered), wire.PageMax)] {
		i := slices.IndexFunc(p.result.Displaced, func(known report.Displaced) bool { return known.ID == d.ID })
		if i < 0 {
			i = len(p.result.Displaced)
			p.result.Displaced = append(p.result.Displaced, report.Displaced{Date: d.Date, ID: d.ID})
		}
		p.result.Displaced[i].Members = addMemberOnce(p.result.Displaced[i].Members, member)
	}
}

func (p *versionPoll) selectOfName(answered []Version) []Version {
	return slices.DeleteFunc(answered[:min(len(answered), wire.PageMax)], func(v Version) bool {
		name, err := share.ParseName(v.Name)
		return err != nil || name.Lookup() != p.lookup
	})
}

// addCopy records that a member has a version. The caller holds p.mu.
func (p *versionPoll) addCopy(v Version, member Peer) {
	known := p.addVersion(v)
	known.Copies = addMemberOnce(known.Copies, member)
}

// addVersion returns the entry of a version, which may be new. The caller holds p.mu.
func (p *versionPoll) addVersion(v Version) *Version {
	key := versionKey{v.ID, v.Index}
	if p.found[key] == nil {
		p.found[key] = &Version{Binding: v.Binding, IsRemoved: true}
	}

	known := p.found[key]
	known.IsRemoved = known.IsRemoved && (v.IsRemoved || !p.now.IsCurrent) // another member may keep it
	known.IsFirst = known.IsFirst || v.IsFirst
	known.Original = cmp.Or(known.Original, v.Original)
	return known
}

func addMemberOnce(members []Peer, member Peer) []Peer {
	if slices.Contains(members, member) {
		return members
	}
	return append(members, member)
}

// listVersions must be called after askMembers. A content that was pinned again unchanged counts once, with its first date.
func (p *versionPoll) listVersions() Versions {
	result := p.result
	result.Freshness = p.now.Freshness
	newestFirst := func(a, b *Version) int { return cmp.Or(cmp.Compare(b.Index, a.Index), cmp.Compare(b.At, a.At)) }
	for _, v := range slices.SortedFunc(maps.Values(p.found), newestFirst) {
		slices.Sort(v.Copies)
		slices.Sort(v.Damaged)
		if n := len(result.List); n > 0 && isRepeatedBy(*v, result.List[n-1]) {
			result.List[n-1].At = v.At
			continue
		}
		result.List = append(result.List, *v)
	}
	keepOnlyOldestFirst(result.List)

	slices.SortFunc(result.Displaced, func(a, b report.Displaced) int { return a.Date.Compare(b.Date) })
	for _, d := range result.Displaced {
		slices.Sort(d.Members)
	}
	slices.Sort(result.Silent)
	slices.Sort(result.Outdated)
	return result
}

// keepOnlyOldestFirst corrects a member that lacks the first version, and takes its own oldest one for that.
func keepOnlyOldestFirst(newestFirst []Version) {
	var oldest content.ID
	for _, v := range newestFirst {
		if !v.IsRemoved {
			oldest = v.ID
		}
	}
	for i, v := range newestFirst {
		newestFirst[i].IsFirst = v.IsFirst && v.ID == oldest
	}
}

func isRepeatedBy(v, newer Version) bool {
	isSame := v.ID == newer.ID && v.Original == newer.Original && v.By == newer.By
	return isSame && !v.IsCurrent && v.IsDamaged() == newer.IsDamaged()
}

// PlaceBeside returns the Source with which the members that store the previous version of a name also get the new one. They
// then download and store only what it adds.
func (cl *Client) PlaceBeside(o PinOptions, previous Pin) *Source {
	members, _ := cl.listAllMembers()
	if o.Source == nil || len(previous.Holders) >= len(members) {
		return o.Source
	}

	key, wasPlacedBeside := previous.Source.PlacementKey()
	if !wasPlacedBeside {
		key = previous.ID
	}
	return o.Source.WithPlacementKey(key)
}
