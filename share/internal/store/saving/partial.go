package saving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

var (
	_ fetch.Sink         = (*partialFile)(nil)
	_ fetch.Prover       = (*partialFile)(nil)
	_ fetch.Assembler    = (*partialFile)(nil)
	_ fetch.ReadableSink = (*partialFile)(nil)
)

// partialFile is an incomplete file. It is called .NAME.p2p-part, is in the same directory as its target, and has
// mode 0600 and a lock during the download. When complete, it is renamed to the target.
//
// There is no record of which chunk groups it has. A download that resumes from it hashes the existing data,
// which takes 0.13 s per GiB, and keeps the valid groups. So a crash, a power failure or a change by another
// program costs at most the affected groups.
type partialFile struct {
	root      *os.Root    // the target's directory
	name      string      // path of the target in root; may contain '/'
	temp      string      // path of the partial file in root
	mode      fs.FileMode // mode of the complete file; 0: the default mode, or the mode of the replaced file
	finalMode bool        // the file was created with its final mode, because its data was complete
	foreign   bool        // see Job.Foreign
	attrs     disk.Attrs  // used for the modification time
	modes     *modeCache  // cache of the modes that new files get in the directories below root; may be nil
	room      SpaceLimit  // additional limit on the disk space; nil: none

	decidedMode fs.FileMode // if the file replaces another one: see copies.Decision.Mode

	tree    *disk.TreeSync // syncs all files of a new directory together; nil: the file is synced separately, before the rename
	reading *openFiles     // open files of a new directory; nil: the file is not in one

	meter   *report.Meter
	file    *os.File
	fresh   bool // the file was empty when it was opened
	zeroed  bool // parts that were not written yet contain zeros
	written atomic.Int64
	// writing is held during each write. The system would also allow only one write at a time, but on Linux a
	// waiting thread spins. That takes as much processor time as the write.
	writing sync.Mutex

	direct      *disk.DirectWriter // nil: the file is small, or its disk takes no direct writes
	uncached    bool               // the data need not stay in the system's cache; see Job.IsUnseeded and disk.FillsCache
	readBack    atomic.Int64       // time of the last read by other downloads or other peers, in nanoseconds since 1970; 0: none
	isUnseeded  bool               // see Job.IsUnseeded
	writeback   sync.Mutex         // held while the system is told to write to the disk
	writingBack sync.WaitGroup     // running calls of disk.StartWriteback
	local       *localGroups       // finds the content in other files on this machine; nil: do not search

	// guardReplace, if set, must call the function that replaces the target; see Update.replace.
	guardReplace func(rename func() error) error
}

// SpaceLimit is a limit on disk space in addition to the free space, such as a quota.
type SpaceLimit interface {
	// Admit returns an error if the size that a source claims is too large.
	Admit(size int64) error
	// Prepare reserves space for the verified size.
	Prepare(size int64) error
}

// nameMax is the maximum length of a file name in bytes on common file systems.
const nameMax = 255

// partialName shortens long names, and adds a hash of the full name to keep them unique.
func partialName(target string) string {
	dir, base := path.Split(target)
	if len(base) > nameMax-len(disk.PartialPrefix)-len(disk.PartialSuffix) {
		base = base[:nameMax-len(disk.PartialPrefix)-len(disk.PartialSuffix)-17]
		for (len(base) > 0 && base[len(base)-1]&0xc0 == 0x80) || (len(base) > 0 && base[len(base)-1] >= 0xc0) {
			base = base[:len(base)-1] // do not cut a character in half
		}
		base += "~" + content.Root([]byte(target)).Hex()[:16]
	}
	return dir + disk.PartialPrefix + base + disk.PartialSuffix
}

// tempName returns the result of partialName, or a shorter name if the file system rejects that one. For
// example, eCryptfs allows only shorter names, so the name of the target may fit while the longer partial name
// does not.
func tempName(root *os.Root, target string) string {
	temp := partialName(target)
	const fitsAnywhere = 100
	if dir, base := path.Split(target); len(base) > fitsAnywhere {
		if _, err := root.Lstat(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return dir + disk.PartialPrefix + content.Root([]byte(target)).Hex()[:32] + disk.PartialSuffix
		}
	}
	return temp
}

// openPartial opens or creates the partial file for name in root and locks it. It waits while another
// download has the lock. If another download has renamed the file to its target in the meantime, it returns
// fs.ErrExist. If the path of the partial file is a directory, a link or another special file, it returns
// ErrRefused and leaves that file unchanged.
func openPartial(ctx context.Context, root *os.Root, name string, m *report.Meter) (*partialFile, error) {
	p := &partialFile{root: root, name: name, temp: tempName(root, name), meter: m}
	for {
		if err := errors.Join(ctx.Err(), checkPartialType(root, p.temp, fs.FileMode.IsRegular)); err != nil {
			return nil, err
		}
		f, err := root.OpenFile(p.temp, os.O_RDWR|os.O_CREATE|disk.OpenNonblock, 0o600)
		if err != nil {
			return nil, err
		}
		if err := lockFile(ctx, f); err != nil {
			f.Close()
			return nil, err
		}
		mine, err1 := f.Stat()
		there, err2 := root.Lstat(p.temp)
		if err := errors.Join(err1, err2); err == nil && os.SameFile(mine, there) {
			target, err := root.Lstat(name)
			if err != nil || !os.SameFile(mine, target) {
				p.file, p.fresh, p.zeroed = f, mine.Size() == 0, mine.Size() == 0
				disk.SetHidden(root, p.temp, true)
				return p, nil
			}
			// After a crash in moveToTarget, the partial file and the target may be the same file under two names.
			// Writing to the partial file would then change the target. Both names also exist on disks that
			// delay the removal of an open file until all waiting downloads have closed it.
			err = root.Remove(p.temp)
			f.Close()
			return nil, cmp.Or(err, fs.ErrExist)
		}
		f.Close() // another download has completed the file: start again
		if _, err := root.Lstat(name); err == nil {
			return nil, fs.ErrExist
		}
	}
}

// checkPartialType returns an error if something unexpected has the name of a partial file or directory. A
// link would lead elsewhere, and opening a FIFO would block.
func checkPartialType(root *os.Root, temp string, isExpected func(fs.FileMode) bool) error {
	info, err := root.Lstat(temp)
	if err != nil || isExpected(info.Mode()) {
		return nil // if Lstat fails, opening the file returns a better error
	}
	return report.Explainf(report.ErrRefused, "%s is %s, remove it", names.Escape(temp), disk.DescribeMode(info.Mode()))
}

const lockPoll = 100 * time.Millisecond

func lockFile(ctx context.Context, f *os.File) error {
	for {
		ok, err := disk.TryLock(f)
		if ok || err != nil {
			return err
		}
		if err := chans.Await(ctx, time.After(lockPoll)); err != nil {
			return err
		}
	}
}

// Admit implements fetch.Sink. It only requires free space for the part that the partial file does not occupy
// yet.
func (p *partialFile) Admit(size int64) error {
	if p.room != nil {
		if err := p.room.Admit(size); err != nil {
			return err
		}
	}
	if _, err := p.file.Seek(size, io.SeekStart); err != nil { // the file system does not support files of this size
		return Explain(p.name, fmt.Errorf("%d bytes: %w", size, syscall.EFBIG))
	}
	info, err := p.file.Stat()
	if err != nil {
		return err
	}
	return disk.CheckSpace(p.file, size-info.Size())
}

// Prepare implements fetch.Sink. It finds existing data and sets the file's size.
func (p *partialFile) Prepare(size int64, o *content.Outboard) (*bitfield.Bitfield, error) {
	if p.room != nil {
		if err := p.room.Prepare(size); err != nil {
			return nil, err
		}
	}
	info, err := p.file.Stat()
	if err != nil {
		return nil, err
	}
	p.uncached = disk.FillsCache(size) || (p.isUnseeded && size >= directFrom)
	have := bitfield.New(content.GroupCount(size))
	if o != nil {
		p.meter.Begin(report.PhaseVerifying, min(size, info.Size()))
		have, err = p.findIntactParts(size, content.GroupSize, func(i int64, data []byte) bool { return o.VerifyGroup(i, data) == nil })
		if err != nil {
			return nil, err
		}
	}
	if p.local != nil && o != nil {
		p.meter.Begin(report.PhaseVerifying, size)
		if err := p.local.copyMissingGroups(p, size, o, have); err != nil {
			return nil, err
		}
	}
	if err := p.checkSpaceForRest(size, have.Count()*content.GroupSize); err != nil {
		return nil, err
	}
	if size >= directFrom {
		p.direct = disk.NewDirectWriter(p.file)
	}
	return have, disk.NoSpace(p.file.Truncate(size))
}

// checkSpaceForRest checks the space for a file of this size, of which some bytes are valid. On disks without holes, the
// partial file of an earlier download already takes the whole space.
func (p *partialFile) checkSpaceForRest(size, valid int64) error {
	info, err := p.file.Stat()
	if err != nil {
		return err
	}
	return disk.CheckSpace(p.file, size-max(valid, disk.Allocated(info)))
}

// Proof implements fetch.Prover.
func (p *partialFile) Proof(ctx context.Context, from fetch.Source, size int64, o *content.Outboard) ([]byte, error) {
	if p.local == nil {
		return nil, nil
	}
	if last, err := p.local.findLastGroup(size, o); last != nil || err != nil {
		return last, err
	}
	return p.local.assembleLastGroup(ctx, from, o), nil
}

// downloadContext returns the context of the download, because the methods of fetch.Sink have none.
func (p *partialFile) downloadContext() context.Context {
	if p.local == nil {
		return context.Background()
	}
	return p.local.ctx
}

// findIntactParts reads the partial file in parts of the given length, such as chunk groups, and returns those for
// which the function isIntact returns true. It only reads a hole of a sparse file if the content may have zeros
// there.
func (p *partialFile) findIntactParts(size, length int64, isIntact func(i int64, data []byte) bool) (*bitfield.Bitfield, error) {
	have := bitfield.New((size + length - 1) / length)
	written := bitfield.New(have.Len())
	disk.DropFromCache(p.file) // drop cached pages that the disk may have failed to write
	info, err := p.file.Stat()
	if err != nil {
		return nil, err
	}
	disk.DataRuns(p.file, min(size, info.Size()), func(start, end int64) {
		for i := start / length; i*length < end; i++ {
			written.Set(i)
		}
	})
	disk.ZeroRuns(written, size, length, isIntact)
	var mu sync.Mutex // guards the bitfield of valid parts
	return have, forEachPart(p.downloadContext(), have.Len(), func(i int64, buf []byte) error {
		n := min(length, size-i*length)
		p.meter.Add(n)
		if !written.Has(i) {
			return nil
		}
		got, _ := p.file.ReadAt(buf[:n], i*length)
		clear(buf[got:n]) // the missing end of the file counts as zeros, because Prepare fills it with zeros
		if isIntact(i, buf[:n]) {
			mu.Lock()
			have.Set(i)
			mu.Unlock()
		}
		return nil
	})
}

// forEachPart calls fn with each index below count, on all processors, until fn fails or ctx ends. buf has the size
// of a chunk group, and fn must not retain it.
func forEachPart(ctx context.Context, count int64, fn func(i int64, buf []byte) error) error {
	var next atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	for range runtime.GOMAXPROCS(0) {
		g.Go(func() error {
			buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
			defer disk.GroupBuffers.Put(buf)
			for i := next.Add(1) - 1; i < count; i = next.Add(1) - 1 {
				if err := ctx.Err(); err != nil {
					return err
				}
				if err := fn(i, buf[:]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// finishAndRename renames the partial file to the target. If replace is false and a file was created there in the
// meantime, it returns fs.ErrExist.
func (p *partialFile) finishAndRename(replace bool) error {
	if err := p.direct.Close(); err != nil {
		return err
	}

	disk.SetHidden(p.root, p.temp, false)
	if err := p.setModeAndTime(replace); err != nil {
		return err
	}
	sync := disk.SyncOpen
	if p.tree != nil {
		sync = p.tree.Written
	}
	err := sync(p.file)
	if err == nil {
		err = p.moveToTarget(replace)
	}
	if err != nil {
		return errors.Join(err, disk.SetMode(p.file, 0o600)) // the partial file stays, but only its owner may read it
	}
	return nil
}

// setModeAndTime sets the final mode and time of the file, and its mark of origin.
func (p *partialFile) setModeAndTime(replace bool) error {
	if p.foreign {
		disk.MarkForeign(p.file)
	}
	if err := p.setFinalMode(replace); err != nil {
		return err
	}
	p.attrs.SetTime(p.file, p.root, p.temp)
	return nil
}

func (p *partialFile) targetExists() bool {
	_, err := p.root.Lstat(p.name)
	return !errors.Is(err, fs.ErrNotExist)
}

// setFinalMode sets the final mode of the file: the mode of a new file in this directory, or the mode of the
// replaced file.
func (p *partialFile) setFinalMode(replace bool) error {
	if p.finalMode {
		return nil
	}
	var old *disk.FileProperties
	if replace && p.tree == nil { // in a new directory, only an interrupted download can have left the old file
		var err error
		old, err = disk.ReadProperties(p.root, p.name)
		if err != nil {
			return err
		}
	}
	if old != nil && (p.decidedMode != 0 || p.mode == 0) {
		return old.ApplyTo(p.file, p.decidedMode)
	}
	ask := disk.NewFileMode
	if p.modes != nil {
		ask = p.modes.get
	}
	mode, err := ask(p.root, path.Dir(p.name), cmp.Or(p.mode, disk.UsualFileMode))
	if err != nil {
		return err
	}
	if old != nil {
		return old.ApplyTo(p.file, mode&(old.Mode()|^fs.FileMode(0o200))) // a file that the user has made read-only stays so
	}
	return disk.SetMode(p.file, mode)
}

// moveToTarget renames the partial file to the target. If replace is false, it never overwrites the target.
func (p *partialFile) moveToTarget(replace bool) error {
	if !replace {
		return disk.RenameNew(p.root, p.temp, p.name)
	}
	if p.guardReplace != nil {
		return p.guardReplace(p.replaceTarget)
	}
	return p.replaceTarget()
}

func errDirInTheWay(name string) error {
	return InTheWay(names.Escape(name) + " is a folder, but a file must be saved there")
}

func (p *partialFile) replaceTarget() error {
	err := osfile.RenameIn(p.root, p.temp, p.name)
	if errors.Is(err, fs.ErrExist) {
		return p.swapWithTarget()
	}
	return err
}

// swapWithTarget replaces the target on systems where a rename can't do that. It renames the old file, and then the
// partial file to the target. If the second rename fails, it restores the old file. After a crash between the
// two renames, the old file remains as .NAME.old.p2p-part.
func (p *partialFile) swapWithTarget() error {
	info, err := p.root.Lstat(p.name)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return errDirInTheWay(p.name)
	}
	aside := tempName(p.root, p.name+".old")
	if err := osfile.RenameIn(p.root, p.name, aside); err != nil {
		return fmt.Errorf("replace %s: %s", names.Escape(p.name), names.Escape(err.Error())) // must not match fs.ErrExist, because File.moveToTarget would then compare the files and try again
	}
	if err := osfile.RenameIn(p.root, p.temp, p.name); err != nil {
		return errors.Join(err, osfile.RenameIn(p.root, aside, p.name))
	}
	return p.root.Remove(aside)
}

// close closes the partial file, and keeps it for the next download.
func (p *partialFile) close() {
	p.direct.Close() // after an error, the next download finds which chunk groups are missing
	p.writingBack.Wait()
	p.file.Close()
}

// truncateToEmpty empties the partial file, so that File.completePartialAndRename discards it.
func (p *partialFile) truncateToEmpty() error {
	p.fresh = true
	p.written.Store(0)
	return p.file.Truncate(0)
}

func (p *partialFile) removeAndClose() {
	p.root.Remove(p.temp)
	p.close()
}

// Reopen implements fetch.ReadableSink.
func (p *partialFile) Reopen() (fetch.GroupFile, error) {
	f, err := p.root.Open(p.temp)
	if err != nil {
		return nil, err
	}
	if p.reading != nil {
		return reopenedFile{p.reading.add(f, p.name), p}, nil
	}
	return reopenedFile{f, p}, nil
}

// reopenedFile reads a partial file, even after it was renamed to the target.
type reopenedFile struct {
	fetch.GroupFile
	partial *partialFile
}

// ReadAt implements io.ReaderAt. On SMB shares a locked file can be read only through the descriptor that has
// the lock.
func (r reopenedFile) ReadAt(b []byte, at int64) (int, error) {
	r.partial.readBack.Store(time.Now().UnixNano())
	if err := r.partial.direct.AwaitWritten(); err != nil {
		return 0, err
	}

	n, err := r.GroupFile.ReadAt(b, at)
	if errors.Is(err, fs.ErrPermission) {
		return r.partial.file.ReadAt(b, at)
	}
	return n, err
}
