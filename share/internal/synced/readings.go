package synced

import (
	"context"
	"iter"
	"os"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/readings"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A scan reads only a little by itself. Large files, and the rest of many small ones, are read beside the loop. A later scan
// takes the result.

// A scan reads at most QuickFiles files with quickBytes in all, and none above quickFileBytes.
const (
	quickBytes     = 32 << 20
	quickFileBytes = 8 << 20
)

// Only tests change these.
var (
	QuickFiles = 2000
	ResultsMax = placing.GroupMax // the number of results that one scan takes
	// NoteGroupRead is called before the scans get the results of a group. Reading takes no virtual time otherwise.
	NoteGroupRead = func() {}
)

// surplusFile is a new small file of a scan that has found many others already. It would be read beside the loop in any case,
// so the scan keeps only a fifth of a foundFile.
type surplusFile struct {
	file   *readings.File
	path   names.Path
	unsure bool
}

// addToSurplus reports whether it has taken an entry that would otherwise be added to s.found.
func (s *scan) addToSurplus(at place, was state.LocalFile) bool {
	if len(s.found) < QuickFiles+ResultsMax {
		return false
	}

	_, isNamed := s.scope[at.local]
	isSmallNewFile := was == state.LocalFile{} && !at.info.IsDir() && at.info.Size() <= quickFileBytes
	needsThisScan := isNamed || s.wasHeld[at.local] || excludes.IsIgnoreFile(at.local)
	if !isSmallNewFile || needsThisScan {
		return false
	}

	s.surplus = append(s.surplus, surplusFile{&readings.File{Local: at.local, Found: disk.IdentityOf(at.info)}, at.path, at.unsure})
	return true
}

// moveSurplusToFound is called if files are gone, because any new file may be one of them under another name.
func (s *scan) moveSurplusToFound() {
	for _, e := range s.surplus {
		if info, err := disk.LstatIn(s.root, e.file.Local); err == nil && osfile.IsRegular(info) {
			s.found = append(s.found, &foundFile{place: place{path: e.path, local: e.file.Local, info: info, unsure: e.unsure}})
		} else {
			s.reportProblem(e.file.Local, inuse.ErrChangedMeanwhile)
		}
	}
	s.surplus = nil
}

// scheduleReadings gives the files that were read to the next scan. It returns them if that scan needs no walk, and otherwise adds them
// to its scope. While deletions wait, it adds all, because any of them may be the successor of a deleted file.
func (sn *scanner) scheduleReadings(root *os.Root) (ready []*foundFile) {
	ended := sn.firstReaderEnded.Load()
	done, more := sn.unread.readings.ListDone(ResultsMax)
	sn.triedAll = ended && !more
	if more {
		sn.wakeUp()
	}

	switch {
	case sn.guard.delayed:
		for _, local := range sn.unread.readings.ListAll() {
			sn.schedule.scanPath(local, false)
		}
		return nil
	case !sn.schedule.hasScan() && !sn.guard.losses.IsAsking():
		if ready, ok := sn.prepareWithoutWalk(root, done); ok {
			return ready
		}
	}
	for _, file := range done {
		sn.schedule.scanPath(file.Local, false)
	}
	return nil
}

// startReader begins to read the files that nobody reads yet, the large ones last.
func (sn *scanner) startReader(ctx context.Context, root *os.Root) error {
	if sn.unread.readings.IsEmpty() {
		return nil
	}
	root, err := root.OpenRoot(".")
	if err != nil {
		return err
	}
	files := sn.unread.readings.BeginReader(quickFileBytes)
	if files == nil {
		return root.Close()
	}
	isFirst := !sn.hadReader
	sn.hadReader = true
	sn.readers.Go(func() {
		defer sn.wakeUp()
		defer sn.unread.readings.EndReader()
		defer root.Close()
		sn.readFiles(ctx, root, files)
		if isFirst {
			sn.firstReaderEnded.Store(true)
		}
	})
	return nil
}

// readFiles reads the files, and gives the results to the scans in groups, when they are on the disk.
func (sn *scanner) readFiles(ctx context.Context, root *os.Root, files []*readings.File) {
	total := int64(0)
	for _, one := range files {
		total += one.Found.Size
	}
	meter, end := sn.board.meters.begin(report.PhaseHashing, total, sn.syncer.changed.Ring)
	defer end(true)
	for len(files) > 0 {
		group := sn.readNextGroup(ctx, root, files, meter)
		var recent []string
		for _, one := range group {
			if one.Err == nil && inuse.IsRecent(one.Found) {
				recent = append(recent, one.Local)
			}
		}
		inuse.FsyncFiles(root, recent)
		if ctx.Err() == nil {
			NoteGroupRead()
		}
		sn.unread.readings.Finish(group)
		clear(group) // the scans free them
		sn.wakeUp()
		files = files[len(group):]
	}
}

// readNextGroup reads the first files, and returns them.
func (sn *scanner) readNextGroup(ctx context.Context, root *os.Root, files []*readings.File, meter *report.Meter) []*readings.File {
	return readings.ReadGroup(files[:min(len(files), ResultsMax)], quickFileBytes, retryMin, func(next iter.Seq[*readings.File]) {
		reader := sn.newReader(root)
		defer reader.Close()
		for one := range next {
			file := catalog.HashedFile{}
			err := ctx.Err()
			if !sn.unread.readings.Has(one.Local) {
				err = report.ErrModified
			} else if err == nil {
				file, one.Info, err = reader.HashAndStatFile(ctx, one.Local, func(n int) { meter.Add(int64(n)) })
			}
			if one.Info != nil {
				one.Info = disk.CompactInfo(one.Info) // the readers may be a million files ahead of the scans
			}
			one.Hashed = &file
			one.Err = err
		}
	})
}
