package sealed

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/seal"
)

// nextVersion is the work of one Stage.
type nextVersion struct {
	*Index
	group   coord.Known
	options StageOptions
	owner   Owner
	staged  *Staged
	sealing *share.Sealing

	pinned   version       // in the group
	opened   share.Indexed // the same, if it was read from the members
	unopened error         // why its readers are unknown
	last     version       // the one that sealing continues: pinned, or that of an interrupted Stage

	chosen      choice
	readers     []peer.ID
	keepsChoice bool // a new choice needs a new head

	result share.SealingResult // of the last reading of the files
	readAt time.Time           // when that ended
}

// version is a version that was sealed before.
type version struct {
	known bool // false: there is none, or this peer can't open it, or the owner has not sealed it
	head  seal.Head
}

// prepare fills n.staged.
func (n *nextVersion) prepare(ctx context.Context) error {
	s := n.staged
	entries, err := n.cfg.Coord.ResolveCurrent(ctx, n.options.Group, s.Pin)
	if err == nil {
		s.Pinned = entries[0]
	} else if !errors.Is(err, share.ErrNotFound) {
		return err
	}

	n.sealing = n.cfg.Library.BeginSealing(s.Dir, s.Pinned.ID)
	defer n.sealing.Close()
	s.PinnedFiles = n.sealing.ListPinnedFiles()
	n.last = n.openLastVersion()
	members, pin, err := n.askMembers(ctx, s.Pinned.ID)
	if err != nil {
		return err
	}
	hasCopies := len(pin.Copies)+len(pin.Unknown) > 0
	n.openPinnedVersion(ctx, hasCopies)
	n.chooseReadersAndHidden(ctx)
	n.chooseSharedParts(ctx)

	request := share.SealingRequest{Path: n.options.Path, Hidden: n.options.Hidden, Readers: n.readers, Progress: n.options.Progress}
	request.Backup = new(n.cfg.Coord.BackupOf(n.group, s.Pin, n.options.Path))
	n.offerChecks(request)

	isUnfinished := !hasCopies && len(pin.Absent) == 0 && n.sealing.IsAwaited(n.options.Path) // the user continues an interrupted pin
	mayReplace := s.Pinned.ID.IsZero() || n.options.Replace || isUnfinished
	if n.pinned.known && (!mayReplace || !n.sealing.HasTable()) {
		if err := n.describeResult(n.sealing.Look(ctx, request)); err != nil {
			return err
		}
	}
	if err := n.checkRequest(mayReplace); err != nil {
		return err
	}

	if hasCopies && n.mayStay(n.pinned) && !n.sealing.LacksPacks(ctx, members) {
		return n.keepPinned()
	}

	if err := n.describeResult(n.sealing.Seal(ctx, request, members)); err != nil {
		return err
	}
	keys, isPinned := n.sealing.LastKeys()
	switch {
	case hasCopies && n.mayStay(n.pinned) && hasSameBytes(n.pinned.head, s.Head):
		return n.keepPinned()
	case isPinned && n.mayStay(n.last) && hasSameBytes(n.last.head, s.Head): // the members are still copying it
		s.Head = n.last.head
		return n.sealing.Commit(keys)
	}
	return n.commitWithNewHead()
}

func (n *nextVersion) openLastVersion() (v version) {
	keys, _ := n.sealing.LastKeys()
	head, err := n.decryptHead(bytes.NewReader(keys))
	if err != nil || !head.SealedBy(seal.Key(n.owner.NameKey), n.staged.Pin) {
		return v
	}
	return version{true, head}
}

// askMembers finds out who has the version id, which may be zero.
func (n *nextVersion) askMembers(ctx context.Context, id content.ID) (m share.SealingMembers, p coord.Pin, _ error) {
	if id.IsZero() {
		return share.SealingMembers{AnyNeeds: true}, p, nil
	}
	cl := n.cfg.Coord.Client(n.group.ID)
	pins, _, err := cl.PinsOf(ctx, []content.ID{id}, coord.ReadOptions{}, false)
	if err != nil || len(pins) == 0 {
		return share.SealingMembers{AnyNeeds: true}, p, err
	}
	p = pins[0]
	m.IsFirstDeleted = sync.OnceValue(func() bool {
		versions, _ := cl.GlanceAtVersions(ctx, n.staged.Pin) // after an error, the next version asks again
		return versions.IsFirstDeleted
	})

	for member, x := range cl.Holdings(ctx, pins)[id] {
		if online, err := peer.Decode(string(member)); err == nil {
			m.Online = append(m.Online, online)
		}
		isToStore := slices.Contains(p.Holders, member) || slices.Contains(p.Unproven, member) || x.StandsIn || x.CanStandIn
		m.AnyNeeds = m.AnyNeeds || (isToStore && !replica.CannotStore(x))
		m.HaveAll = m.HaveAll || x.Verified != 0
	}
	if !m.HaveAll {
		m.Online = n.addFormerHolders(ctx, m.Online)
	}
	return m, p, nil
}

// addFormerHolders adds the members that are online and have an earlier version, because that has most of the same packs.
func (n *nextVersion) addFormerHolders(ctx context.Context, online []peer.ID) []peer.ID {
	versions, _ := n.cfg.Coord.ResolveVersions(ctx, n.group.Name, n.staged.Pin) // after an error, their packs are sealed again
	for _, v := range versions {
		online = append(online, v.Copies...)
	}
	slices.Sort(online)
	return slices.Compact(online)
}

// openPinnedVersion sets n.pinned, or else n.unopened: for example, this peer is not one of its readers, or another member has
// replaced it.
func (n *nextVersion) openPinnedVersion(ctx context.Context, hasCopies bool) {
	s := n.staged
	_, isLastPinned := n.sealing.LastKeys()
	l := readLastVersion(s.Dir)

	switch {
	case s.Pinned.ID.IsZero():
	case l.Pinned == s.Pinned.ID && isLastPinned && n.last.known:
		n.pinned = n.last
	case l.Pinned == s.Pinned.ID && !hasCopies:
		n.pinned = version{true, seal.Head{ID: l.ID, Made: l.Made, Readers: l.Readers, Original: share.Original{Hidden: l.Hidden}}}
	default:
		n.opened, n.unopened = n.Open(ctx, s.Pinned)
		if n.unopened == nil && !n.opened.Sealed.Own {
			n.unopened = replacedError(n.options.Name)
		}
		if n.unopened == nil {
			n.pinned = version{true, n.opened.Sealed.Head}
		}
	}
}

func (n *nextVersion) chooseReadersAndHidden(ctx context.Context) {
	s := n.staged
	isBound := !s.Pinned.ID.IsZero()
	switch {
	case n.pinned.known:
		n.chosen, n.unopened = n.findChoice(ctx, n.group, s.Pinned, n.pinned.head)
	case isBound:
		last := readLastVersion(s.Dir).lastChoice()
		n.chosen.Hidden = last.Hidden || last.Made.IsZero() // this device has no earlier version to follow
	case n.last.known:
		n.chosen.Readers = n.last.head.Readers
	}

	hadHidden := n.chosen.Hidden || n.pinned.head.Original.Hidden
	n.options.Hidden = includesHidden(n.options, isBound, hadHidden)
	n.readers = n.readersWithSelf(n.chosen.Readers)
	if n.options.Readers != nil {
		n.readers = n.readersWithSelf(n.options.Readers)
	}
	s.Removed = listRemoved(n.pinned.head.Readers, n.readers)

	addsHidden := n.pinned.head.Kind == share.KindDir && n.options.Hidden && !hadHidden
	n.keepsChoice = n.unopened == nil && slices.Equal(n.readers, n.readersWithSelf(n.chosen.Readers)) && !addsHidden
}

// chooseSharedParts lets the new version share parts only with one that the owner has sealed, and whose readers all stay.
func (n *nextVersion) chooseSharedParts(ctx context.Context) {
	base := n.pinned
	former := slices.Concat(base.head.Readers, n.chosen.Readers)
	if _, isPinned := n.sealing.LastKeys(); n.last.known && !isPinned { // the same rule was applied to it
		base = n.last
		former = base.head.Readers
	}

	isBeforeRemoval := base.head.Made.Before(readLastVersion(n.staged.Dir).ReaderRemoved) // the user has gone back to it
	if !base.known || isBeforeRemoval || len(listRemoved(former, n.readers)) > 0 {
		n.sealing.StartOver()
		return
	}

	self, err := seal.IdentityOf(n.cfg.Node.Key())
	if err == nil && n.pinned.known && n.opened.Sealed != nil {
		n.sealing.ShareWith(ctx, n.opened, n.pinned.head.OpenSecrets(self)) // after an error, all is encrypted again
	}
}

// lookAgainAfter saves the second walk through an unchanged folder if there was nothing to wait for. It would be no more up to date at
// its end than the first one.
const lookAgainAfter = time.Second

// offerChecks sets the functions with which the caller looks after the version while it waits.
func (n *nextVersion) offerChecks(request share.SealingRequest) {
	n.staged.Look = func(ctx context.Context) (share.SealingResult, error) {
		if n.staged.Ready && time.Since(n.readAt) < lookAgainAfter {
			return n.result, nil
		}
		request.Backup = nil
		return n.sealing.Look(ctx, request)
	}

	n.staged.LacksPacks = func(ctx context.Context) bool {
		members, _, err := n.askMembers(ctx, readLastVersion(n.staged.Dir).Pinned)
		return err == nil && n.sealing.LacksPacks(ctx, members)
	}
}

func (n *nextVersion) describeResult(r share.SealingResult, err error) error {
	if err != nil {
		return err
	}
	n.result = r
	n.readAt = time.Now()

	n.staged.Head = r.Head
	n.staged.Files = r.Files
	n.staged.Omitted = r.Omitted
	n.staged.Problem = r.Problems.First
	n.staged.LeftOut = r.Problems.Count
	return nil
}

func (n *nextVersion) checkRequest(mayReplace bool) error {
	switch {
	case !mayReplace && !n.pinned.known:
		return ErrOtherVersion
	case !mayReplace && n.pinned.head.ID != n.staged.Head.ID:
		return fmt.Errorf("%w, made on %s", ErrOtherVersion, n.pinned.head.Made.Local().Format(time.DateOnly))
	case n.unopened != nil && n.options.Readers == nil:
		return fmt.Errorf("%w: %w", ErrUnknownReaders, n.unopened)
	}
	return nil
}

// mayStay reports whether the head of v describes the user's files as they were just read, and has the right readers.
func (n *nextVersion) mayStay(v version) bool {
	was, now := v.head, n.staged.Head
	hasSameAttrs := was.Original == now.Original
	if now.Kind == share.KindDir {
		hasSameAttrs = was.Original.Attrs == now.Original.Attrs || was.Original.Attrs.IsZero() // as in heads of version 0.1.0
	}

	hasSameFiles := was.ID == now.ID && hasSameAttrs
	hasSameReaders := n.keepsChoice && slices.Equal(n.readers, was.Readers)
	return v.known && hasSameFiles && hasSameReaders
}

func hasSameBytes(a, b seal.Head) bool { return bytes.Equal(a.Table, b.Table) && a.Packs == b.Packs }

func (n *nextVersion) keepPinned() error {
	n.staged.Head = n.pinned.head
	n.staged.Ready = true
	n.sealing.Remember() // after an error, the next version reads the files again
	return nil
}

func (n *nextVersion) commitWithNewHead() error {
	h := &n.staged.Head
	h.Name = n.options.Name
	h.Readers = n.readers
	h.Made = time.Now().UTC().Truncate(time.Second)
	for _, earlier := range []time.Time{n.chosen.Made, readLastVersion(n.staged.Dir).lastChoice().Made} { // the clock may have been set back
		if !h.Made.After(earlier) {
			h.Made = earlier.Add(time.Second)
		}
	}

	phrase, err := n.owner.parseRecipient()
	if err != nil {
		return err
	}
	to := []seal.Recipient{phrase}
	for _, p := range h.Readers {
		r, err := seal.RecipientOf(p)
		if err != nil {
			return fmt.Errorf("reader %s: %w", p, err)
		}
		to = append(to, r)
	}

	self := to[1+slices.Index(h.Readers, n.cfg.Node.ID())]
	h.Secrets, err = seal.WrapSecrets(n.sealing.Secrets(), self, phrase)
	if err != nil {
		return err
	}

	var keys bytes.Buffer
	if err := h.Seal(&keys, seal.Key(n.owner.NameKey), to); err != nil {
		return err
	}
	return n.sealing.Commit(keys.Bytes())
}
