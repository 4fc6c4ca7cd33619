package share

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// findDownloadToPin returns the downloaded directory that a pin means, if the user has changed nothing in it. It is pinned under
// the ID that it came with, although it may have hidden files, and its modes may differ on this disk. It gets the name of its path.
func (l *Library) findDownloadToPin(ctx context.Context, q add.Request) (r catalog.Record, ok bool) {
	r, _, _ = l.catalog.ByPath(l.catalog.PathOfShare(q.Path)) // after any error, the directory is read like others
	isOpenDownload := !r.Own && r.Kind == KindDir && access.IsPublic(r)
	if q.Owner.Kind != report.OwnerPin || !isOpenDownload || len(q.Exclude)+len(q.Backup.Busy) > 0 {
		return r, false
	}
	name, err := names.ParseName(filepath.Base(q.Path))
	if err != nil {
		return r, false
	}
	r.Name = name
	isUnchanged, _ := l.adder.IsUnchanged(ctx, r)
	asPin := r
	asPin.Owner = q.Owner
	newFile, err := l.adder.FindNewFile(ctx, asPin, add.Options{Hidden: q.Hidden})
	return r, isUnchanged && newFile == "" && err == nil
}

// PinShares returns the records of pins. It does not look at their files.
func (l *Library) PinShares(ctx context.Context) ([]Share, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) (list []Share, _ error) {
		all, err := l.catalog.AllOwned()
		for _, r := range all {
			if r.IsForPin() {
				list = append(list, r.Share)
			}
		}
		return list, err
	})
}

// Original has the modes and times of a pinned file or directory. This type is an alias; see package share/names.
type Original = names.Original

// OriginalOf returns the modes and times of a share for its pin, or the zero value if they are unknown.
func (l *Library) OriginalOf(s Share) Original {
	r, _ := RecordsOf(l).load(s.Owner, s.Path) // zero after an error
	if s.Kind == KindDir {
		hasGaps := r.Patched != nil && r.Patched.HasGaps
		return Original{Attrs: s.Attrs, LinkedSize: s.LinkedSize, Hidden: RecordsOf(l).OptionsOf(s).Hidden, HasGaps: hasGaps}
	}
	if r.Patched != nil {
		return names.ParseOriginal(r.Patched.Original)
	}
	info, err := os.Stat(s.Path)
	if err != nil {
		return Original{}
	}
	return names.OriginalFile(info)
}

// OmittedFromShare returns the first entries of the shared directory at path that its share lacks, besides Share.Problems:
// hidden and ignored ones, and files that were created after a download. The results are relative paths with '/'.
func (l *Library) OmittedFromShare(ctx context.Context, path string) ([]string, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) ([]string, error) {
		r, _, err := l.catalog.RowAt(path)
		if err != nil {
			return nil, err
		}
		r.Path = cmp.Or(r.Path, path) // it may have no record
		return l.adder.ListOmitted(ctx, r)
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
