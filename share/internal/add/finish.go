package add

import (
	"context"
	"errors"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file shares the whole of an unfinished file when it rests. That happens once, and publishes no other change.

// finishLookEvery is how often unfinished files are looked at.
const finishLookEvery = time.Second

// fileRest is what the looks at an unfinished file have shown.
type fileRest struct {
	identity disk.Identity
	since    time.Time // of the first look with this identity
	isTried  bool      // a job has tried to share this version
}

// shareRests has the unfinished files of one share, by their absolute paths.
type shareRests map[string]*fileRest

// KeepFinishing completes the unfinished shares until ctx ends, also those of an earlier run. It returns nil.
func (ad *Adder) KeepFinishing(ctx context.Context) error {
	pending := map[string]shareRests{}
	for r, err := range ad.Catalog.Shares() {
		if err != nil || ctx.Err() != nil { // other users of the catalog report the error
			break
		}
		if len(r.Unfinished) > 0 {
			pending[r.Path] = shareRests{}
		}
	}

	for {
		var nextLook <-chan time.Time
		if len(pending) > 0 {
			nextLook = time.After(finishLookEvery)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ad.hasNewUnfinished:
		case <-nextLook:
		}

		for _, path := range ad.newUnfinished.drain() {
			pending[path] = shareRests{}
		}
		for path, rests := range pending {
			if isDone := ad.finishRestingFiles(ctx, path, rests); isDone {
				delete(pending, path)
			}
		}
	}
}

// finishRestingFiles shares those unfinished files of the share at path that rest. isDone is true if it had none to wait for.
func (ad *Adder) finishRestingFiles(ctx context.Context, path string, rests shareRests) (isDone bool) {
	r, _, err := ad.Catalog.ByPath(path)
	if err != nil || len(r.Unfinished) == 0 || r.IsOnHold() {
		return true
	}

	resting := finishingFiles{}
	for _, local := range r.Unfinished {
		file := pathOfUnfinished(r, local)
		if ad.hasComeToRest(r, file, rests) {
			resting[file] = &finishingFile{identity: rests[file].identity}
		}
	}
	if len(resting) == 0 {
		return false
	}

	err = ad.publishFinished(ctx, r, resting)
	if errors.Is(err, catalog.ErrReplaced) || errors.Is(err, catalog.ErrChanged) || errors.Is(err, disk.ErrIgnoreChanged) {
		return false // the next look tries again
	}
	if err != nil && ctx.Err() == nil {
		ad.Log.Warn("sharing the rest of an unfinished file failed", "path", path, "err", err)
	}
	for file := range resting {
		rests[file].isTried = true
	}
	return false
}

// hasComeToRest looks at an unfinished file of r. Another file at its path does not count, because the user has not added that.
func (ad *Adder) hasComeToRest(r catalog.Record, path string, rests shareRests) bool {
	was, ok, err := ad.Catalog.File(r.Key, path)
	if err != nil || !ok {
		return false
	}
	info, err := ad.Files.Silence.Stat(was.Identity.Dev, path, disk.PeerPatience)
	if err != nil {
		return false
	}

	now := disk.IdentityOf(info)
	rest := rests[path]
	if rest == nil || rest.identity != now {
		rests[path] = &fileRest{identity: now, since: time.Now()}
		return false
	}
	if rest.isTried || now.Ino != was.Identity.Ino || time.Since(rest.since) < growthRest {
		return false
	}
	return time.Since(rest.since) >= newFileRest || !hasWriter(path)
}

func hasWriter(path string) bool {
	f, _, err := disk.OpenSharedPath(path)
	if err != nil {
		return false // the job reports the error
	}
	defer f.Close()
	return disk.HasWriter(f)
}

// publishFinished publishes a version of r with the whole of the resting files.
func (ad *Adder) publishFinished(ctx context.Context, r catalog.Record, resting finishingFiles) (err error) {
	t := newUpdateTask(r) // the options are known for each share that can be unfinished
	t.finishing = resting
	if r.Kind == names.KindDir && r.Watch == nil {
		t.only, err = ad.collectPaths(r)
		if err != nil {
			return err
		}
		t.leftOut = catalog.LeftOut{First: r.Problems, Count: r.ProblemCount}
	}

	a := ad.newRun(t, runRevise)
	s, err := a.readAndShare(ctx)
	if err != nil || a.unchanged {
		return err
	}

	ad.Watcher.BroadcastChange(report.Change{Share: s, Was: r.ID, Hashed: a.hasher.hashed.Load()})
	return ad.Publisher.AnnounceLater(r.Path)
}

// collectPaths returns the paths that the shared directory r has.
func (ad *Adder) collectPaths(r catalog.Record) (*listing.PathSet, error) {
	list, err := ad.Listings.Open(r.ID)
	if err != nil {
		return nil, err
	}
	defer list.Close()

	var paths listing.PathCollector
	for e, err := range list.Entries() {
		if err != nil {
			return nil, err
		}
		paths.Add(e.Path, e.Kind == names.KindDir)
	}
	return new(paths.Set()), nil
}

// finishingFiles has the files that a job takes whole, by their absolute paths. It is nil for all other jobs.
type finishingFiles map[string]*finishingFile

type finishingFile struct {
	identity disk.Identity // with which it has rested
	isTaken  bool          // the job has recorded that version
}

func (files finishingFiles) noteRecord(h catalog.HashedFile) {
	if f := files[h.Path]; f != nil {
		f.isTaken = f.identity.Size == h.Record.Identity.Size && f.identity.Mtime == h.Record.Identity.Mtime
	}
}

func (files finishingFiles) isTaken(path string) bool {
	return files[path] != nil && files[path].isTaken
}

// keepVersionUnlessFinishing returns the previous record of a file that a finishing job must not take as it is now.
func (hs *hasher) keepVersionUnlessFinishing(path string) (h catalog.HashedFile, ok bool, err error) {
	if hs.finishing == nil || hs.isWatched || hs.finishing[path] != nil {
		return h, false, nil
	}
	was, ok, err := hs.previousFiles.find(path)
	return catalog.HashedFile{Path: path, Record: was}, ok, err
}
