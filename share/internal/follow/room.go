package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// listWanted implements placing.Archive.Wanted.
func (u *Update) listWanted() placing.Contents {
	wanted := placing.Contents{}
	for _, t := range u.Targets {
		wanted[t.Entry.ID] = t.Entry.Size
	}
	return wanted
}

// restoreOldIfTight takes back the old versions that the publisher has returned to, if their download does not fit.
func (u *Update) restoreOldIfTight(ctx context.Context) error {
	if len(u.Targets) == 0 || u.MeasureLack(u.SumTargets()) <= 0 {
		return nil
	}
	paths := map[content.ID]string{}
	for at, file := range u.Find(ctx, u.listWanted()) {
		paths[file.Record.ID] = at
	}
	return u.RestoreOld(ctx, paths)
}

// findRoom deletes what has arrived of files that are no longer wanted, and then lets old versions give way to the targets.
func (u *Update) findRoom() {
	u.CleanStaging(slices.Concat(u.Targets, u.listSlowTargets())) // ignore the error: the next update tries again
	if len(u.Targets) > 0 {
		u.MakeRoom(u.SumTargets())
	}
}

// downloadWhatFits leaves the files for which the disk has no room to the next update, so that they hold up no others. If none seems to
// fit, it tries all, because sparse and cloned files need less than their size.
func (u *Update) downloadWhatFits(ctx context.Context, wanted []*placing.Target) error {
	free := disk.FreeSpace(u.Root.Name())
	if free < 0 || u.SumTargets() <= free {
		return u.downloadLargeLast(ctx, wanted)
	}
	slices.SortStableFunc(u.Targets, func(a, b *placing.Target) int { return cmp.Compare(a.Entry.Size, b.Entry.Size) })
	fitting := slices.IndexFunc(u.Targets, func(t *placing.Target) bool {
		free -= t.Entry.Size - u.CountStagedBytes(t)
		return free < 0
	})
	if fitting < 0 {
		return u.downloadLargeLast(ctx, wanted)
	}
	var postponed error
	first := u.Targets[fitting].Local
	if fitting > 0 {
		u.Targets = u.Targets[:fitting]
		postponed = report.ErrNoSpace
		u.Problems.Add(report.ProblemOf(first, postponed)) // also keeps what has arrived of it
	}
	err := cmp.Or(u.downloadLargeLast(ctx, wanted), postponed)
	if errors.Is(err, report.ErrNoSpace) {
		return fmt.Errorf("%s does not fit: %w", names.Escape(first), err)
	}
	return err
}
