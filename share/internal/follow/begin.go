package follow

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Options has the same fields as share.FollowOptions, which documents them.
type Options struct {
	Peers    []peer.AddrInfo
	Detached bool
	Progress func(report.Progress)
}

// Begin lets dir follow the directory w, and waits for the first update; see share.Library.Follow.
func (fo *Follower) Begin(ctx context.Context, w names.What, dir string, o Options) (report.Followed, error) {
	f, err := fo.newRecord(w, o.Peers)
	if err != nil {
		return report.Followed{}, err
	}
	if !f.Link.IsZero() && fo.Resolver.HasLostName(ctx, w) {
		lost := report.Explainf(report.ErrRefused, "its publisher now shares another folder as %q, so this one can only be downloaded with get", names.Escape(string(w.Name)))
		return report.Followed{}, report.WithKey(lost, "followed.lost_name", nil)
	}

	f.Dir = fo.Catalog.ReadRealPath(dir)
	if err := fo.CheckNotSynced(f.Dir); err != nil {
		return report.Followed{}, err
	}

	if err := fo.forgetOldPath(&f); err != nil {
		return report.Followed{}, err
	}
	j, err := fo.addJob(f)
	if err != nil {
		return report.Followed{}, err
	}

	stopReports := j.watchers.add(o.Progress)
	defer stopReports()
	return fo.awaitFirstUpdate(ctx, j, o.Detached)
}

// newRecord returns the record for following w, without its directory, or ErrRefused if w can't be followed.
func (fo *Follower) newRecord(w names.What, peers []peer.AddrInfo) (f catalog.Followed, err error) {
	f = catalog.Followed{
		Name:      w.Name,
		Publisher: w.Publisher,
		Group:     w.Group,
		Peers:     append(w.Peers, peers...),
	}

	isLink := !w.ID.IsZero() && len(w.Peers) > 0
	if isLink { // it names the peer that made it
		f.Publisher = w.Peers[0].ID
		f.Link = w.ID
	}
	if w.Petname != "" {
		f.Publisher, err = fo.Book.ParsePublisher(string(w.Petname))
		if err != nil {
			return f, err
		}
	}

	switch {
	case f.Publisher == fo.Node.ID():
		return f, report.Explainf(report.ErrRefused, "%s: this device is its publisher", names.Escape(string(w.Name)))
	case w.Name == "" || (f.Publisher == "" && f.Group == ""):
		return f, report.Explainf(report.ErrRefused, "%s: only the folder of a publisher or a group can be followed, such as ann/photos or @team/photos", names.Escape(w.String()))
	}
	return f, nil
}

// forgetOldPath forgets the old path of a followed directory that the user has moved to f.Dir.
func (fo *Follower) forgetOldPath(f *catalog.Followed) error {
	oldDir, err := fo.takeOverMoved(f)
	if oldDir == "" {
		return err
	}

	r, isShared, err := fo.Catalog.ByPath(oldDir)
	if isShared && r.IsDownload() {
		_, err = fo.Adder.End(r, report.StateRemoved)
	}
	return err
}

// awaitFirstUpdate waits until j is no longer in the state FollowUpdating. If isDetached is true, it returns at once.
func (fo *Follower) awaitFirstUpdate(ctx context.Context, j *job, isDetached bool) (report.Followed, error) {
	for {
		fo.mu.Lock()
		changed := fo.changed.Next()
		isFollowed := slices.Contains(fo.jobs, j)
		f := j.describe()
		fo.mu.Unlock()
		if !isFollowed {
			return report.Followed{}, fmt.Errorf("%s %w any more", names.Escape(f.Dir), report.ErrNotFollowed)
		}

		f.Petname = fo.Book.Petname(f.Publisher)
		if nested, isNested := errors.AsType[*NestedError](f.Err); isNested && f.Changed.IsZero() {
			_, err := fo.Remove(f.Dir) // nothing was saved yet
			return report.Followed{}, errors.Join(nested, err)
		}
		if f.State != report.FollowUpdating || isDetached {
			return f, nil
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return f, ctx.Err()
		}
	}
}
