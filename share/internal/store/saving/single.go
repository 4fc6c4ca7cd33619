package saving

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/copies"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// A single file is updated like a directory with one path, which is copies.Top.

// Compare adds the target of a single file to u, and returns the decision for it. Call it before Run. findVerified returns the content
// of a file with this identity that need not be read, or the zero ID.
func (s *File) Compare(ctx context.Context, u *Update, findVerified func(disk.Identity) content.ID) (copies.Decision, error) {
	s.Update = u
	u.job, u.root = s.Job, s.Root

	there, err := s.examineTarget(ctx, findVerified)
	if err != nil {
		return copies.Decision{}, Explain(s.Name, err)
	}
	if there.id == s.ID {
		s.equal = there
	}

	s.compared = u.decide(s.Name, copies.Top, there, copies.KindFile, s.ID)
	u.add(s.compared)
	return s.compared.Decision, nil
}

func (s *File) examineTarget(ctx context.Context, findVerified func(disk.Identity) content.ID) (existing, error) {
	info, err := statTarget(s.Root, s.Name)
	if err != nil {
		return existing{}, nil // Run reports all errors but that of a missing file
	}

	identity := disk.IdentityOf(info)
	if id := findVerified(identity); !id.IsZero() {
		s.IsUnread = id == s.ID
		return existing{info: info, id: id, settled: identity}, nil
	}

	s.Meter.Begin(report.PhaseVerifying, info.Size())
	mayBeSaved := s.Update.Consent > copies.MayAdd && s.Update.saved.HasFileAt(copies.Top)
	there, err := s.Update.examine(ctx, s.Name, s.ID, func(size int64) bool { return s.Size < 0 || size == s.Size || mayBeSaved })
	if errors.Is(err, fs.ErrNotExist) {
		return existing{}, nil
	}
	return there, err
}

// adoptComparedTarget makes the target the result if Compare has found the wanted content there. It reports whether it has done so.
func (s *File) adoptComparedTarget(ctx context.Context) (isAdopted bool, _ error) {
	if s.tree != nil || s.Update == nil {
		return false, nil
	}

	err := s.Update.followAttrs(ctx, s.Job.System.HasModes(), func(_ string, before, after disk.Identity) {
		if s.equal.settled != before { // it was too new to be trusted
			after.Ctime = disk.CtimeUnknown
		}
		s.equal.settled = after
	})
	if err != nil || s.equal.info == nil || s.Update.findStep(s.Name).Removes() {
		s.IsUnread = false
		return false, err
	}

	removePart(s.Root, tempName(s.Root, s.Name)) // that of another version; after an error, the next download tries again
	s.Already = true
	s.Size = s.equal.info.Size()
	s.identity = s.equal.settled
	s.outboard = s.equal.outboard
	return true, nil
}

// IsUntouchedDownload reports whether the target is still the file that Compare has found, and a download has saved it.
func (s *File) IsUntouchedDownload() bool {
	info, err := disk.LstatIn(s.Root, s.Name)
	isSaved := s.compared.Reason == copies.IsOutdated || s.compared.Reason == copies.IsEqual
	return err == nil && isSaved && s.compared.identity == disk.IdentityOf(info)
}

// MakeWayForDir sets aside the single file at name if u allows that the directory t takes its place.
func (u *Update) MakeWayForDir(ctx context.Context, t *Tree, root *os.Root, name string) error {
	u.job, u.root = t.job, root
	there, err := u.examine(ctx, name, content.ID{}, func(int64) bool { return false }) // with or without edits, it is kept
	if err != nil {
		return Explain(name, err)
	}

	s := u.decide(name, copies.Top, there, copies.KindDir, content.ID{})
	if !s.Removes() {
		return nil
	}
	u.add(s)
	if err := u.remove(name); err != nil {
		return Explain(name, err)
	}
	return u.aside.syncNames(root)
}
