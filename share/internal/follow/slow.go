package follow

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/report"
)

// A slow file holds up no other change. An update downloads its large files last, and gives way if another update is due meanwhile.
// Its unfinished files then become slow downloads. These continue beside the later updates, so that a busy publisher can't interrupt
// them again and again. They only fill the staging directory: an update places the file, if the publisher still has it then.

// slowMax is how many slow downloads a directory has at a time. Further large files wait for one of them to end.
const slowMax = 4

// errUnfinished is the result of an update that has left nothing undone except large files, which are on their way.
var errUnfinished = errors.New("large files are still being downloaded")

// slowDownloads are those of one directory. Only its job calls the methods.
type slowDownloads struct {
	isAsked  func() bool // reports whether the user waits for another update
	wakeUp   func()      // lets the next update begin
	progress func(report.Progress)

	all         []*slowDownload
	done, total atomic.Int64 // bytes of those that run
}

type slowDownload struct {
	target     *placing.Target
	scope      report.Scope // who may download its data from this peer
	cancel     context.CancelFunc
	ended      chan struct{}
	isComplete bool // set before ended is closed
}

func (d *slowDownload) hasEnded() bool {
	select {
	case <-d.ended:
		return true
	default:
		return false
	}
}

func (d *slowDownload) stop() {
	d.cancel()
	<-d.ended
}

func (s *slowDownloads) stopAll() {
	for _, d := range s.all {
		d.stop()
	}
}

func (s *slowDownloads) hasContent(id content.ID) bool {
	return slices.ContainsFunc(s.all, func(d *slowDownload) bool { return d.target.Entry.ID == id })
}

// start lets d download t into dir, the result of OpenStaging, which it closes afterwards.
func (s *slowDownloads) start(ctx context.Context, d *download.Download, scope report.Scope, dir *os.Root, t *placing.Target) {
	ctx, cancel := context.WithCancel(ctx)
	slow := &slowDownload{target: t, scope: scope, cancel: cancel, ended: make(chan struct{})}
	s.all = append(s.all, slow)
	var done int64
	s.total.Add(t.Entry.Size)
	d.Meter.Report = func(p report.Progress) {
		s.done.Add(p.Done - done)
		done = p.Done
		p.Done = s.done.Load()
		p.Total = s.total.Load()
		if p.Phase == report.PhaseFetching {
			s.progress(p)
		}
	}
	go func() {
		d.Run(ctx, &stagingKind{download.PlainKind{Download: d}, dir, slow}) // after an error, the next update tries the file and reports it
		dir.Close()
		s.done.Add(-done)
		s.total.Add(-t.Entry.Size)
		isStopped := ctx.Err() != nil
		close(slow.ended)
		if !isStopped {
			s.wakeUp()
		}
	}()
}

// stagingKind is the download.Kind of a slow download. It gets one file from the sources of the directory.
type stagingKind struct {
	download.PlainKind
	dir  *os.Root
	slow *slowDownload
}

// SaveContent implements download.Kind.
func (k *stagingKind) SaveContent(ctx context.Context, _ resolve.Candidate) (download.Got, error) {
	return download.Got{}, placing.Stage(ctx, k.dir, saving.NewTree(k.NewJob()), []*placing.Target{k.slow.target}, func([]placing.Staged) error {
		k.slow.isComplete = true
		return nil
	})
}

// slowLink is what an update needs to give way to the next one.
type slowLink struct {
	*slowDownloads
	scope            report.Scope // of the update's version
	hasNews          func(context.Context) bool
	continueDownload func(staging *os.Root, t *placing.Target) // calls start
}

// reviewSlowDownloads ends the slow downloads that are not needed for u.Targets any more. It returns the targets that are complete.
func (u *Update) reviewSlowDownloads() (arrived map[*placing.Target]bool) {
	if u.slow == nil || len(u.slow.all) == 0 {
		return nil
	}
	arrived = map[*placing.Target]bool{}
	var running []*slowDownload
	for _, d := range u.slow.all {
		heir, isPathTaken := findHeir(d.target, u.Targets)
		isNeeded := heir != nil && !isPathTaken && d.scope == u.slow.scope
		if isNeeded && !d.hasEnded() {
			running = append(running, d)
			continue
		}
		d.stop()
		if heir != nil && d.isComplete {
			arrived[heir] = u.MoveComplete(d.target, heir) == nil
		}
	}
	u.slow.all = running
	return arrived
}

func (u *Update) listSlowTargets() (targets []*placing.Target) {
	if u.slow == nil {
		return nil
	}
	for _, d := range u.slow.all {
		targets = append(targets, d.target)
	}
	return targets
}

// findHeir returns the wanted file with the content of t, which the publisher may have renamed, or nil. It also reports whether another
// content is wanted at the path of t.
func findHeir(t *placing.Target, wanted []*placing.Target) (heir *placing.Target, isPathTaken bool) {
	for _, w := range wanted {
		if w.Local == t.Local && w.Entry.ID == t.Entry.ID {
			return w, false
		}
		if w.Entry.ID == t.Entry.ID {
			heir = cmp.Or(heir, w)
		}
		isPathTaken = isPathTaken || w.Local == t.Local
	}
	return heir, isPathTaken
}

// downloadLargeLast saves the small files of u.Targets, carries out the deletions that wait for no other of the wanted files, and then
// saves the large ones.
func (u *Update) downloadLargeLast(ctx context.Context, wanted []*placing.Target) error {
	var quick, large, waiting []*placing.Target
	for _, t := range u.Targets {
		switch {
		case !t.IsLarge() || u.arrived[t]:
			quick = append(quick, t)
		case u.slow != nil && (len(u.slow.all) == slowMax || u.slow.hasContent(t.Entry.ID)):
			waiting = append(waiting, t)
		default:
			large = append(large, t)
		}
	}
	waiting = append(waiting, u.listSlowTargets()...)
	u.isUnfinished = len(waiting) > 0
	u.Targets = quick
	u.Later = slices.Concat(large, waiting)
	if err := u.DownloadMissing(ctx, u.Tree); err != nil || len(large) == 0 {
		return err
	}
	if err := cmp.Or(u.setAsideRemovedFiles(ctx, wanted, large), u.flushBatch(ctx)); err != nil {
		return err
	}
	u.Targets = large
	u.Later = waiting
	if u.slow == nil {
		return u.DownloadMissing(ctx, u.Tree)
	}
	return u.downloadOrGiveWay(ctx)
}

// downloadOrGiveWay saves u.Targets, unless another update becomes due first.
func (u *Update) downloadOrGiveWay(ctx context.Context) error {
	turn, endTurn := context.WithCancel(ctx)
	overtaken := make(chan bool, 1)
	go func() {
		defer endTurn()
		overtaken <- u.slow.awaitNextUpdate(turn)
	}()
	err := u.DownloadMissing(turn, u.Tree)
	endTurn()
	isOvertaken := <-overtaken
	if ctx.Err() != nil || !errors.Is(err, context.Canceled) {
		return err
	}
	u.isUnfinished = true
	u.slow.wakeUp()
	if !isOvertaken {
		return nil // the next update places a slow download, and resumes these files
	}
	return u.startSlowDownloads()
}

// awaitNextUpdate waits until ctx or a slow download ends, or until the publisher or the user has news. It returns true in the last case.
func (s *slowLink) awaitNextUpdate(ctx context.Context) (isOvertaken bool) {
	for ask := time.Tick(newsEvery); chans.Await(ctx, ask) == nil; {
		if s.isAsked() || s.hasNews(ctx) {
			return true
		}
		if slices.ContainsFunc(s.all, (*slowDownload).hasEnded) {
			return false
		}
	}
	return false
}

// startSlowDownloads continues the download of the first unsaved files in u.Targets.
func (u *Update) startSlowDownloads() error {
	for _, t := range u.Targets {
		if isSaved(t) || len(u.slow.all) == slowMax || u.slow.hasContent(t.Entry.ID) {
			continue
		}
		dir, err := u.OpenStaging([]*placing.Target{t})
		if err != nil {
			return err
		}
		u.slow.continueDownload(dir, t)
	}
	return nil
}
