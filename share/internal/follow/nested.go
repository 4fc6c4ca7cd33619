package follow

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// NestedError is returned if the publisher's directory contains a copy of the share in which it would be saved.
// It matches ErrRefused.
type NestedError struct {
	Share string     // path of the share
	Copy  names.Path // path of the copy in the publisher's directory
}

func (e *NestedError) Error() string {
	share := names.Escape(e.Share)
	return fmt.Sprintf("the publisher's %s is a copy of your %s: each copy would contain the other, without end; follow it into a folder outside %s",
		names.Escape(string(e.Copy)), share, share)
}

func (e *NestedError) Unwrap() error { return report.ErrRefused }

// checkNested returns a NestedError if the publisher's version contains a copy of a watched share. byName is the
// argument of FindCopy.
func (o overlap) checkNested(publisher *listing.File, byName bool) (err error) {
	var found names.Path
	if o.followed != "" {
		found, err = FindCopy(o.list, publisher, names.Path(strings.TrimSuffix(o.followed, "/")), byName)
	}
	if found == "" && err == nil {
		found, err = o.findDeeperCopy(publisher)
	}
	if found != "" {
		return &NestedError{Share: o.share.Path, Copy: found}
	}
	return err
}

// findDeeperCopy finds the circles that FindCopy misses, for example because the share has no files of its own. Each
// round of a circle repeats the same directories in a path. findDeeperCopy returns a new path of the publisher that has
// them three times, if the share has the same entry with one repetition less. Otherwise it returns "".
func (o overlap) findDeeperCopy(publisher *listing.File) (names.Path, error) {
	for e, err := range publisher.Entries() {
		if err != nil {
			return "", err
		}
		at, shared := o.pathInShare(e.Path)
		if !shared {
			continue
		}
		for shorter := range dropRepetitions(at) {
			if id, ok := o.entries[shorter]; ok && id == e.ID {
				if _, known := o.entries[at]; !known {
					return e.Path, nil
				}
			}
		}
	}
	return "", nil
}

// periodMax is the largest number of directories that one round of a circle is expected to add to a path.
const periodMax = 32

// dropRepetitions looks for components that p has three times in a row, and yields p with only two of them.
func dropRepetitions(p string) iter.Seq[string] {
	return func(yield func(string) bool) {
		parts := strings.Split(p, "/")
		for period := 1; period <= min(periodMax, len(parts)/3); period++ {
			for i, equal := period, 0; i < len(parts); i++ {
				equal++
				if parts[i] != parts[i-period] {
					equal = 0
				}
				if equal == 2*period {
					if !yield(strings.Join(slices.Concat(parts[:i+1-period], parts[i+1:]), "/")) {
						return
					}
					break
				}
			}
		}
	}
}

// FindCopy looks for a copy of a share in the listing of a publisher, and returns its path, or "" if there is
// none. It ignores the directory followed, a path in the share, because the publisher's files are saved there.
// A directory counts as a copy if it has half of the share's files, because it may be older than the share. If
// byName is true, files with the same name and another content also count.
func FindCopy(share, publisher *listing.File, followed names.Path, byName bool) (names.Path, error) {
	own := map[string]content.ID{}
	found := map[string]int{}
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
				found[dir]++
				if 2*found[dir] >= len(own) {
					return names.Path(dir), nil
				}
			}
		}
	}
	return "", nil
}
