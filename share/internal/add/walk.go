package add

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// treeWalk finds the entries of a directory that one run shares, and queues them. It owns what it learns on the way: links, ignore
// files and mounted disks. One goroutine walks, and others may read the results when it has ended.
type treeWalk struct {
	catalog  *catalog.Catalog
	listings *listing.Dir
	progress *report.Meter
	backup   *backup.Reading // nil unless the walk is for a pin

	filter        *filter
	gate          *gate
	warner        *warner
	previousFiles *previousFiles

	path         string
	owner        report.Owner
	previous     *catalog.Record
	limits       *scanLimits      // nil: all files
	enter        func(dir string) // see task
	isUpdate     bool
	isComparison bool

	watch           *catalog.WatchRecord // gets the results for the next scan; nil if the share is not watched
	links           map[string]string    // see disk.Walker.Links
	repeated        linkedFiles
	ignores         *disk.IgnoreFiles // ignore files that the walk has applied; nil for a single file
	previousListing *previousListing  // previous version of the directory, opened when needed
	diskMissing     bool              // true if a disk that was mounted in the directory is missing
	hasTakenOut     bool              // true if a rule leaves out a file of the previous version
	linked          bool              // true if the walk has followed a symbolic link to a directory in the share
}

// begin must be called before walkAndQueueEntries, and before any file is hashed.
func (tw *treeWalk) begin() {
	tw.links = map[string]string{}
	tw.ignores = disk.NewIgnoreFiles()
	if tw.limits != nil {
		maps.Copy(tw.ignores.Sizes, tw.previous.Watch.Ignores) // the walk does not reach all of them
	} else {
		tw.previousFiles.beginReadingAhead()
	}
}

// walkAndQueueEntries walks the directory root, and passes each entry that is shared to queueEntry.
func (tw *treeWalk) walkAndQueueEntries(ctx context.Context, root *os.Root, queue *treeQueue) error {
	defer func() {
		if tw.previousListing != nil {
			tw.previousListing.close()
		}
	}()

	w, err := tw.filter.newWalker(root)
	if err != nil {
		return err
	}
	w.Problem = tw.warner.reportProblem
	w.Ignores = tw.ignores
	w.Links = tw.links
	w.Visit = func(e disk.WalkEntry) error { return tw.queueEntry(ctx, e, queue) }
	if tw.isUpdate && tw.owner.IsZero() { // a comparison must walk as Record has, which keeps nothing
		w.Keep = func(l disk.UnreadableEntry) (bool, error) { return tw.keepPreviousEntries(ctx, queue, l) }
	}
	if tw.limits != nil {
		w.Only = func(dir string) []string { return tw.limits.names[dir] }
	}
	if tw.enter != nil {
		w.Enter = func(local string) { tw.enter(filepath.Join(tw.path, filepath.FromSlash(local))) }
	}
	w.Meant = tw.gate.checkSubdirectory
	if !tw.isComparison && tw.previous.Own && tw.owner.IsZero() {
		w.Omitted = func(local string) {
			tw.hasTakenOut = tw.hasTakenOut || hasPath(tw.catalog, tw.previous.Key, filepath.Join(tw.path, filepath.FromSlash(local)))
		}
	}

	wasWatched := tw.isUpdate && tw.previous.Watch != nil
	if wasWatched {
		w.Mounted = tw.previous.Watch.Mounts
	}
	if tw.watch != nil {
		tw.watch.MountIDs = map[string]string{}
		if wasWatched {
			maps.Copy(tw.watch.MountIDs, tw.previous.Watch.MountIDs)
		}
		w.Disk = tw.checkAndRecordMount
	}

	if tw.backup != nil {
		if err := tw.backup.Attach(ctx, w); err != nil {
			return err
		}
	}

	err = w.Walk(ctx)
	tw.linked = w.HasLinkedDirs()
	if err == nil && w.HiddenCount > 0 {
		tw.warner.warnOfHidden(w.HiddenCount, tw.owner.Kind)
	}
	if tw.watch != nil {
		slices.Sort(w.Mounts)
		tw.watch.Mounts = w.Mounts
		tw.diskMissing = w.Away
	}
	return err
}

// queueEntry passes a file to the hashers, and any entry to the listing.
func (tw *treeWalk) queueEntry(ctx context.Context, e disk.WalkEntry, queue *treeQueue) error {
	j := treeJob{entry: e, result: make(chan treeResult, 1)}
	if !e.Dir && !tw.isComparison {
		j.earlier = tw.repeated.listEarlierPaths(e)
	}

	if e.Dir {
		j.result <- treeResult{}
	} else if len(j.earlier) == 0 {
		tw.progress.Expect(e.Info.Size())
		j.needsHasher = true
	}
	return queue.add(ctx, j)
}

// checkAndRecordMount records the disk that is mounted at a path in a watched directory. It returns an error if the
// earlier disk was replaced by one without the shared files, because the user has not asked to share the new
// disk.
func (tw *treeWalk) checkAndRecordMount(local string) error {
	at := filepath.Join(tw.path, filepath.FromSlash(local))
	info, err := disk.Stat(at)
	if err != nil {
		return err
	}
	dev := disk.IdentityOf(info).Dev
	id := disk.VolumeID(at, dev)
	before := tw.isUpdate && tw.previous.Watch != nil && slices.Contains(tw.previous.Watch.Mounts, local)
	if was := tw.watch.MountIDs[local]; before && (was != id || id == "") {
		r := *tw.previous
		r.Path = at
		there := false
		err := error(nil)
		if was == "" || id == "" {
			there, err = tw.catalog.MayBeSameDisk(r, dev)
		} else {
			there, _, err = tw.catalog.AnyFileUnchanged(r)
		}
		if err != nil {
			return err
		}
		if !there {
			return errors.New("another disk is mounted there, without the shared files")
		}
	}
	if id != "" {
		tw.watch.MountIDs[local] = id
	}
	return nil
}

// finish is called when all entries are listed. If it returns an error, the listing must not be published.
func (tw *treeWalk) finish(ctx context.Context, root *os.Root) error {
	if err := tw.checkIgnoresUnchanged(ctx, root); err != nil {
		return err
	}

	if tw.watch != nil {
		tw.recordWalk(&tw.watch.HowAdded)
	}
	for _, m := range tw.filter.findings.Describe() {
		tw.warner.warn(m)
	}
	return nil
}

// Editors truncate a file before they write it, or replace it. An ignore file that is read at that moment
// would exclude nothing. Therefore a job publishes nothing if an ignore file has changed since it was read.
// If an ignore file is now shorter than in the last version of a watched share, a scan waits a moment, and
// checks the file again.

const (
	// ignoreLess is how long a scan waits before it applies an ignore file that has become shorter or was
	// deleted.
	ignoreLess = 2 * time.Second
	// ignoreTries is the maximum number of attempts to read a directory whose ignore files keep changing.
	ignoreTries = 5
)

// checkIgnoresUnchanged returns disk.ErrIgnoreChanged if an ignore file has changed since it was read.
func (tw *treeWalk) checkIgnoresUnchanged(ctx context.Context, root *os.Root) error {
	if tw.watch != nil {
		tw.watch.Ignores = maps.Clone(tw.ignores.Sizes)
	}
	if err := tw.ignores.CheckUnchanged(ctx, root); err != nil {
		return err
	}

	wasWatched := tw.isUpdate && tw.previous.Watch != nil
	if !wasWatched || !tw.ignores.Shrunk(tw.previous.Watch.Ignores) {
		return nil
	}
	chans.Await(ctx, time.After(ignoreLess))
	return tw.ignores.CheckUnchanged(ctx, root)
}

// hasRecordedWalk reports whether recordWalk would leave how as it is.
func (tw *treeWalk) hasRecordedWalk(how *catalog.HowAdded) bool {
	if how == nil {
		return true
	}
	now := *how
	tw.recordWalk(&now)
	return reflect.DeepEqual(now, *how)
}

// recordWalk stores the exclusions that the job has applied, and the links that it has found.
func (tw *treeWalk) recordWalk(how *catalog.HowAdded) {
	how.Places = tw.filter.places
	how.Inherited, _ = tw.filter.splitInherited()
	how.Links = tw.listLinksToRecord()
}
