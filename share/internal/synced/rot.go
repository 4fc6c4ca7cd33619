package synced

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// enterMismatches schedules a repair of the damaged files, and a scan of the edited ones.
func (sn *scanner) enterMismatches(ctx context.Context) error {
	var damaged []catalog.HashedFile
	for p, found := range sn.holdings.takeMismatches() {
		was := sn.store.state.Here.Get(p)
		if placing.JudgeReading(catalog.FileRecord{ID: was.ID, Identity: was.Identity}, found.Record) != placing.ReadingIsDamage {
			sn.schedule.scanPath(sn.store.state.FindLocalPath(p), true)
			continue
		}
		sn.syncer.Log.Warn("a synced file is damaged", "dir", sn.dir, "path", p)
		was.ID = found.Record.ID
		was.Own = true
		sn.store.setLocalFile(p, was)
		sn.schedule.applyAfresh()
		damaged = append(damaged, found)
	}
	return sn.served.shareFiles(ctx, damaged)
}

// CheckFile reads a file from the disk itself, and reports whether it is damaged. A running folder then repairs it. A file that is in
// use, or that the user has changed, counts as whole.
func (h Handle) CheckFile(ctx context.Context, root *os.Root, p names.Path, local string, was state.LocalFile, read func(n int)) (damaged bool, err error) {
	if file, _, err := inuse.OpenFile(root, local); err == nil {
		disk.DropFromCache(file)
		file.Close()
	}
	reader := h.f.newReader(root)
	defer reader.Close()
	found, err := reader.HashFile(ctx, local, read)
	if errors.Is(err, inuse.ErrInUse) || errors.Is(err, report.ErrModified) || errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	verdict := placing.JudgeReading(catalog.FileRecord{ID: was.ID, Identity: was.Identity}, found.Record)
	if verdict != placing.ReadingIsEqual {
		h.f.holdings.noteMismatch(p, found)
	}
	if verdict == placing.ReadingIsUnclear {
		return false, errUnclearChange
	}
	return verdict == placing.ReadingIsDamage, nil
}

var errUnclearChange = errors.New("it has changed, but has kept its size and time; if that is no edit, p2pshare sync --undo brings the earlier version back if a device still has it")
