package local

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Examine checks a share on the disk, and sets s.State. For a share that is not watched, or whose listing
// is damaged, it also sets s.Problems.
func (fl *Files) Examine(ctx context.Context, s *report.Share, r catalog.Record) error {
	return fl.examine(ctx, s, r, fl.findChangedFiles)
}

// ExamineOrRecall is Examine for frequent callers. For the files of a large directory, it reuses a recent result.
func (fl *Files) ExamineOrRecall(ctx context.Context, s *report.Share, r catalog.Record) error {
	return fl.examine(ctx, s, r, fl.recallChangedFiles)
}

type changeFinder func(context.Context, catalog.Record) (*report.Problems, error)

func (fl *Files) examine(ctx context.Context, s *report.Share, r catalog.Record, findChanged changeFinder) error {
	err := fl.findStateAndProblems(ctx, s, r, findChanged)
	if err != nil || ctx.Err() != nil {
		return err
	}

	if s.State != report.StateShared {
		now, exists, _ := fl.Catalog.ByOwner(r.Owner, r.Path) // after an error, the state of r counts
		if !exists {
			return nil
		}
		if now.Key != r.Key || now.ID != r.ID || now.Attrs != r.Attrs { // it was replaced meanwhile, and its files are forgotten
			*s = now.Share
			return fl.examine(ctx, s, now, findChanged)
		}
	}

	if r.Watch == nil {
		fl.reportIfChanged(*s, r)
	}
	return nil
}

func (fl *Files) findStateAndProblems(ctx context.Context, s *report.Share, r catalog.Record, findChanged changeFinder) (err error) {
	s.State, err = fl.quickShareState(r, disk.OwnerPatience)
	if err == nil && s.State == stateTouched {
		return fl.examineTouchedFile(ctx, s, r)
	}
	if err != nil || r.Kind != names.KindDir || s.State != report.StateShared {
		return err
	}

	for _, id := range []content.ID{r.ID, r.Attrs} {
		if fl.isListingDamaged(ctx, r.Key, id) {
			s.State = report.StateModified
			s.Problems = []report.Problem{report.DamagedListing(id)}
			s.ProblemCount = 1
			return nil
		}
	}
	if r.Watch != nil {
		return nil
	}
	changed, err := findChanged(ctx, r)
	s.Problems = slices.Concat(changed.First, r.Problems)
	s.ProblemCount = r.ProblemCount + changed.Count
	s.Problems = s.Problems[:min(len(s.Problems), report.ProblemsMax)]
	return err
}

// examineTouchedFile sets the state of a single file in stateTouched. If the file has only grown, it stays shared, and has
// the same problem as in a directory.
func (fl *Files) examineTouchedFile(ctx context.Context, s *report.Share, r catalog.Record) (err error) {
	s.State, err = fl.readTouchedFile(ctx, r)
	if err != nil || s.State != report.StateShared || r.Watch != nil {
		return err
	}

	f, ok, err := fl.Catalog.File(r.Key, r.Path) // the reading may have recorded a new time
	if err != nil || !ok {
		return err
	}

	var changed report.Problems
	fl.addIfChanged(ctx, &changed, catalog.File{FileRecord: f, Path: r.Path, Share: r.Key}, filepath.Base(r.Path))
	s.Problems = changed.First
	s.ProblemCount = changed.Count
	return nil
}

// stateTouched is the state of a file that must be read to find out whether it was modified. Either its times
// have changed but not its size, or data may only have been appended.
const stateTouched report.State = "touched"

// readTouchedFile reads a single file in stateTouched to find out whether its data has changed, and returns its state.
func (fl *Files) readTouchedFile(ctx context.Context, r catalog.Record) (report.State, error) {
	f, ok, err := fl.Catalog.File(r.Key, r.Path)
	if err != nil || !ok {
		return report.StateModified, err
	}
	if fl.CheckUnchanged(ctx, catalog.File{FileRecord: f, Path: r.Path, Share: r.Key}) != nil {
		return report.StateModified, nil
	}
	return report.StateShared, nil
}

// quickShareState returns the state of a share from the file information on the disk. It reads data only from a file that has
// grown, and then only the first and the last chunk group. For a directory, it checks only the directory itself, not the files
// in it.
func (fl *Files) quickShareState(r catalog.Record, patience time.Duration) (report.State, error) {
	dev, err := fl.Catalog.DeviceOf(r)
	if err != nil {
		return "", err
	}
	info, err := fl.Silence.Stat(dev, r.Path, patience)
	if err != nil {
		return report.StateMissing, nil
	}
	if r.Kind == names.KindDir && !info.IsDir() {
		return report.StateModified, nil
	}
	if fl.Catalog.CheckAway(r, info) != nil {
		return report.StateMissing, nil
	}
	if r.Kind == names.KindDir || (r.Patched != nil && r.Patched.Copies != "") {
		return report.StateShared, nil
	}
	f, ok, err := fl.Catalog.File(r.Key, r.Path)
	if err != nil {
		return "", err
	}
	now := disk.IdentityOf(info)
	switch {
	case !ok || !osfile.IsRegular(info) || (f.Modified && f.Identity.SameVersion(now)):
		return report.StateModified, nil
	case f.Identity.MayHaveGrown(now) && fl.mayStillBeginWithContent(context.Background(), catalog.File{FileRecord: f, Path: r.Path, Share: r.Key}):
		return stateTouched, nil
	case f.Identity.Size != now.Size:
		return report.StateModified, nil
	case !f.Identity.SameVersion(now.Like(f.Identity)) || f.Modified:
		return stateTouched, nil
	}
	return report.StateShared, nil
}

// Servable reports whether a share still exists on the disk. It does not read the files. If it returns false,
// other peers get no manifest of the share, because they could not download it. A file whose times have
// changed counts as existing, because it is checked when it is served.
func (fl *Files) Servable(r catalog.Record) bool { return fl.StateForPeer(r) == report.StateShared }

// StateForPeer is like Servable, but also says why a share can't be served.
func (fl *Files) StateForPeer(r catalog.Record) report.State {
	state, err := fl.quickShareState(r, disk.PeerPatience)
	switch {
	case err != nil:
		return report.StateMissing
	case state == report.StateShared || state == stateTouched:
		return report.StateShared
	}
	fl.doubt(r)
	return state
}

// HasShare reports whether a share on this machine has the content with this ID. It does not read the files.
func (fl *Files) HasShare(id content.ID) (bool, error) {
	records, err := fl.Catalog.ByID(id)
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(records, fl.Servable) {
		return true, nil
	}
	found, err := fl.Catalog.SharesWith(id)
	for i, r := range found.Shares {
		if r.ID == id {
			continue // Servable has already checked the shares that consist of this file alone
		}
		for f := range found.FilesIn(i) {
			info, err := fl.Silence.Stat(f.Identity.Dev, f.Path, disk.OwnerPatience)
			if err == nil && (info.Size() == f.Identity.Size || f.Identity.MayHaveGrown(disk.IdentityOf(info))) {
				return true, nil
			}
		}
	}
	return false, err
}

// mayStillBeginWithContent reports whether a file that has grown still begins with the content that was shared. It also returns
// true if the check had to be postponed (ErrRereading).
func (fl *Files) mayStillBeginWithContent(ctx context.Context, f catalog.File) bool {
	err := fl.checkUnchanged(ctx, f, false)
	return err == nil || errors.Is(err, ErrRereading)
}

// IsUnchanged reports whether all files of a share are unchanged.
func (fl *Files) IsUnchanged(ctx context.Context, r catalog.Record) (bool, error) {
	if state, err := fl.quickShareState(r, disk.OwnerPatience); err != nil || state == report.StateMissing {
		return false, err
	}
	for f, err := range fl.Catalog.FilesOfShare(r.Key) {
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return false, err
		}
		h, err := fl.openIfUnchanged(ctx, f, true)
		if err != nil {
			return false, ctx.Err()
		}
		h.Close()
		if h.identity.Size != h.Size() {
			return false, nil
		}
	}
	return true, nil
}
