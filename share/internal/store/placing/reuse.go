package placing

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// Move is a complete file in disk.OldDir, and the target that it is about to become.
type Move struct {
	From string
	To   *Target

	origin catalog.Origin
}

// MoveLocal saves new files by moving local files that have the same content and are no longer needed at
// their old path. So a file that another peer has renamed is also renamed on this machine, and not
// downloaded again.
func (b *Batch) MoveLocal(ctx context.Context) error {
	free := map[content.ID][]*Source{}
	for _, path := range slices.Sorted(maps.Keys(b.Leaving)) {
		s := b.Leaving[path]
		if s.Path != path {
			continue // the same file under a name that differs only in case
		}
		free[s.ID] = append(free[s.ID], s)
	}
	var vacated []string
	find := func(t *Target) (Move, error) {
		all := free[t.Entry.ID]
		if len(all) == 0 {
			return Move{}, ErrBusy
		}
		s := all[0]
		free[t.Entry.ID] = all[1:]
		vacated = append(vacated, path.Dir(s.Path))
		err := b.SetAside(s)
		if err == nil && s.At == s.Path {
			err = ErrBusy // the file was deleted here in the meantime
		}
		return Move{s.At, t, s.Origin}, err
	}
	err := b.moveToTargets(ctx, find, func(m Move) error { return b.placeFile(ctx, m.From, m.To, nil, m.origin) })
	for _, dir := range vacated {
		b.RemoveEmptyDirs(dir)
	}
	return err
}

// RestoreOld saves targets by renaming old versions, which needs no room. paths has results of Find, by their contents.
func (b *Batch) RestoreOld(ctx context.Context, paths map[content.ID]string) error {
	taken := map[string]bool{}
	find := func(t *Target) (Move, error) {
		at := paths[t.Entry.ID]
		if at == "" || taken[at] || IsStaged(at) {
			return Move{}, ErrBusy
		}
		taken[at] = true
		return Move{From: at, To: t}, nil
	}
	return b.moveToTargets(ctx, find, func(m Move) error { return b.restoreFile(ctx, m) })
}

func (b *Batch) restoreFile(ctx context.Context, m Move) error {
	if s := b.Leaving[m.To.Local]; s != nil && s.At == s.Path {
		if _, err := b.thinOutToday(s.Path); err != nil { // first, because it may move the wanted version
			return ErrBusy
		}
	}
	at := m.From
	wanted := m.To.Entry
	if !b.hasContent(ctx, at, wanted.ID) {
		_, local := splitOldPath(at)
		at = b.locate(ctx, local, wanted.ID, wanted.Size)
	}
	if at == "" || b.HasWriter(at) {
		return ErrBusy
	}
	origin := catalog.Written
	if IsOwn(at) {
		origin = catalog.Users
	}
	return b.placeFile(ctx, at, m.To, nil, origin)
}

// moveToTargets saves the targets for which find has a file. Those for which find or place returns ErrBusy stay in b.Targets.
func (b *Batch) moveToTargets(ctx context.Context, find func(*Target) (Move, error), place func(Move) error) error {
	left := map[*Target]bool{}
	note := func(t *Target, err error) error {
		if errors.Is(err, ErrBusy) {
			left[t] = true
			return nil
		}
		return cmp.Or(ctx.Err(), b.CollectProblem(t.Local, err))
	}
	for targets := range slices.Chunk(b.Targets, catalog.BatchMax) {
		var moves []Move
		for _, t := range targets {
			if m, err := find(t); err == nil {
				moves = append(moves, m)
			} else if err = note(t, err); err != nil {
				return err
			}
		}
		if err := b.makeMoves(ctx, moves, func(m Move) error { return note(m.To, place(m)) }); err != nil {
			return err
		}
	}
	b.Targets = slices.DeleteFunc(b.Targets, func(t *Target) bool { return !left[t] })
	return nil
}

func (b *Batch) makeMoves(ctx context.Context, moves []Move, place func(Move) error) error {
	if len(moves) == 0 {
		return nil
	}
	if b.Intend != nil {
		if err := b.Intend(ctx, moves); err != nil {
			return err
		}
	}
	for _, m := range moves {
		err := place(m)
		b.from.Close()
		if err != nil {
			return err
		}
	}
	if err := b.Flush(ctx); err != nil {
		return err
	}
	for _, m := range moves { // only now, because WasPlaced needs these directories
		b.RemoveEmptyDirs(path.Dir(m.From))
	}
	return nil
}

// WasPlaced reports after a crash whether an intended move was made. The target tells nothing, because the user may have changed it
// since. But only this program takes a file out of disk.OldDir without its directory. If in doubt, the result is false.
func (a *Archive) WasPlaced(ctx context.Context, m Move) bool {
	if _, err := a.Root.Lstat(path.Dir(m.From)); err != nil {
		return false
	}
	isOldVersionOf := func(local string) bool { return a.locate(ctx, local, m.To.Entry.ID, m.To.Entry.Size) != "" }
	dir, local := splitOldPath(m.From)
	_, err := a.Root.Lstat(m.From)
	switch {
	case dir == stagingDir && !errors.Is(err, fs.ErrNotExist):
		return false
	case dir != stagingDir && isOldVersionOf(local):
		return false
	}
	return !isOldVersionOf(m.To.Local) && ctx.Err() == nil // exchangeFiles passes through that place
}
