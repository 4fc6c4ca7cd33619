package synced

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/placing"
	"github.com/p2pshare/p2pshare/share/internal/saving"
	"github.com/p2pshare/p2pshare/share/report"
)

// A long download is interrupted for other changes, and then resumes. Resuming takes time, so the time until the next
// interruption doubles each time, from sliceMin to sliceMax.
const (
	sliceMin = 4 * time.Second
	sliceMax = 10 * time.Minute
)

var errInterrupted = errors.New("other changes come first")

// downloadTargets saves the files that were not renamed. It copies what is on this machine, also the unchanged parts of a file's
// earlier version, and gets the rest from the devices that are online. No other peer learns about it.
func (u *update) downloadTargets(whole context.Context) error {
	online := u.listOnline()
	if u.fetches = true; len(online) == 0 {
		u.Targets = slices.DeleteFunc(u.Targets, func(t *placing.Target) bool {
			has, _ := u.syncer.Catalog.Has(t.Entry.ID) // after an error, the file is tried again later
			return !has && t.Entry.Size > 0
		})
	}
	if len(u.Targets) == 0 {
		return nil
	}
	size, own := u.SumTargets(), map[string]bool{}
	u.MakeRoom(size, placing.RecentFor)
	for t := range u.paths {
		for local := t.Local; !own[local]; local = path.Dir(local) {
			own[local] = true
		}
	}
	ctx, cancel := context.WithCancelCause(whole)
	var watching sync.WaitGroup
	slice := max(u.slice, sliceMin)
	watching.Go(func() { u.interruptOnOtherChanges(ctx, slice, own, cancel) })
	meter, seeds := u.newMeter(), saving.EarlierVersion(u.dir)
	meter.Begin(report.PhaseFetching, size)
	crowd := u.syncer.Engine.NewCrowd(meter)
	source, copies := u.syncer.Files.OfSynced(u.key)
	crowd.UseOnly(source)
	crowd.Private = true
	crowd.Scoped.Store(true)
	crowd.Expect(ctx, size)
	for _, p := range online {
		crowd.Offer(ctx, p)
	}
	tree := saving.NewTree(&saving.Job{Crowd: crowd, Meter: meter, Note: meter.Note, Seeds: seeds, Here: copies, System: u.system})
	err := seeds.Open()
	if err == nil {
		err = u.DownloadMissing(ctx, tree)
	}
	cancel(nil)
	watching.Wait()
	crowd.Close()
	seeds.Close()
	u.Targets = slices.DeleteFunc(u.Targets, func(t *placing.Target) bool { return t.Identity != disk.Identity{} })
	u.needed = u.SumTargets()
	u.mergeProblems(&tree.Problems)
	switch u.slice = 0; {
	case err != nil && context.Cause(ctx) == errInterrupted:
		u.slice = min(2*slice, sliceMax)
		return errInterrupted
	case whole.Err() == nil && (errors.Is(err, report.ErrUnreachable) || errors.Is(err, report.ErrNotFound)):
		return nil // the files count as missing
	}
	return cmp.Or(whole.Err(), err)
}

// mergeProblems adds the problems of a download. Files with the same content are copied from the first one. If that one was not
// downloaded, the others count as missing, and not as problems.
func (u *update) mergeProblems(more *report.Problems) {
	twin := report.ProblemKeyOf(fs.ErrNotExist)
	if rest := slices.DeleteFunc(slices.Clone(u.Problems.First), func(p report.Problem) bool { return p.Key == twin }); len(rest) < len(u.Problems.First) {
		u.Problems.First, u.Problems.Count = rest, int64(len(rest))
	}
	for _, p := range more.First {
		u.Problems.Add(p)
	}
}

// interruptOnOtherChanges cancels a download when another device has news, or when the user has changed a path that is not in
// own. It first lets the download run for the given time. If the system does not report changes, it always assumes that there are
// some.
func (u *update) interruptOnOtherChanges(ctx context.Context, after time.Duration, own map[string]bool, cancel context.CancelCauseFunc) {
	for wait := after; node.Await(ctx, time.After(wait)) == nil; wait = time.Second {
		news := !u.tree.ReportsAll() || u.tree.HasChanged(func(local string) bool { return !own[local] })
		if u.withLock(func() { news = news || len(u.inbox) > 0 }); news {
			cancel(errInterrupted)
		}
	}
}
