package follow

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Two people may follow each other's directory, each into the directory that they share. Then each directory
// would contain a copy of the other, which contains a copy of the first one, and so on. An update that would
// add such a copy returns a NestedError.

// NestedError is returned if the publisher's directory contains a copy of the share in which it would be saved.
// It matches ErrRefused.
type NestedError struct {
	Share string     // path of the share
	Copy  names.Path // path of the copy in the publisher's directory
}

func (e *NestedError) Error() string {
	share := names.Escape(e.Share)
	return fmt.Sprintf("the publisher's %s is a copy of your %s: each copy would contain the other, without end; follow it into a directory outside %s",
		names.Escape(string(e.Copy)), share, share)
}

func (e *NestedError) Unwrap() error { return report.ErrRefused }

// checkNestedInWatchedShare returns a NestedError if a followed directory is in a watched share of this peer, and the
// publisher's version contains a copy of this share.
func (k *followed) checkNestedInWatchedShare(list *listing.File) error {
	f, nested := k.record, k.record.Nested
	f.Nested = false
	for dir := filepath.Dir(f.Dir); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		r, ok, err := k.Catalog.ByPath(dir)
		if err != nil {
			return err
		}
		if !ok || r.Watch == nil {
			continue
		}
		inside, err := filepath.Rel(dir, f.Dir)
		if err != nil {
			return err
		}
		own, err := k.Listings.Open(r.ID)
		if err != nil {
			return err
		}
		found, err := FindCopy(own, list, names.Path(names.NFC(filepath.ToSlash(inside))), nested)
		if err = errors.Join(err, own.Close()); err != nil {
			return err
		}
		if found != "" {
			f.Nested = true
			return &NestedError{Share: dir, Copy: found}
		}
	}
	return nil
}

// FindCopy looks for a copy of a share in the listing of a publisher, and returns its path, or "" if there is
// none. It ignores the directory followed, a path in the share, because the publisher's files are saved there.
// A directory counts as a copy if it has half of the share's files, because it may be older than the share. If
// byName is true, files with the same name and another content also count.
func FindCopy(share, publisher *listing.File, followed names.Path, byName bool) (names.Path, error) {
	own, found := map[string]content.ID{}, map[string]int{}
	for e, err := range share.Entries() {
		if err != nil {
			return "", err
		}
		if e.Kind == names.KindFile && e.Size > 0 && !strings.HasPrefix(string(e.Path), string(followed)+"/") {
			own[string(e.Path)] = e.ID
		}
	}
	for e, err := range publisher.Entries() {
		if err != nil {
			return "", err
		}
		for i, c := range string(e.Path) {
			if c != '/' {
				continue
			}
			if id, ok := own[string(e.Path)[i+1:]]; ok && (byName || id == e.ID) {
				dir := string(e.Path)[:i]
				if found[dir]++; 2*found[dir] >= len(own) {
					return names.Path(dir), nil
				}
			}
		}
	}
	return "", nil
}
