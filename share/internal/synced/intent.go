package synced

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// A rename and its record can't reach the disk together. If a crash came between them, the user's next change of that file would look
// like a conflict. So the journal has the intent first, and the next start finds out which of the renames were made.

// intend stores the renames that follow.
func (u *update) intend(ctx context.Context, intents []state.Intent) error {
	u.state.SetIntents(intents)
	return u.fsyncAndSaveState(ctx)
}

// endIntents stores what has become of them. It implements placing.Batch.Flush.
func (u *update) endIntents(ctx context.Context) error { return u.intend(ctx, nil) }

// intendMoves implements placing.Batch.Intend.
func (u *update) intendMoves(ctx context.Context, moves []placing.Move) error {
	var intents []state.Intent
	for _, m := range moves {
		intents = append(intents, state.Intent{Path: u.paths[m.To], From: m.From})
	}
	return u.intend(ctx, intents)
}

func (u *update) intendRenames(ctx context.Context, dirs []move) error {
	var intents []state.Intent
	for _, m := range dirs {
		intents = append(intents, state.Intent{Path: m.to, Dir: m.from})
	}
	return u.intend(ctx, intents)
}

// completeIntents records the renames that were made before a crash. The next scan then finds what the user has done since.
func (up *updater) completeIntents(ctx context.Context, root *os.Root) error {
	intents := up.store.state.Intents()
	if len(intents) == 0 {
		return nil
	}
	u := up.newUpdate(root)
	for _, intent := range intents {
		switch {
		case up.guard.restored || up.store.getRecord().Joining: // the files of a copy may be from another moment than its journal
		case intent.Dir != "":
			u.completeRename(move{intent.Dir, intent.Path})
		case len(intent.Files) > 0:
			u.completeDirPlacing(intent)
		default:
			u.completePlacing(ctx, intent.Path, intent.From)
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	u.state.SetIntents(nil)
	u.served.shareFiles(ctx, u.shared) // after an error, the scan reads these files
	return nil
}

func (u *update) completeRename(m move) {
	_, left := u.Root.Lstat(u.state.FindLocalPath(m.from))
	arrived, err := u.Root.Lstat(u.state.FindLocalPath(m.to))
	wasMade := errors.Is(left, fs.ErrNotExist) && err == nil && arrived.IsDir()
	if wasMade && u.state.Here.Get(m.from).ID == index.Dir && u.state.Here.Get(m.to).ID.IsZero() {
		u.moveRecords(m, u.listEntriesBelow([]move{m})[m.from])
	}
}

func (u *update) completePlacing(ctx context.Context, p names.Path, from string) {
	v := u.state.Get(p)
	was := u.state.Here.Get(p)
	local := u.state.FindLocalPath(p)
	if !index.IsFile(v.ID) || v.ID == was.ID {
		return
	}
	if info, err := disk.LstatIn(u.Root, local); err == nil && placing.IsSame(was.Identity, disk.IdentityOf(info).Like(was.Identity)) {
		return
	}
	if !u.WasPlaced(ctx, placing.Move{From: from, To: &placing.Target{Local: local, Entry: names.Entry{ID: v.ID, Size: v.Size}}}) {
		return
	}
	u.recordFileAfterCrash(p, placing.IsOwn(from))
}

// recordFileAfterCrash records that the version of the index was placed at p. The next scan reads the file.
func (u *update) recordFileAfterCrash(p names.Path, own bool) {
	v := u.state.Get(p)
	was := u.state.Here.Get(p)
	now := state.WithModes(state.LocalFile{ID: v.ID, Name: was.Name, Own: own}, v, v.Mode)
	now.Identity = disk.Identity{Size: v.Size, Mtime: v.Time, Ctime: disk.CtimeUnknown}
	now.DiskMode = 0 // the umask may have limited it
	now.Arrived = u.findArrival(p, now.ID)
	u.store.setLocalFile(p, now)
	if was.ID.IsZero() {
		u.guard.noteDownloadedBeforeCrash(p)
	}
}
