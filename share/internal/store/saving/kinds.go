package saving

import (
	"cmp"
	"context"
	"path"

	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/names"
)

// A file gives way to a directory, and a directory to a file, if earlier downloads have saved all of it. The user's own
// things stay, even on request. The old files have no successor, so they are set aside.

// blockedEntry is a wanted entry whose place has something of another kind.
type blockedEntry struct {
	local string
	kind  names.Kind
	why   error // an ErrInTheWay; nil for a directory that may be blocked
}

// compareKinds adds the blocked entries to c.
func (t *Tree) compareKinds(ctx context.Context, c *Comparison, blocked []blockedEntry, earlier earlierVersions) {
	t.displaced = map[string][]oldFile{}
	stays := map[string]bool{"": true}
	for _, e := range blocked {
		at := t.findOtherKind(e)
		if _, isKnown := t.displaced[at]; !isKnown && !stays[at] {
			old, givesWay := t.listOldFiles(ctx, at, earlier, false)
			givesWay = givesWay && (len(old) > 0 || t.wasListedAsDir(at))
			stays[at] = !givesWay
			if givesWay {
				t.displaced[at] = old
				c.addOldFiles(old)
				c.HasDisplaced = c.HasDisplaced || len(old) > 0
			}
		}

		if stays[at] {
			c.Obstacle = cmp.Or(c.Obstacle, e.why)
		} else {
			c.Missing = append(c.Missing, e.local)
		}
	}
}

// findOtherKind returns the file that is where e needs a directory, or the directory that is where it needs a file, or "".
func (t *Tree) findOtherKind(e blockedEntry) (at string) {
	for end, c := range e.local + "/" {
		if c != '/' {
			continue
		}

		at = e.local[:end]
		info, err := t.root.Lstat(at)
		needsDir := at != e.local || e.kind == names.KindDir
		switch {
		case err == nil && info.IsDir() && needsDir:
		case err == nil && info.IsDir():
			return at
		case err == nil && info.Mode().IsRegular() && needsDir:
			return at
		default:
			return ""
		}
	}
	return ""
}

// wasListedAsDir reports whether the last download had a directory at local. Any other empty one is the user's.
func (t *Tree) wasListedAsDir(local string) bool {
	was := t.evidence.earlier.Listing
	if was == nil {
		return false
	}
	isListed, err := was.HasDir(names.Path(local))
	return isListed && err == nil
}

// isDisplaced reports whether the file at local gives way to another kind.
func (t *Tree) isDisplaced(local string) bool {
	for at := local; len(t.displaced) > 0 && at != "."; at = path.Dir(at) {
		if _, ok := t.displaced[at]; ok {
			return true
		}
	}
	return false
}

// removeDisplaced clears the places of other kinds. If one stays, saving the entries that need it fails.
func (t *Tree) removeDisplaced() error {
	for at, old := range t.displaced {
		for _, file := range old {
			if !t.plan.mayReplace(file.local) {
				continue
			}

			file.hasSuccessor = false
			err := Explain(file.local, t.removeOldFile(file))
			if err != nil && !ConcernsOneFile(err) {
				return err
			}
		}
		symlinks.RemoveEmptyDirs(t.root, at)
		t.disk.MarkChanged(path.Dir(at))
		t.written++
	}
	return nil
}
