package sealed

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/internal/pins/pinning"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// choice is what the owner has decided for the later versions of a content. It comes from the version that was sealed last, which
// is not the current one after going back.
type choice struct {
	Made    time.Time `json:"made"`
	Readers []peer.ID `json:"readers"`
	Hidden  bool      `json:"hidden,omitempty"`
}

func choiceOf(h seal.Head) choice { return choice{h.Made, h.Readers, h.Original.Hidden} }

// orLater returns other unless c was made after it.
func (c choice) orLater(other choice) choice {
	if c.Made.After(other.Made) {
		return c
	}
	return other
}

// includesHidden reports whether the next version of a directory has its hidden files.
func includesHidden(o StageOptions, hasEarlier, hadHidden bool) bool {
	f := pinning.HiddenFacts{IsAskedFor: o.Hidden, IsSealed: true, Repetition: o.Repetition}
	if hasEarlier {
		f.Earlier = &share.Original{Hidden: hadHidden}
	}
	return pinning.JudgeHidden(f).IsIncluded
}

// LeavesOutHidden reports whether this peer has sealed a directory for a group, and its later versions get no hidden files.
func (x *Index) LeavesOutHidden(group coord.Known, pin share.Name) bool {
	last := readLastVersion(x.sealedDir(group, pin)).lastChoice()
	return !last.Made.IsZero() && !last.Hidden
}

var (
	errLaterUnopened = errors.New("the name went back to an earlier version, and this device can't open the later one")
	errNoHistory     = errors.New("another device has pinned it, and only a member knows whether that is the latest version")
)

// findChoice returns the last choice for the current version, which has the head h. If another device may have made a later
// one, it returns the last known choice with an error.
func (x *Index) findChoice(ctx context.Context, group coord.Known, current share.Indexed, h seal.Head) (choice, error) {
	last := readLastVersion(x.sealedDir(group, current.Name))
	c := last.lastChoice().orLater(choiceOf(h))
	later := slices.DeleteFunc(x.listFormerVersions(ctx, group, current, c.Made), func(v share.Indexed) bool {
		isRecorded := v.By == x.cfg.Node.ID() && !last.Made.IsZero()
		return isRecorded || v.ID == current.ID || !v.At.After(c.Made)
	})
	opened, _ := x.openMatchingPins(ctx, later, func(p share.Indexed) bool { return p.Sealed.Own }) // the others are handled below
	for _, p := range opened {
		c = c.orLater(choiceOf(p.Sealed.Head))
	}
	for _, v := range later {
		isOpened := slices.ContainsFunc(opened, func(p share.Indexed) bool { return p.Sealed.ID == v.ID })
		if !isOpened && v.At.After(c.Made) {
			return c, errLaterUnopened
		}
	}
	if group.Follows && current.By != x.cfg.Node.ID() {
		return c, errNoHistory
	}
	return c, nil
}

// listFormerVersions returns the sealed directories that a name has had, at least those since a time. Only a member knows the
// history, and only its latest part. For the rest, the members are asked for the versions that still have copies.
func (x *Index) listFormerVersions(ctx context.Context, group coord.Known, current share.Indexed, since time.Time) (list []share.Indexed) {
	history := x.cfg.Coord.Client(group.ID).History(string(current.Name))
	lacksSome := len(history) == 0 || (replica.MayBeCut(history) && time.UnixMilli(history[len(history)-1].At).After(since))
	if lacksSome {
		list, _ = x.cfg.Coord.ResolveVersions(ctx, group.Name, current.Name) // after an error, the group takes no pin either
	}

	for _, b := range history {
		if b.ID.IsZero() { // the name was unpinned
			continue
		}
		v := current
		v.ID = b.ID
		v.At = time.UnixMilli(b.At)
		v.IsEarlier = true
		v.By, _ = peer.Decode(string(b.By)) // the group accepts only valid IDs
		list = append(list, v)
	}
	return list
}

// OpenCurrent opens the version that a sealed directory of this peer's owner is bound to. It also returns the readers of that version
// that were removed later.
func (x *Index) OpenCurrent(ctx context.Context, group coord.Known, pin share.Name) (_ share.Indexed, former []peer.ID, _ error) {
	entries, err := x.cfg.Coord.ResolveCurrent(ctx, group.Name, pin)
	if err != nil {
		return share.Indexed{}, nil, err
	}
	plain, err := x.Open(ctx, entries[0])
	if err != nil || !plain.Sealed.Own {
		return plain, nil, err
	}
	c, _ := x.findChoice(ctx, group, entries[0], plain.Sealed.Head) // Stage reports that it may be outdated
	return plain, listRemoved(plain.Sealed.Head.Readers, x.readersWithSelf(c.Readers)), nil
}

func listRemoved(before, after []peer.ID) (removed []peer.ID) {
	for _, p := range before {
		if !slices.Contains(after, p) {
			removed = append(removed, p)
		}
	}
	return removed
}
