package requests

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/synced"
	"github.com/p2pshare/p2pshare/share/report"
)

// Settle exchanges the changes that the folder has now, and reports its progress meanwhile; see share.Library.SettleSync.
func Settle(ctx context.Context, s *synced.Syncer, dir string, since time.Time, o SyncOptions) (folder report.Synced, err error) {
	dir = s.Catalog.ReadRealPath(dir)
	settled := make(chan struct{})
	go func() {
		defer close(settled)
		folder, err = s.Settle(ctx, dir, cmp.Or(since, time.Now()))
	}()

	for {
		select {
		case <-settled:
			return folder, err
		case <-s.Changed():
		}
		now, _ := s.Describe(dir) // Settle returns the error
		o.reportUpdate(now, report.PhaseFetching)
	}
}

// Answer answers the question of a folder, and waits for the update that follows; see share.Library.AnswerSync.
func Answer(ctx context.Context, s *synced.Syncer, dir string, a synced.Answer, o SyncOptions) (report.Synced, error) {
	if a != synced.Accept && a != synced.Restore && a != synced.Dismiss {
		return report.Synced{}, report.Explainf(report.ErrRefused, "the answer %q is not %q, %q or %q", a, synced.Accept, synced.Restore, synced.Dismiss)
	}

	dir = s.Catalog.ReadRealPath(dir)
	if _, err := awaitUpdateEnd(ctx, s, dir, report.PhaseHashing, o); err != nil { // a peer that has just started does not ask yet
		return report.Synced{}, err
	}

	if err := s.Answer(dir, a); err != nil {
		return report.Synced{}, err
	}
	return awaitUpdateEnd(ctx, s, dir, report.PhaseFetching, o)
}

// awaitUpdateEnd waits until the folder is no longer in the state FollowUpdating. With o.Detached, it returns at once.
func awaitUpdateEnd(ctx context.Context, s *synced.Syncer, dir string, phase report.Phase, o SyncOptions) (report.Synced, error) {
	for {
		changed := s.Changed()
		wasWorking := s.IsWorking(dir)
		folder, err := s.Describe(dir)
		if err != nil || folder.State != report.FollowUpdating || o.Detached {
			return folder, err
		}
		if !wasWorking && !s.IsWorking(dir) {
			return folder, nil
		}

		o.reportUpdate(folder, phase)
		if err := chans.Await(ctx, changed); err != nil {
			return folder, err
		}
	}
}

// reportUpdate reports the progress of a folder. It notes once that the folder waits for a device that is reading its files.
func (o *SyncOptions) reportUpdate(folder report.Synced, phase report.Phase) {
	i := slices.IndexFunc(folder.Devices, func(d report.SyncedDevice) bool { return d.Reading })
	if i >= 0 && o.Note != nil {
		o.Note(folder.Devices[i].Name + " is still reading its files")
		o.Note = nil
	}

	if o.Progress != nil && folder.Total > 0 {
		o.Progress(report.Progress{Phase: phase, Done: folder.Done, Total: folder.Total})
	}
}
