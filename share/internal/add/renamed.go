package add

import (
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
)

// A restricted entry that a directory has left out keeps its restriction under a new name, also if its content changes. That
// needs a disk which records when a file was created.

func markFile(path string) (_ catalog.FileMark, ok bool) {
	info, err := disk.Lstat(path)
	if err != nil {
		return catalog.FileMark{}, false
	}
	born, ok := disk.BirthTime(path, info)
	return catalog.FileMark{Number: disk.IdentityOf(info).Ino, Born: born}, ok
}

// rememberLeftOut records which entry is at a restricted path now.
func (ad *Adder) rememberLeftOut(path string) {
	mark, ok := markFile(path)
	if !ok {
		return
	}
	if err := ad.Catalog.PutLeftOut(mark, path); err != nil { // only log it, because the entry is left out all the same
		ad.Log.Warn("recording a restricted entry failed", "path", path, "err", err)
	}
}

// carryOverRestriction gives path the restriction of the path at which its entry was last left out, and returns it. It returns
// nil if there is none. A download keeps its restriction only if it was renamed inside the directory of the job.
func (a *addJob) carryOverRestriction(path string) (*catalog.Restriction, error) {
	ad := a.adder
	mark, ok := markFile(path)
	if !ok {
		return nil, nil
	}
	earlier, err := ad.Catalog.LeftOutAt(mark)
	if err != nil || earlier == "" || earlier == path {
		return nil, err
	}
	r, err := a.restrictionOfEntry(earlier)
	if err != nil || r == nil || !a.leavesOut(path, *r) {
		return nil, err
	}
	wasInside := strings.HasPrefix(earlier, a.path+string(filepath.Separator))
	if r.Cause != catalog.CauseUser && !wasInside {
		return nil, nil
	}
	return r, ad.Access.RestrictPath(path, *r, nil)
}
