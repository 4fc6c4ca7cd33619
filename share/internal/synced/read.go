package synced

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/inuse"
	"github.com/p2pshare/p2pshare/share/internal/synced/readings"
	"github.com/p2pshare/p2pshare/share/report"
)

// hashAndShareFound determines the contents of the files that were found, and records them in the catalog.
func (s *scan) hashAndShareFound() error {
	moved := map[disk.Identity]content.ID{} // a file keeps its identity when its directory is renamed
	for _, g := range s.gone {
		moved[g.was.Identity] = g.was.ID
	}
	var batch []catalog.HashedFile
	waiting := map[string]bool{}
	for i, e := range s.found {
		if e.info.IsDir() {
			e.now.ID = index.Dir
		} else if file, err := s.lookUpOrHashFile(e, moved); err != nil {
			e.unread, waiting[e.local] = err, err == readings.ErrReading
			s.reportProblem(e.local, err)
		} else {
			e.now.ID, e.now.Identity, batch = file.Record.ID, file.Record.Identity, append(batch, file)
		}
		if len(batch) == catalog.BatchMax || i == len(s.found)-1 || e.now.Identity.Size > disk.ReadWholeMax {
			if err := s.shareFiles(s.ctx, batch); err != nil {
				return err
			}
			batch = nil
		}
	}
	for _, e := range s.surplus {
		if waiting[e.file.Local] = true; !s.readings.Has(e.file.Local) {
			s.readings.Add(e.file)
		}
		s.reportProblem(e.file.Local, readings.ErrReading)
	}
	s.readings.Forget(s.scope, waiting)
	inuse.FsyncFiles(s.root, s.read.recent)
	return s.ctx.Err()
}

// readByScan is what a scan has read by itself.
type readByScan struct {
	files, bytes int64
	recent       []string // the local paths of those that were just written
}

// shareFiles lets the other devices download these files.
func (f *folder) shareFiles(ctx context.Context, files []catalog.HashedFile) error {
	return disk.NoSpace(placing.ShareFiles(ctx, files, func(files []catalog.HashedFile) error { return f.syncer.Catalog.ChangeSynced(f.key, files, nil) }))
}

// lookUpOrHashFile hashes a file, unless it was only moved, or was hashed before. If that would take long, it returns readings.ErrReading.
func (s *scan) lookUpOrHashFile(e *foundFile, moved map[disk.Identity]content.ID) (catalog.HashedFile, error) {
	now := disk.IdentityOf(e.info)
	if file, ok, err := s.readings.Take(e.local, now); ok {
		return file, err
	}
	file := catalog.HashedFile{Path: s.makeAbsolute(e.local), Record: catalog.FileRecord{Identity: now}}
	if now.Ino != 0 && !now.Settable() {
		file.Record.ID = moved[now]
	}
	if known, ok, _ := s.syncer.Catalog.File(s.key, file.Path); ok && known.Identity == now && !known.Modified && !(s.scope[e.local] && now.Settable()) {
		file.Record.ID = known.ID
	}
	if !file.Record.ID.IsZero() {
		return file, nil
	}
	if now.Size > quickFileBytes || s.read.files >= quickFiles || s.read.bytes+now.Size > quickBytes {
		if now.Size > quickFileBytes || s.wasHeld[e.local] { // a file that stays in use must not keep a reader busy
			if err := s.checkReadyToSend(s.root, e.local); err != nil {
				return file, err
			}
		}
		s.readings.Add(&readings.File{Local: e.local, Found: now})
		return file, readings.ErrReading
	}
	file, err := s.hashFound(e)
	if err != nil {
		return file, err
	}
	s.read.files, s.read.bytes = s.read.files+1, s.read.bytes+now.Size
	if file.Record.ID != s.state.Here.Get(e.path).ID && inuse.IsRecent(now) {
		s.read.recent = append(s.read.recent, e.local)
	}
	return file, nil
}

var errChangedMeanwhile = fmt.Errorf("it changed while it was being read: %w", report.ErrModified)

// hashFound reads a file, unless it has changed since the walk. Its new content would get the mode of the old one.
func (s *scan) hashFound(e *foundFile) (catalog.HashedFile, error) {
	file, err := s.hashFile(s.ctx, s.root, e.local, report.NewMeter(nil, report.PhaseHashing))
	if found, read := disk.IdentityOf(e.info), file.Record.Identity; err == nil && (read.Size != found.Size || read.Mtime != found.Mtime) {
		err = errChangedMeanwhile
	}
	return file, err
}

// hashFile reads a file. It returns inuse.ErrInUse if it may be incomplete, and ErrModified if it changes meanwhile.
func (f *folder) hashFile(ctx context.Context, root *os.Root, local string, meter *report.Meter) (h catalog.HashedFile, err error) {
	file, info, err := inuse.OpenFile(root, local)
	if err != nil {
		return h, err
	}
	defer file.Close()
	before, start := disk.IdentityOf(info), time.Now()
	if before.Size > content.GroupSize || disk.HasWriter(file) { // for other files, the check after reading is enough
		if err := f.checkOpenFile(root, local, file, info); err != nil {
			return h, err
		}
	}
	h.Path, h.Record.Identity = f.makeAbsolute(local), before.SettledInPlace(false, start)
	if h.Record.ID, h.Outboard, err = disk.Hash(ctx, file, before.Size, true, func(n int) { meter.Add(int64(n)) }); err != nil {
		return h, err
	}
	if info, err = disk.StatOpen(file); err != nil {
		return h, err
	}
	if disk.IdentityOf(info) != before {
		err = errChangedMeanwhile
	}
	return h, cmp.Or(err, f.checkOpenFile(root, local, file, info))
}
