package share

import (
	"cmp"
	"context"
	"os"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/names"
)

// ShareForPin shares the file or directory at path, which is absolute, so that the members of a group can copy it. Like a
// replica, it is served only by its ID. The argument hidden includes hidden files. Call EndPinShare when the members have their
// replicas. It returns ErrRefused if path itself is restricted to some peers, and otherwise the errors of Add. The restricted
// entries of a directory are left out as problems.
//
// It is for p2pshare itself, and may change.
func (l *Library) ShareForPin(ctx context.Context, path string, hidden bool) (Share, error) {
	return l.ShareForPinExcept(ctx, path, hidden, nil)
}

// ShareForPinExcept is like ShareForPin, but leaves out the entries that match the patterns of AddOptions.Exclude.
//
// It is for p2pshare itself, and may change.
func (l *Library) ShareForPinExcept(ctx context.Context, path string, hidden bool, exclude []string) (Share, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) (Share, error) {
		old, _, err := l.catalog.ByPath(path)
		if err != nil {
			return Share{}, err
		}
		return l.adder.AddForPin(ctx, path, add.Options{Name: string(old.Name), Hidden: hidden, Exclude: exclude})
	})
}

// PinShares returns the shares that ShareForPin has made. It does not look at their files.
//
// It is for p2pshare itself, and may change.
func (l *Library) PinShares(ctx context.Context) ([]Share, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) (list []Share, _ error) {
		for r, err := range l.catalog.Shares() {
			if err != nil || ctx.Err() != nil {
				return nil, cmp.Or(err, ctx.Err())
			}
			if r.IsForPin() {
				list = append(list, r.Share)
			}
		}
		return list, nil
	})
}

// EndPinShare ends the share that ShareForPin has made of path, if the user has not replaced it. It returns false if the share
// has to stay for now, because an offer includes it or it serves as a replica.
//
// It is for p2pshare itself, and may change.
func (l *Library) EndPinShare(ctx context.Context, path string) (gone bool, _ error) {
	return runUntilClose(ctx, l, func(ctx context.Context) (bool, error) {
		r, _, err := l.catalog.ByPath(path)
		if err != nil || !r.IsForPin() {
			return err == nil, err
		}
		replica, _, err := l.store.Get(r.ID)
		if err != nil || replica.Adopted || l.offers.Needs(r.Path) {
			return false, err
		}
		_, err = l.Remove(ctx, r.Path)
		return err == nil, err
	})
}

// Original has the modes and times of a pinned file or directory. This type is an alias; see package share/names.
type Original = names.Original

// OriginalOf returns the modes and times of a share for its pin, or the zero value if they are unknown.
//
// It is for p2pshare itself, and may change.
func (l *Library) OriginalOf(s Share) Original {
	if s.Kind == KindDir {
		how, _ := l.AddOptionsOf(s.Path) // a download has none
		return Original{Attrs: s.Attrs, Hidden: how.Hidden}
	}
	info, err := os.Stat(s.Path)
	if err != nil {
		return Original{}
	}
	return names.OriginalFile(info)
}

// OmittedFromShare returns the first entries of the shared directory at path that its share lacks, besides Share.Problems:
// hidden and ignored ones, and files that were created after a download. The results are relative paths with '/'.
//
// It is for p2pshare itself, and may change.
func (l *Library) OmittedFromShare(ctx context.Context, path string) ([]string, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) ([]string, error) {
		r, _, err := l.catalog.ByPath(path)
		if err != nil {
			return nil, err
		}
		if how, known := add.OptionsOf(r); known {
			return l.adder.ListOmitted(ctx, path, how, 0)
		}
		return l.adder.ListOmitted(ctx, path, add.Options{Hidden: true}, r.Key)
	})
}

// OmittedFromSeal is like OmittedFromShare, for the entries that SealPathHidden leaves out.
//
// It is for p2pshare itself, and may change.
func (l *Library) OmittedFromSeal(ctx context.Context, path string, includeHidden bool) ([]string, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) ([]string, error) {
		r, _, err := l.catalog.ByPath(path)
		if err != nil {
			return nil, err
		}
		how, _ := add.OptionsOf(r)
		return l.adder.ListOmitted(ctx, path, add.Options{Hidden: how.Hidden || includeHidden, Exclude: how.Exclude}, 0)
	})
}

// FindUnaddedFile returns a file in the shared directory at path that the user has never added, and that ShareAgain would
// publish. The result is a relative path with '/', or "". A watched directory has none.
//
// It is for p2pshare itself, and may change.
func (l *Library) FindUnaddedFile(ctx context.Context, path string) (string, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) (string, error) {
		r, _, err := l.catalog.ByPath(path)
		how, known := add.OptionsOf(r)
		if err != nil || !known || r.Kind != KindDir || r.Watch != nil {
			return "", err
		}
		return l.adder.FindNewFile(ctx, r, how)
	})
}

// storesPin reports whether p is a member of a group that has pinned a content. This peer may be a member too, or follow the group.
func (l *Library) storesPin(p peer.ID, id content.ID) bool {
	if l.cfg.IsPinnedWith != nil && l.cfg.IsPinnedWith(p, id) {
		return true
	}
	return l.cfg.PinSources != nil && slices.ContainsFunc(l.cfg.PinSources(id), func(member peer.AddrInfo) bool { return member.ID == p })
}

// isSpareSource reports whether the share for a pin is neither its only source nor one of its replicas.
func (l *Library) isSpareSource(id content.ID) bool {
	replica, _, err := l.store.Get(id)
	if err != nil || replica.Adopted {
		return false
	}
	return l.cfg.HasCopyElsewhere != nil && l.cfg.HasCopyElsewhere(id)
}
