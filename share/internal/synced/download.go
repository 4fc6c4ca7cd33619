package synced

import (
	"cmp"
	"context"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Files are downloaded beside the loop, into the staging directory. The loop only moves them to their places. Each update starts
// jobs of its own, so that a new change does not wait for the earlier ones.

const (
	fewFiles = 64
	// jobsMax is the number of jobs of one kind that run at the same time.
	jobsMax = 8
)

// cancelOutdated cancels the jobs with a large file that is no longer wanted, or with any file that the user no longer wants here.
// It also cancels a job if most of its paths have vanished, for example with a renamed directory. wanted is sorted.
func (u *update) cancelOutdated(wanted []names.Path) {
	vanished := map[*job]int{}
	for p, c := range u.downloads.byPath {
		_, isWanted := slices.BinarySearch(wanted, p)
		if !isWanted {
			vanished[c.job]++
		}

		isOutdated := !isWanted || u.state.Get(p).ID != c.target.Entry.ID
		isMostlyInVain := 2*vanished[c.job] > len(c.job.paths)
		if u.state.IsAway(p) || (c.job.large && isOutdated) || isMostlyInVain {
			c.job.cancelled = true
			c.job.cancel()
		}
	}
}

// startDownloads starts jobs for the targets that were not renamed, and records which can't be downloaded now.
func (u *update) startDownloads(ctx context.Context, postponed []names.Path) error {
	online := u.exchange.listOnline()
	d := u.downloads
	awaited := map[content.ID]bool{} // a job will complete these, or leave its parts
	freesParts := false
	for _, c := range d.byPath {
		if c.job.cancelled || c.job.large {
			awaited[c.target.Entry.ID] = true
		}
		freesParts = freesParts || (c.job.cancelled && c.job.large)
	}

	u.Targets = slices.DeleteFunc(u.Targets, func(t *placing.Target) bool {
		p := u.paths[t]
		c, claimed := d.byPath[p]
		isInLargeJob := claimed && c.job.large
		if isInLargeJob || awaited[t.Entry.ID] || (freesParts && t.IsLarge()) {
			return true // the end of that job leads to another update
		}
		if d.failed[p] != t.Entry.ID && (len(online) > 0 || u.isOnThisMachine(t)) {
			return false
		}
		if problem, has := d.problems[names.Escape(t.Local)]; has && d.failed[p] == t.Entry.ID {
			u.Problems.Add(problem)
		} else {
			u.unavailable[p] = true
		}
		return true
	})
	u.dropTooLarge()
	// New changes get other jobs than earlier ones: they must not wait for those, nor interrupt them again and again. Nor must
	// an edit wait for the many new files that have come with it.
	type group struct{ large, earlier, edit bool }
	groups := map[group][]*placing.Target{}
	waiting := int64(0)
	var order []group // the smallest file first
	for _, p := range postponed {
		waiting += u.state.Get(p).Size
	}
	resumed := map[content.ID]bool{} // the large files with one content share a job, because only one of them has its parts
	for _, t := range u.Targets {
		if t.IsLarge() && d.resumes[u.paths[t]] == t.Entry.ID {
			resumed[t.Entry.ID] = true
		}
	}
	for _, t := range u.Targets {
		isEarlier := resumed[t.Entry.ID] || d.resumes[u.paths[t]] == t.Entry.ID
		g := group{t.IsLarge(), isEarlier, !t.IsLarge() && u.Leaving[t.Local] != nil}
		if groups[g] == nil {
			order = append(order, g)
		}
		groups[g] = append(groups[g], t)
		waiting += t.Entry.Size
	}
	u.board.meters.setWaiting(waiting)
	clear(d.resumes)
	for _, g := range order {
		targets := groups[g]
		if !g.large { // the files that are placed together are then in few directories, each of which has to be listed
			slices.SortFunc(targets, func(a, b *placing.Target) int { return cmp.Compare(a.Local, b.Local) })
		}
		if err := u.startJob(ctx, targets); err != nil {
			return err
		}
	}
	return nil
}

func (u *update) isOnThisMachine(t *placing.Target) bool {
	has, _ := u.syncer.Catalog.Has(t.Entry.ID) // after an error, the file is tried again later
	return has || t.Entry.Size == 0
}

const (
	// blockBytes is the space that a file may take in addition to its size.
	blockBytes = 4 << 10
	// spareMax limits the space that a large file must leave for small ones, which is otherwise a tenth of its size.
	spareMax = 256 << 20
)

// dropTooLarge takes the targets out that do not fit on the disk, even without the oldest old versions. The targets are sorted
// by their size.
func (u *update) dropTooLarge() {
	free := disk.FreeSpace(u.dir)
	needed := u.board.meters.countBytesToFetch()
	triesRoom := true
	if free < 0 || len(u.Targets) == 0 {
		return
	}
	u.Targets = slices.DeleteFunc(u.Targets, func(t *placing.Target) bool {
		more := t.Entry.Size + blockBytes
		spare := min(t.Entry.Size/10, spareMax)
		if needed+more+spare > free {
			more -= u.CountStagedBytes(t)
		}
		if needed+more+spare > free && triesRoom {
			u.MakeRoom(needed + more + spare)
			free = disk.FreeSpace(u.dir)
			triesRoom = needed+more+spare <= free
		}
		if needed+more+spare <= free {
			needed += more
			return false
		}
		u.tooLarge[u.paths[t]] = true
		u.Problems.Add(problems.Describe(t.Local, problems.ErrTooLarge))
		return true
	})
}

// startJob downloads the targets, unless too many jobs run. The end of one of those leads to another update.
func (u *update) startJob(ctx context.Context, targets []*placing.Target) error {
	if len(targets) == 0 {
		return nil
	}
	d := u.downloads
	j := &job{paths: map[*placing.Target]names.Path{}, jobKind: jobKind{large: targets[0].IsLarge(), many: len(targets) > fewFiles}}
	others := 0
	for other := range d.jobs {
		if other.jobKind == j.jobKind {
			others++
		}
	}
	if others >= jobsMax {
		for _, t := range targets {
			d.resumes[u.paths[t]] = t.Entry.ID
		}
		return nil
	}
	dir, err := u.OpenStaging(targets)
	if err != nil {
		return err
	}
	u.planDirs(j, targets)
	size := int64(0)
	for _, t := range targets {
		d.byPath[u.paths[t]] = claim{job: j, target: t}
		j.paths[t] = u.paths[t]
		size += t.Entry.Size
	}
	ctx, j.cancel = context.WithCancel(ctx)
	j.seeding = u.syncer.Engine.Transfers.BeginSeeding(fetch.ForSync, &report.Scope{To: u.syncer.Node.ID()}, u.dir)
	d.jobs[j] = true
	how := saving.Job{System: u.disk.system, Previous: u.pairWithRivals(targets), Seeding: j.seeding}
	up := u.updater
	meter, end := up.board.meters.begin(report.PhaseFetching, size, up.syncer.changed.Ring)
	d.running.Go(func() {
		send := func(r jobResult) {
			d.results[j.many] <- r // the loop takes all results, also when it ends
			up.wakeUp()
		}
		problems, err := up.stageTargets(ctx, dir, &how, meter, targets, func(files []placing.Staged) error {
			send(jobResult{job: j, staged: files})
			return nil
		})
		dir.Close()
		end(err == nil && len(problems) == 0)
		send(jobResult{job: j, ended: true, err: err, problems: problems})
	})
	return nil
}

// pairWithRivals returns saving.Job.Previous for the large files that are in a conflict.
func (u *update) pairWithRivals(targets []*placing.Target) map[content.ID]content.ID {
	if !targets[0].IsLarge() {
		return nil
	}
	findRival := u.state.ListRivals()
	previous := map[content.ID]content.ID{}
	for _, t := range targets {
		if id := findRival(u.paths[t]); index.IsFile(id) {
			previous[t.Entry.ID] = id
		}
	}
	return previous
}

// stageTargets copies what is on this machine, also the unchanged parts of a file's earlier version, and gets the rest from the
// devices that are online. No other peer learns about it.
func (up *updater) stageTargets(ctx context.Context, dir *os.Root, how *saving.Job, meter *report.Meter, targets []*placing.Target, handOver func([]placing.Staged) error) ([]report.Problem, error) {
	seeds := saving.SeedsForUpdate(up.dir)
	size := int64(0)
	defer seeds.Close()
	if err := seeds.Open(); err != nil {
		return nil, err
	}
	for _, t := range targets {
		size += t.Entry.Size
	}
	source, copies := up.syncer.Files.CopiesForSynced(up.served.key)
	crowd := up.syncer.Engine.NewSourceSet(meter, fetch.SourceOptions{
		Private:      true,
		Audience:     fetch.Audience{IsScoped: true},
		OwnFiles:     source,
		InBackground: true,
	})
	defer crowd.Close()
	crowd.ExpectBytes(ctx, size)
	var offering sync.WaitGroup
	defer offering.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	crowd.JoinSwarm(ctx, wire.ShareRef{Folder: up.id})
	offered := map[peer.ID]bool{}
	up.exchange.offerDevices(ctx, crowd, offered)
	offering.Go(func() {
		for chans.Await(ctx, time.After(retryMin)) == nil {
			up.exchange.offerDevices(ctx, crowd, offered)
		}
	})
	how.Sources = crowd
	how.Meter = meter
	how.Note = meter.Note
	how.Seeds = seeds
	how.Here = copies
	tree := saving.NewTree(how)
	err := placing.Stage(ctx, dir, tree, targets, handOver)
	return tree.Problems.First, err
}

// offerDevices lets a download use the devices that have come online.
func (x *exchange) offerDevices(ctx context.Context, crowd *fetch.SourceSet, offered map[peer.ID]bool) {
	for _, p := range x.listOnline() {
		if !offered[p.ID] {
			offered[p.ID] = true
			crowd.TryPeer(ctx, p)
		}
	}
}

// placeDownloads moves the files that jobs have completed to their places, if the index still wants them. It takes only one
// group of files, and prefers the jobs with few, so that no change waits long.
func (up *updater) placeDownloads(ctx context.Context, root *os.Root) error {
	for _, results := range []chan jobResult{up.downloads.results[false], up.downloads.results[true]} {
		for len(results) > 0 {
			r := <-results
			if !r.ended {
				up.wakeUp()
				return up.newUpdate(root).placeStaged(ctx, r)
			}
			up.downloads.noteEnd(r)
			up.schedule.applyNow()
		}
	}
	return nil
}

func (u *update) placeStaged(ctx context.Context, r jobResult) (err error) {
	d := u.downloads
	defer func() {
		for _, file := range r.staged {
			d.release(r.job, file.Target)
			r.job.seeding.Forget(file.Target.Entry.ID)
		}
	}()
	if err := u.Open(); err != nil {
		return err
	}
	defer u.Close()
	defer func() {
		err = cmp.Or(u.recordRemovalsAndSave(context.WithoutCancel(ctx)), err)
		if u.again {
			u.schedule.applyNow()
		}
		u.missing = max(0, u.missing-u.done)
	}()
	u.fetches = true
	var wanted []placing.Staged
	for _, file := range r.staged {
		p := r.job.paths[file.Target]
		if !u.stillNeeds(p, file.Target.Entry.ID) {
			continue
		}
		if !excludes.IsIgnoreFile(p) || !u.keepRulesIfRewritten(p, file.Path()) {
			wanted = append(wanted, file)
		}
	}

	rest, err := u.placeWholeDirs(ctx, r.job, wanted)
	if err != nil {
		return err
	}
	return u.placeFiles(ctx, r.job, rest)
}

// placeFiles moves files to their places one by one.
func (u *update) placeFiles(ctx context.Context, j *job, files []placing.Staged) error {
	var intents []state.Intent
	for _, file := range files {
		p := j.paths[file.Target]
		if err := u.createDeferredDir(ctx, index.Parent(p)); err != nil {
			return err
		}
		intents = append(intents, state.Intent{Path: p, From: file.Path()})
	}
	if err := u.intend(ctx, intents); err != nil {
		return err
	}

	d := u.downloads
	for _, file := range files {
		p := j.paths[file.Target]
		id := file.Target.Entry.ID
		local := u.state.FindLocalPath(p)
		t, err := u.prepareTarget(ctx, p, local)
		if err == nil {
			err = u.PlaceStaged(ctx, file, t)
		}
		if err == nil {
			d.pause = 0
			continue
		}
		d.failed[p], d.problems[names.Escape(local)] = id, problems.Describe(local, explainEntryError(u.Root, local, err))
		d.scheduleRetry()
		if err := u.collectProblem(local, err); err != nil {
			return err
		}
	}
	return nil
}

// stillNeeds reports whether this disk lacks a content at p, and is to have it there.
func (u *update) stillNeeds(p names.Path, id content.ID) bool {
	lacks := u.state.Get(p).ID == id && u.state.Here.Get(p).ID != id
	return lacks && !u.state.IsAway(p) && u.isIncluded(p, id)
}

// passOnParts gives the downloaded parts of files that are no longer wanted to the wanted files that can use them.
func (u *update) passOnParts(wanted []names.Path) {
	if slices.ContainsFunc(u.Targets, (*placing.Target).IsLarge) {
		u.PassOnParts(u.listUnclaimed(wanted), u.downloads.listTargets())
	}
}

// cleanStaging deletes the downloaded parts that no wanted file can use.
func (u *update) cleanStaging(wanted []names.Path) {
	keep := append(u.downloads.listTargets(), u.listUnclaimed(wanted)...)
	if len(keep) > 0 || len(u.downloads.jobs) == 0 {
		u.CleanStaging(keep) // ignore the error: the next update tries again
	}
}

// listUnclaimed returns the wanted files that this disk lacks, and that no job downloads.
func (u *update) listUnclaimed(wanted []names.Path) (targets []*placing.Target) {
	for _, p := range wanted {
		if v := u.state.Get(p); index.IsFile(v.ID) && v.ID != u.state.Here.Get(p).ID && !u.downloads.has(p, v.ID) {
			targets = append(targets, &placing.Target{Local: u.state.FindLocalPath(p), Entry: names.Entry{ID: v.ID, Size: v.Size}})
		}
	}
	return targets
}
