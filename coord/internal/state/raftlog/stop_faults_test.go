package raftlog

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

// disk is a hook between the log and its files that can fail on request. It tracks the data written since the
// last fsync, because a kernel may drop that data if the fsync fails.
type disk struct {
	mu    sync.Mutex
	match string // suffix of the affected file names
	write error
	sync  error
	hang  chan struct{} // Sync waits until it is closed
}

func (d *disk) config() Config {
	c := small
	c.Faults.File = func(name string, f types.WritableFile) types.WritableFile {
		return &brokenFile{WritableFile: f, name: name, d: d}
	}
	return c
}

func (d *disk) fail(match string, write, sync error, hang chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.match = match
	d.write = write
	d.sync = sync
	d.hang = hang
}

type brokenFile struct {
	types.WritableFile
	name  string
	d     *disk
	dirty []func() // functions that undo unsynced writes, last write first
}

func (f *brokenFile) faults() (hang chan struct{}, write, sync error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if f.d.match == "" || !strings.HasSuffix(f.name, f.d.match) {
		return nil, nil, nil
	}
	return f.d.hang, f.d.write, f.d.sync
}

func (f *brokenFile) WriteAt(b []byte, off int64) (int, error) {
	old := make([]byte, len(b))
	f.ReadAt(old, off)
	f.dirty = append(f.dirty, func() { f.WritableFile.WriteAt(old, off) })
	if _, write, _ := f.faults(); write != nil {
		n, _ := f.WritableFile.WriteAt(b[:len(b)/2], off)
		return n, write
	}
	return f.WritableFile.WriteAt(b, off)
}

func (f *brokenFile) Sync() error {
	hang, _, err := f.faults()
	if hang != nil {
		<-hang
	}
	if err != nil { // the kernel drops the data
		for i := len(f.dirty) - 1; i >= 0; i-- {
			f.dirty[i]()
		}
		return err
	}
	f.dirty = nil
	return f.WritableFile.Sync()
}

func mustStop(t *testing.T, l *Log, cause error, what string) {
	t.Helper()
	select {
	case <-l.Failed():
	default:
		t.Fatalf("%s: Failed is not closed", what)
	}
	for name, err := range map[string]error{
		"Err":         l.Err(),
		"StoreLog":    l.StoreLog(entry(1000)),
		"Set":         l.Set([]byte("k"), nil),
		"SetUint64":   l.SetUint64([]byte("k"), 1),
		"DeleteRange": l.DeleteRange(1, 2),
		"Room":        l.CheckSpace(),
		"Run":         l.Run(t.Context()),
	} {
		if !errors.Is(err, ErrStopped) || !errors.Is(err, cause) {
			t.Errorf("%s: %s = %v, want ErrStopped because of %v", what, name, err, cause)
		}
	}
}

func TestFirstFailedWriteStopsTheLog(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		what, match string
		write, sync error
		do          func(*Log) error
	}{
		{"append, write", ".wal", syscall.EIO, nil, func(l *Log) error { return l.StoreLogs(batch(41, 5)) }},
		{"append, fsync", ".wal", nil, syscall.EIO, func(l *Log) error { return l.StoreLogs(batch(41, 5)) }},
		{"append, no space where there was some", ".wal", syscall.ENOSPC, nil, func(l *Log) error { return l.StoreLogs(batch(41, 5)) }},
		{"append, fsync without space", ".wal", nil, syscall.ENOSPC, func(l *Log) error { return l.StoreLogs(batch(41, 5)) }},
		{"term, write", stateName, syscall.EIO, nil, func(l *Log) error { return l.SetUint64([]byte("CurrentTerm"), 2) }},
		{"vote, fsync", stateName, nil, syscall.EIO, func(l *Log) error { return l.Set([]byte("LastVoteCand"), []byte("b")) }},
		{"conflict, table", stateName, nil, syscall.EIO, func(l *Log) error { return l.DeleteRange(40, 40) }},
		{"conflict, segment", ".wal", nil, syscall.EIO, func(l *Log) error { return l.DeleteRange(40, 40) }},
		{"compaction", stateName, nil, syscall.EIO, func(l *Log) error { return l.DeleteRange(1, 10) }},
		{"watermark", watermarkName, nil, syscall.EIO, func(l *Log) error {
			l.SetCommitted(40)
			return l.Run(t.Context())
		}},
	} {
		d := new(disk)
		dir := t.TempDir()
		l, _ := mustOpen(t, dir, d.config())
		mustStore(t, l, 1, 40, 8)
		if err := l.SetUint64([]byte("CurrentTerm"), 1); err != nil {
			t.Fatal(err)
		}
		d.fail(tt.match, tt.write, tt.sync, nil)
		cause := tt.sync
		if cause == nil {
			cause = tt.write
		}
		if err := tt.do(l); !errors.Is(err, ErrStopped) || !errors.Is(err, cause) {
			t.Errorf("%s: %v, want ErrStopped because of %v", tt.what, err, cause)
		}
		d.fail("", nil, nil, nil) // the next fsync would succeed
		mustStop(t, l, cause, tt.what)
		mustHold(t, l, 1, 40) // reads still work

		// Simulate a crash and open the log in a new process.
		l.Close()
		again, _, err := Open(dir, small)
		if tt.what == "compaction" { // the table may already be compacted, although there is no snapshot
			if err == nil {
				again.Close()
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: Open after it: %v", tt.what, err)
			continue
		}
		first, last := bounds(again)
		if first != 1 || last < 39 || (last == 39 && !strings.HasPrefix(tt.what, "conflict")) {
			t.Errorf("%s: afterwards the log holds %d to %d, want 1 to 40 at least", tt.what, first, last)
		}
		if term, err := again.GetUint64([]byte("CurrentTerm")); err != nil || (term != 1 && tt.match != stateName) {
			t.Errorf("%s: afterwards the term is %d, %v", tt.what, term, err)
		}
		mustHold(t, again, 1, last)
		mustStore(t, again, last+1, last+20, 4)
		again.Close()
	}
}

// raft-wal starts new segments in a goroutine that only logs errors.
func TestFailureWhileChangingSegmentsStopsTheLog(t *testing.T) {
	d := new(disk)
	l, _ := mustOpen(t, t.TempDir(), d.config())
	d.fail(stateName, syscall.EIO, nil, nil)
	acked := uint64(0)
	var err error
	for err == nil {
		if err = l.StoreLogs(batch(acked+1, 9)); err == nil {
			acked += 9
		}
	}
	if !errors.Is(err, syscall.EIO) {
		t.Errorf("the write after the change = %v, want the change's EIO", err)
	}
	mustStop(t, l, syscall.EIO, "change of segments")
	_, last := bounds(l) // the batch that closes a segment is stored, but its call may return the error of the new segment
	if last < acked {
		t.Errorf("the log ends at %d, and %d was acknowledged", last, acked)
	}
	mustHold(t, l, 1, last)
}

func TestSlowWriteWaitsAndIsReportedUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // a busy disk takes no time on the simulated clock
		d := new(disk)
		var reports atomic.Int64
		c := d.config()
		c.SlowAfter = 50 * time.Millisecond
		c.OnSlow = func() { reports.Add(1) }
		dir := t.TempDir()
		l, _ := mustOpen(t, dir, c)
		mustStore(t, l, 1, 10, 10)

		hang := make(chan struct{})
		d.fail(".wal", nil, nil, hang)
		result := make(chan error)
		go func() { result <- l.StoreLogs(batch(11, 10)) }()
		time.Sleep(time.Hour)
		if !l.Hangs() || l.Err() != nil {
			t.Errorf("after an hour, Hangs = %v and Err = %v, want true and nil", l.Hangs(), l.Err())
		}

		close(hang)
		if err := <-result; err != nil || l.Hangs() {
			t.Errorf("StoreLogs = %v, and Hangs = %v, want nil and false", err, l.Hangs())
		}
		time.Sleep(time.Hour)
		if got, want := reports.Load(), int64(time.Hour/SlowAgain); got != want {
			t.Errorf("OnSlow was called %d times, want %d", got, want)
		}

		l.Close()
		l, _ = mustOpen(t, dir, small)
		mustHold(t, l, 1, 20)
	})
}

func TestSlowWriteThatEndsIsKept(t *testing.T) {
	d := new(disk)
	slow := make(chan struct{}, 1)
	c := d.config()
	c.SlowAfter = time.Millisecond
	c.OnSlow = func() {
		select {
		case slow <- struct{}{}:
		default:
		}
	}
	l, _ := mustOpen(t, t.TempDir(), c)
	hang := make(chan struct{})
	d.fail(".wal", nil, nil, hang)
	result := make(chan error)
	go func() { result <- l.StoreLogs(batch(1, 10)) }()
	<-slow
	close(hang)
	if err := <-result; err != nil || l.Err() != nil {
		t.Errorf("StoreLogs = %v, Err = %v, want nil", err, l.Err())
	}
	mustHold(t, l, 1, 10)
}

func TestDamageMetWhileReadingStopsTheLog(t *testing.T) {
	dir := t.TempDir()
	l, _ := mustOpen(t, dir, small)
	mustStore(t, l, 1, 40, 8)
	names, _ := filepath.Glob(filepath.Join(dir, logDir, "*.wal"))
	f, err := os.OpenFile(names[0], os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	f.WriteAt([]byte{'x'}, 50) // in the first entry's data
	var e raft.Log
	err = l.GetLog(1, &e)
	if d := (*DamagedError)(nil); !errors.As(err, &d) || d.First != 1 || d.Last != 40 || len(e.Data) > 0 {
		t.Errorf("GetLog of a damaged entry = %v, %+v, want a DamagedError and nothing", err, e)
	}
	if !errors.Is(l.Err(), ErrStopped) {
		t.Errorf("Err() = %v, want ErrStopped", l.Err())
	}
}
