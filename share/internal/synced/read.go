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
	"github.com/p2pshare/p2pshare/share/report"
)

// hashAndShareFound determines the contents of the files that were found, and records them in the catalog.
func (s *scan) hashAndShareFound() error {
	moved := map[disk.Identity]content.ID{} // a file keeps its identity when its directory is renamed
	for _, g := range s.gone {
		moved[g.was.Identity] = g.was.ID
	}
	meter, total := s.newMeter(), int64(0)
	for _, e := range s.found {
		if !e.info.IsDir() {
			total += e.info.Size()
		}
	}
	meter.Expect(total)
	var batch []catalog.HashedFile
	for i, e := range s.found {
		if e.info.IsDir() {
			e.now.ID = index.Dir
		} else if file, err := s.lookUpOrHashFile(e, moved, meter); err != nil {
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
	return cmp.Or(s.ctx.Err(), s.fsyncRecentFiles())
}

// writtenWithin is longer than systems keep written data only in memory.
const writtenWithin = time.Minute

// fsyncRecentFiles waits until the files that were just written are on the disk. Otherwise a power failure could leave
// them empty, which would look like a later edit, and would replace the complete copies on the other devices.
func (s *scan) fsyncRecentFiles() error {
	var recent []string
	for _, e := range s.found {
		changed := disk.IdentityOf(e.info)
		if index.IsFile(e.now.ID) && e.now.ID != s.state.here[e.path].ID && time.Since(time.Unix(0, cmp.Or(changed.Ctime, changed.Mtime))) < writtenWithin {
			recent = append(recent, e.local)
		}
	}
	if len(recent) == 0 {
		return nil
	}
	flush, err := disk.OpenTreeSync(s.root, int64(len(recent)))
	if err != nil {
		return err
	}
	defer flush.Close()
	for _, local := range recent {
		if file, _, err := openFile(s.root, local); err == nil {
			flush.Written(file) // ignore the errors: a file that this disk can't store is better off on the other devices
			file.Close()
		}
	}
	flush.Sync()
	return nil
}

// shareFiles lets the other devices download these files.
func (f *folder) shareFiles(ctx context.Context, files []catalog.HashedFile) error {
	return disk.NoSpace(placing.ShareFiles(ctx, files, func(files []catalog.HashedFile) error { return f.syncer.Catalog.ChangeSynced(f.key, files, nil) }))
}

// lookUpOrHashFile hashes a file, unless it was only moved, or an interrupted scan has hashed it.
func (s *scan) lookUpOrHashFile(e *foundFile, moved map[disk.Identity]content.ID, meter *report.Meter) (catalog.HashedFile, error) {
	now := disk.IdentityOf(e.info)
	file := catalog.HashedFile{Path: s.makeAbsolute(e.local), Record: catalog.FileRecord{Identity: now}}
	if isOpenDatabase(s.root, e.local) {
		return file, errInUse
	}
	if now.Ino != 0 && !now.Settable() {
		file.Record.ID = moved[now]
	}
	if known, ok, _ := s.syncer.Catalog.File(s.key, file.Path); ok && known.Identity == now && !known.Modified && !(s.scope[e.local] && now.Settable()) {
		file.Record.ID = known.ID
	}
	if !file.Record.ID.IsZero() {
		meter.Held(now.Size)
		return file, nil
	}
	file, err := s.hashFile(s.ctx, s.root, e.local, meter)
	if err == nil && isOpenDatabase(s.root, e.local) {
		err = errInUse
	}
	return file, err
}

// hashFile reads a file. It returns errInUse if a program has it open for writing, and ErrModified if it changes meanwhile.
func (f *folder) hashFile(ctx context.Context, root *os.Root, local string, meter *report.Meter) (h catalog.HashedFile, err error) {
	file, info, err := openFile(root, local)
	if err != nil {
		return h, err
	}
	defer file.Close()
	before, start := disk.IdentityOf(info), time.Now()
	if disk.HasWriter(file) {
		return h, errInUse
	}
	h.Path, h.Record.Identity = f.makeAbsolute(local), before.SettledInPlace(false, start)
	if h.Record.ID, h.Outboard, err = disk.Hash(ctx, file, before.Size, true, func(n int) { meter.Add(int64(n)) }); err != nil {
		return h, err
	}
	if info, err = disk.StatOpen(file); err == nil && disk.IdentityOf(info) != before {
		err = fmt.Errorf("it changed while it was being read: %w", report.ErrModified)
	}
	return h, err
}
