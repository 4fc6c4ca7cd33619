package coord

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hashicorp/raft-wal/types"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// simDisk simulates a member's disk. It can hang or be full, and a crash loses writes that no fsync has
// confirmed. The log, the term and vote, and the watermark use it. Files that are written with a rename
// (snapshots, group.json) count as written immediately.
type simDisk struct {
	mu    sync.Mutex // held during one write
	dead  bool
	full  bool
	fails bool          // fsyncs return an error, and what they should have written is lost
	hang  chan struct{} // fsyncs wait until it is closed; nil: they do not hang
	files []*simFile
}

func (d *simDisk) faults() raftlog.Faults { return raftlog.Faults{File: d.file, Reserve: d.reserve} }

func (d *simDisk) file(name string, f types.WritableFile) types.WritableFile {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := &simFile{WritableFile: f, d: d, hangs: !strings.Contains(name, "state")}
	d.files = append(d.files, s)
	return s
}

func (d *simDisk) reserve() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.dead:
		return errDead
	case d.full:
		return syscall.ENOSPC
	}
	return nil
}

var errDead = fmt.Errorf("the machine is off: %w", syscall.EIO)

func (d *simDisk) setFull(full bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.full = full
}

func (d *simDisk) setFailing(fails bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fails = fails
}

// loseOpenFiles makes all further writes to the open files fail, as after a USB cable was pulled.
func (d *simDisk) loseOpenFiles() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, f := range d.files {
		f.isLost = true
	}
}

// setHang makes fsyncs hang, or releases them.
func (d *simDisk) setHang(hang bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case hang && d.hang == nil && !d.dead:
		d.hang = make(chan struct{})
	case !hang && d.hang != nil:
		close(d.hang)
		d.hang = nil
	}
}

func (d *simDisk) hangs() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.hang != nil
}

// crash ends all writes. Data since the last fsync can be there, partly there, or lost.
func (d *simDisk) crash(random *rand.Rand) {
	d.setHang(false)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dead = true
	for _, f := range d.files {
		if random.IntN(3) == 0 {
			continue // everything was written
		}
		for i := len(f.unsynced) - 1; i >= 0; i-- {
			w := f.unsynced[i]
			kept := 0
			if i == 0 {
				kept = random.IntN(len(w.old) + 1)
			}
			f.WritableFile.WriteAt(w.old[kept:], w.off+int64(kept))
		}
		f.unsynced = nil
	}
}

type simFile struct {
	types.WritableFile
	d *simDisk

	// hangs is false for the file with the term and vote. raft-wal holds a mutex while it writes there, and
	// the fake clock would stop while others wait for that.
	hangs    bool
	isLost   bool          // guarded by d.mu
	unsynced []overwritten // guarded by d.mu

	// written is the last data, because Raft often reads its last entries.
	written []byte // guarded by d.mu
	begin   int64  // guarded by d.mu: offset of written
}

// overwritten is the data at an offset before a write.
type overwritten struct {
	old []byte
	off int64
}

func (f *simFile) WriteAt(b []byte, off int64) (int, error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if f.d.dead || f.isLost {
		return 0, errDead
	}
	old := make([]byte, len(b))
	f.WritableFile.ReadAt(old, off)
	f.unsynced = append(f.unsynced, overwritten{old, off})
	if off != f.begin+int64(len(f.written)) {
		f.written = f.written[:0]
		f.begin = off
	}
	f.written = append(f.written, b...)
	return f.WritableFile.WriteAt(b, off)
}

func (f *simFile) ReadAt(b []byte, off int64) (int, error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if at := off - f.begin; at >= 0 && at+int64(len(b)) <= int64(len(f.written)) {
		return copy(b, f.written[at:]), nil
	}
	return f.WritableFile.ReadAt(b, off)
}

func (f *simFile) Sync() error {
	f.d.mu.Lock()
	for hang := f.d.hang; hang != nil && f.hangs; hang = f.d.hang {
		f.d.mu.Unlock()
		<-hang
		f.d.mu.Lock()
	}
	defer f.d.mu.Unlock()
	if f.d.dead {
		return errDead
	}
	if f.d.fails {
		for _, w := range slices.Backward(f.unsynced) {
			f.WritableFile.WriteAt(w.old, w.off)
		}
		f.unsynced = nil
		return syscall.EIO
	}
	f.unsynced = nil
	return nil
}

// Close removes the file from the disk's list, so that a later crash does not affect it.
func (f *simFile) Close() error {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	for i, x := range f.d.files {
		if x == f && len(f.unsynced) == 0 {
			f.d.files = append(f.d.files[:i], f.d.files[i+1:]...)
			break
		}
	}
	return f.WritableFile.Close()
}

// simDir returns a directory in memory if there is room. simDisk simulates the losses of a crash.
func simDir(t testing.TB) string {
	dir, err := os.MkdirTemp(testset.MemoryDir(), "p2pshare-sim-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
