package download

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/saving"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// ownShare is a share of the user that has files at the target of a download.
type ownShare struct {
	path    string
	local   string // its path relative to the target, which is "." for the target itself; empty: the share is above the target
	watched bool
}

// change is what a download is about to do at its target.
type change struct {
	written     []string // paths, relative to the target, that are added or replaced; "." stands for all
	replacesOld bool     // it replaces files that an earlier download has saved
	touchesOwn  bool     // it replaces other files, or adds to a directory that no download has made
}

// isChangedBy reports whether a change would replace a share or a part of it. A directory that is shared may get new downloads.
// If it is watched, they may also be updated, because the share then continues with their new versions.
func (s ownShare) isChangedBy(c change) bool {
	if s.local == "" {
		return len(c.written) > 0 && (c.touchesOwn || c.replacesOld && !s.watched)
	}
	return slices.ContainsFunc(c.written, func(local string) bool {
		_, inside := relativeTo(s.local, filepath.FromSlash(local))
		return inside || local == "."
	})
}

// relativeTo returns path relative to dir, if it is dir or lies below it.
func relativeTo(dir, path string) (relative string, inside bool) {
	relative, err := filepath.Rel(dir, path)
	return relative, err == nil && filepath.IsLocal(relative)
}

// checkOwnShares returns ErrInTheWay if saving the content at target would change a share of the user.
func (d *Download) checkOwnShares(target string, id content.ID, c change) error {
	shares, err := d.findOwnShares(target, id)
	if err != nil {
		return err
	}
	for _, s := range shares {
		if s.isChangedBy(c) {
			text := fmt.Sprintf("%s can't be saved there, because that would change your share %s", names.Escape(filepath.Base(target)), names.Escape(s.path))
			return report.WithKey(saving.InTheWay(text), "get.own_share", nil)
		}
	}
	return nil
}

// findOwnShares returns the user's shares at, above and below target. It leaves out a share of this very content at target,
// because the download can only restore it.
func (d *Download) findOwnShares(target string, id content.ID) (shares []ownShare, err error) {
	records, err := d.Catalog.SharesAround(target)
	if err != nil {
		return nil, err
	}
	for _, r := range records {
		s := ownShare{path: r.Path, watched: r.Watch != nil}
		isAffected := false
		if r.TargetInside == "" {
			s.local = r.InsideTarget
			isRestored := s.local == "." && r.ID == id
			isAffected = !isRestored && (s.watched || !disk.IsGone(r.Path))
		} else if !disk.IsGone(target) {
			if isAffected, err = d.Catalog.HasFilesAt(r.Key, filepath.Join(r.Path, r.TargetInside)); err != nil {
				return nil, err
			}
		}
		if r.Own && isAffected && !d.isSpare(r.Record) {
			shares = append(shares, s)
		}
	}
	return shares, nil
}

// isSpare reports whether a share exists only for a pin that no longer depends on it.
func (d *Download) isSpare(r catalog.Record) bool {
	return r.IsForPin() && d.IsSpareSource != nil && d.IsSpareSource(r.ID)
}

// checkFileTarget returns ErrInTheWay if saving a single file would change a share of the user.
func (d *Download) checkFileTarget(at target, id content.ID) error {
	c := change{written: []string{"."}}
	if at.isTaken() {
		earlier, ok, err := d.Catalog.ByPath(at.path)
		if err != nil {
			return err
		}
		c.replacesOld = ok && !earlier.Own
		c.touchesOwn = !c.replacesOld
	}
	return d.checkOwnShares(at.path, id, c)
}

// offerOtherName adds to an ErrExists the first numbered name beside path at which the download will succeed. That is an unused
// name, or one for which isCopy returns true. isCopy may be nil. Other errors are returned as they are.
func (d *Download) offerOtherName(err error, path string, isCopy func(path string) bool) error {
	if !errors.Is(err, report.ErrExists) {
		return err
	}
	dir, base := filepath.Split(path)
	for number := 2; number <= copiesMax; number++ {
		other := filepath.Join(dir, disk.NumberedName(base, number))
		if d.isUnused(other) || isCopy != nil && isCopy(other) {
			return &report.ExistsError{Err: err, Path: path, Beside: other}
		}
	}
	return err
}

func (d *Download) isUnused(path string) bool {
	if !disk.IsGone(path) {
		return false
	}
	records, err := d.Catalog.SharesAround(path)
	return err == nil && !slices.ContainsFunc(records, func(r catalog.Overlap) bool { return r.Own && r.TargetInside == "" })
}
