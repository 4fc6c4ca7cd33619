package synced

import (
	"context"
	"os"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/readings"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// hashAndShareFound determines the contents of the files that were found, and records them in the catalog.
func (s *scan) hashAndShareFound() error {
	defer s.reader.Close()
	moved := map[disk.Identity]content.ID{} // a file keeps its identity when its directory is renamed
	for _, g := range s.gone {
		moved[g.was.Identity] = g.was.ID
	}
	var batch []catalog.HashedFile
	waiting := map[string]bool{}
	for i, e := range s.found {
		if e.info.IsDir() {
			e.now.Identity = s.identifyDir(e.local, e.info)
			e.now.ID = index.Dir
		} else if file, err := s.lookUpOrHashFile(e, moved); err != nil {
			e.unread = err
			waiting[e.local] = err == readings.ErrReading
			s.reportProblem(e.local, err)
		} else {
			e.now.ID = file.Record.ID
			e.now.Identity = file.Record.Identity
			batch = append(batch, file)
		}
		if len(batch) == placing.GroupMax || i == len(s.found)-1 || e.now.Identity.Size > disk.ReadWholeMax {
			if err := s.served.shareFiles(s.ctx, batch); err != nil {
				return err
			}
			batch = nil
		}
	}
	for _, e := range s.surplus {
		waiting[e.file.Local] = true
		if !s.unread.readings.Has(e.file.Local) {
			s.unread.readings.Add(e.file)
		}
		s.reportProblem(e.file.Local, readings.ErrReading)
	}
	s.unread.readings.Forget(s.scope, waiting)
	inuse.FsyncFiles(s.root, s.read.recent)
	return s.ctx.Err()
}

// readByScan is what a scan has read by itself.
type readByScan struct {
	files  int
	bytes  int64
	recent []string // the local paths of those that were just written
}

// lookUpOrHashFile hashes a file, unless it was only moved, or was hashed before. If that would take long, it returns readings.ErrReading.
func (s *scan) lookUpOrHashFile(e *foundFile, moved map[disk.Identity]content.ID) (catalog.HashedFile, error) {
	now := disk.IdentityOf(e.info)
	if file, ok, err := s.unread.readings.Take(e.local, now); ok {
		return file, err
	}
	file := catalog.HashedFile{Path: s.makeAbsolute(e.local), Record: catalog.FileRecord{Identity: now}}
	if now.Ino != 0 && !now.Settable() {
		file.Record.ID = moved[now]
	}
	if known, ok, _ := s.syncer.Catalog.File(s.served.key, file.Path); ok && known.Identity == now && !known.Modified && !(s.scope[e.local] && now.Settable()) {
		file.Record.ID = known.ID
	}
	if !file.Record.ID.IsZero() {
		return file, nil
	}
	hasReadEnough := s.read.files >= QuickFiles || s.read.bytes+now.Size > quickBytes
	if now.Size > quickFileBytes || (hasReadEnough && !excludes.IsIgnoreFile(e.local)) { // an early index must have the rules
		if now.Size > quickFileBytes || s.wasHeld[e.local] { // a file that stays in use must not keep a reader busy
			if err := s.reader.CheckReadyToSend(e.local); err != nil {
				return file, err
			}
		}
		s.unread.readings.Add(&readings.File{Local: e.local, Found: now})
		return file, readings.ErrReading
	}
	file, err := s.hashFound(e)
	if err != nil {
		return file, err
	}
	s.read.files++
	s.read.bytes += now.Size
	if file.Record.ID != s.state.Here.Get(e.path).ID && inuse.IsRecent(now) {
		s.read.recent = append(s.read.recent, e.local)
	}
	return file, nil
}

// hashFound reads a file, unless it has changed since the walk. Its new content would get the mode of the old one.
func (s *scan) hashFound(e *foundFile) (catalog.HashedFile, error) {
	file, err := s.reader.HashFile(s.ctx, e.local, func(int) {})
	if found, read := disk.IdentityOf(e.info), file.Record.Identity; err == nil && (read.Size != found.Size || read.Mtime != found.Mtime) {
		err = inuse.ErrChangedMeanwhile
	}
	return file, err
}

func (at *site) newReader(root *os.Root) *inuse.Reader {
	return &inuse.Reader{Root: root, Dir: at.dir, Growing: at.growing}
}

// hashFile is inuse.Reader.HashFile for a single file.
func (at *site) hashFile(ctx context.Context, root *os.Root, local string) (catalog.HashedFile, error) {
	reader := at.newReader(root)
	defer reader.Close()
	return reader.HashFile(ctx, local, func(int) {})
}
