package replica

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

const (
	// attrsTriesMax is how often the times and modes of a version are requested. After that, the version counts without them.
	attrsTriesMax = 3
	// declinedMax limits the versions that a member remembers not to copy. Beyond that, it may try one again.
	declinedMax = 1 << 16
)

var errPinsFirst = errors.New("pins are being downloaded")

// versionCopies is the state of the downloads of earlier versions, of which one runs at a time.
type versionCopies struct {
	attrsTries map[content.ID]int // only used by keepReviewing

	mu       sync.Mutex
	cancel   context.CancelFunc             // guarded by mu: ends the running download; nil: there is none
	declined map[content.ID]declinedVersion // guarded by mu
}

// declinedVersion is a version that this member has no room for.
type declinedVersion struct {
	lookup     string
	roomNeeded int64 // bytes of room at which the member tries again
}

func (c *versionCopies) decline(id content.ID, d declinedVersion) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.declined) >= declinedMax {
		clear(c.declined)
	}
	c.declined[id] = d
}

func (c *versionCopies) setCancel(cancel context.CancelFunc) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cancel = cancel
}

// giveWay ends the running download, so that a pin gets its space. It returns false if there is none.
func (c *versionCopies) giveWay() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cancel != nil {
		c.cancel()
	}
	return c.cancel != nil
}

// ListDeclined returns the versions of a name that this member does not copy.
func (r *Reviewer) ListDeclined(lookup string) []content.ID {
	ids := r.deletions.ListDeleted(lookup)
	r.copying.mu.Lock()
	defer r.copying.mu.Unlock()
	for id, d := range r.copying.declined {
		if d.lookup == lookup && len(ids) < wire.PageMax {
			ids = append(ids, id)
		}
	}
	return ids
}

// reconsiderDeclined reviews the names for whose versions there is room by now.
func (r *Reviewer) reconsiderDeclined() {
	r.copying.mu.Lock()
	hasDeclined := len(r.copying.declined) > 0
	r.copying.mu.Unlock()
	if !hasDeclined {
		return
	}

	room := r.copies.measureRoom()
	r.copying.mu.Lock()
	defer r.copying.mu.Unlock()
	for id, d := range r.copying.declined {
		if room >= d.roomNeeded {
			delete(r.copying.declined, id)
			r.ReviewSoon(d.lookup)
		}
	}
}

// copyVersions downloads and labels the versions that this member lacks. It deletes nothing for them.
func (r *Reviewer) copyVersions(ctx context.Context, s *survey, wanted []report.Version) (isDone bool) {
	isDone = true
	skipped := r.ListDeclined(s.lookup)
	newer := s.history[0].ID

	for _, v := range wanted {
		isUnwelcome := s.isCurrent(v) || slices.Contains(skipped, v.ID) || !s.needsHolders(v)
		if isUnwelcome && !r.copies.Has(v.ID) {
			continue
		}

		err := r.copyVersion(ctx, s, v, newer)
		if err == nil {
			newer = v.ID
			continue
		}

		r.log.Debug("an earlier version was not copied", "id", v.ID, "err", err)
		skipped = append(skipped, v.ID)
		if classifyFetchError(err) == report.ProblemRoom {
			r.declineForRoom(ctx, s.lookup, v, err)
		} else {
			isDone = false
		}
	}
	return isDone
}

func (r *Reviewer) declineForRoom(ctx context.Context, lookup string, v report.Version, failure error) {
	missing := estimateMissingBytes(failure, v.Size, r.copies.Store.Usage())
	r.dropPartialVersion(ctx, v.ID)
	r.copying.decline(v.ID, declinedVersion{lookup, max(r.copies.measureRoom(), 0) + missing})
}

// dropPartialVersion frees the space of a failed download, unless the content has been pinned meanwhile.
func (r *Reviewer) dropPartialVersion(ctx context.Context, id content.ID) {
	_, pinned := r.raft.FSM.Clone().Pin(id)
	if !pinned && !r.copies.Has(id) && !r.member.WantedElsewhere(id) {
		r.copies.Drop(ctx, id)
	}
}

// copyVersion does nothing if this member lists the version already. newer is a replica with similar files.
func (r *Reviewer) copyVersion(ctx context.Context, s *survey, v report.Version, newer content.ID) error {
	l := label{Lookup: s.lookup, Name: v.Name, By: v.By, At: v.At, Index: v.Index, Original: v.Original, IsHearsay: !s.isLogged(v)}
	labels := r.labels.findLabels(s.state, v.ID)
	isHere := r.copies.Has(v.ID)
	switch {
	case isHere && slices.Equal(labels, mergeLabels(labels, l)):
		return nil
	case r.awaitsPins.Load():
		return errPinsFirst
	case !isHere && r.copies.measureRoom() <= 0:
		return share.ErrNoSpace
	}

	progress, ok := r.copies.beginFetch(v.ID)
	if !ok {
		return errPinsFirst
	}
	defer r.copies.endFetch(v.ID)
	defer r.copies.Refresh(v.ID)

	sources := listDownloadSources(r.self, s.state, nil, pinset.Pin{Copies: s.listCopies(v.ID)})
	o := share.HoldOptions{Kind: share.Kind(v.Kind.String()), Size: v.Size, Sources: sources, Previous: newer, IsOlder: true,
		InBackground: true}
	if err := r.downloadVersion(ctx, v, o, progress); err != nil {
		return err
	}

	r.labels.addLabel(s.state, v.ID, l)
	return nil
}

func (r *Reviewer) downloadVersion(ctx context.Context, v report.Version, o share.HoldOptions, progress *share.Progress) error {
	ctx, cancel := r.copies.watchProgress(ctx, &o, progress)
	defer cancel()
	r.copying.setCancel(cancel)
	defer r.copying.setCancel(nil)

	if err := r.copies.holdContent(ctx, v.ID, o, r.log); err != nil {
		return err
	}

	attrs := v.ParseOriginal().Attrs
	store, can := r.copies.Store.(attrsStore)
	if !can || attrs.IsZero() {
		return nil
	}

	err := r.copies.holdAttrs(ctx, store, v.ID, attrs, o)
	r.copying.attrsTries[v.ID]++
	mayComeLater := err != nil && classifyFetchError(err) != report.ProblemRoom
	if mayComeLater && r.copying.attrsTries[v.ID] < attrsTriesMax {
		return err
	}
	delete(r.copying.attrsTries, v.ID)
	return nil
}
