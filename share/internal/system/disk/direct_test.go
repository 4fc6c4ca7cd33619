package disk

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// moodyDisk writes to a real file, but slowly or with failures, as the test says.
type moodyDisk struct {
	file        *os.File
	beforeWrite func(pieces int) error
	flushErr    error
	flushes     atomic.Int64
}

func (d *moodyDisk) writeRun(run [][]byte, at int64) error {
	if d.beforeWrite != nil {
		if err := d.beforeWrite(len(run)); err != nil {
			return err
		}
	}
	_, err := d.file.WriteAt(slices.Concat(run...), at)
	return err
}

func (d *moodyDisk) flush() error {
	d.flushes.Add(1)
	return d.flushErr
}

func (d *moodyDisk) Close() error { return nil }

func createFilm(t *testing.T) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "film"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func randomGroups(count int) []byte {
	data := make([]byte, count*content.GroupSize)
	rand.NewChaCha8([32]byte{byte(count)}).Read(data)
	return data
}

// writeGroups writes as a download does, and returns how many chunk groups w has taken.
func writeGroups(w *DirectWriter, data []byte, order []int) (taken int, err error) {
	for _, i := range order {
		at := int64(i) * content.GroupSize
		group := data[at:][:content.GroupSize]

		isTaken, err := w.TryWriteAt(group, at)
		if isTaken {
			taken++
		} else if err == nil {
			_, err = w.cached.WriteAt(group, at)
		}
		if err != nil {
			return taken, err
		}
	}
	return taken, nil
}

func inOrder(count int) (order []int) {
	for i := range count {
		order = append(order, i)
	}
	return order
}

func checkFilm(t *testing.T, f *os.File, want []byte) {
	t.Helper()
	got, err := os.ReadFile(f.Name())
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("the file has other bytes than were written: %v", err)
	}
}

func TestDirectWritesArriveInAnyOrder(t *testing.T) {
	sharetest.NeedDirectWrites(t)
	f := createFilm(t)
	w := NewDirectWriter(f)
	if w == nil {
		t.Fatal("the disk takes direct writes, but there is no writer for them")
	}
	data := randomGroups(48)

	var writers sync.WaitGroup
	for order := range slices.Chunk(rand.New(rand.NewPCG(1, 0)).Perm(48), 12) {
		writers.Go(func() {
			if taken, err := writeGroups(w, data, order); err != nil || taken != len(order) {
				t.Errorf("%d of %d chunk groups were taken: %v", taken, len(order), err)
			}
		})
	}
	writers.Wait()

	if err := w.AwaitWritten(); err != nil {
		t.Fatal(err)
	}
	checkFilm(t, f, data)

	if err := errors.Join(w.Close(), w.Close()); err != nil {
		t.Error(err)
	}
	if directPool.users != 0 || directPool.free != nil {
		t.Error("the pool keeps its memory after the last file")
	}
}

func TestDirectWriterLeavesHolesAndEndsToTheCaller(t *testing.T) {
	f := createFilm(t)
	w := newDirectWriter(f, &moodyDisk{file: f}, &piecePool{size: content.GroupSize})
	defer w.Close()
	thin := randomGroups(1)
	clear(thin[sparseBlock:][:sparseBlock])

	for name, data := range map[string][]byte{"zeros": thin, "half a block": randomGroups(1)[:directAlign/2], "nothing": nil} {
		if isTaken, err := w.TryWriteAt(data, 0); isTaken || err != nil {
			t.Errorf("%s: taken %v, %v", name, isTaken, err)
		}
	}
}

func TestStuckDiskDelaysNoOtherFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := &piecePool{size: 4 * content.GroupSize}
		data := randomGroups(6)
		recovered := make(chan struct{})
		stuckFile := createFilm(t)
		stuck := newDirectWriter(stuckFile, &moodyDisk{file: stuckFile, beforeWrite: func(int) error { <-recovered; return nil }}, pool)
		var waiting sync.WaitGroup
		waiting.Go(func() { writeGroups(stuck, data, inOrder(6)) })
		synctest.Wait()

		if stuck.pending != 4 {
			t.Errorf("%d chunk groups are in memory, and the pool is for 4", stuck.pending)
		}
		f := createFilm(t)
		other := newDirectWriter(f, &moodyDisk{file: f}, pool)
		_, err := writeGroups(other, data, inOrder(6))
		if err := errors.Join(err, other.Close()); err != nil {
			t.Error(err)
		}
		checkFilm(t, f, data)

		close(recovered)
		waiting.Wait()
		if err := stuck.Close(); err != nil {
			t.Error(err)
		}
		checkFilm(t, stuckFile, data)
	})
}

func TestDirectWriterKeepsToADiskThatKeepsUp(t *testing.T) {
	testset.Slow(t)
	const groups = 320
	data := randomGroups(groups)
	for name, c := range map[string]struct {
		arrives, writes time.Duration // for each chunk group
		keepsUp         bool
	}{
		"fast disk": {arrives: 10 * time.Millisecond, writes: time.Millisecond, keepsUp: true},
		"slow disk": {arrives: time.Millisecond, writes: 25 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := createFilm(t)
			d := &moodyDisk{file: f, beforeWrite: func(pieces int) error { time.Sleep(time.Duration(pieces) * c.writes); return nil }}
			w := newDirectWriter(f, d, &piecePool{size: directPoolBytes})

			taken := 0
			for i := range groups {
				time.Sleep(c.arrives)
				n, err := writeGroups(w, data, []int{i})
				if err != nil {
					t.Error(err)
				}
				taken += n
			}
			if err := w.Close(); err != nil {
				t.Error(err)
			}

			checkFilm(t, f, data)
			if (taken == groups) != c.keepsUp || (d.flushes.Load() > 0) != c.keepsUp {
				t.Errorf("%s: %d of %d chunk groups were written directly, with %d flushes", name, taken, groups, d.flushes.Load())
			}
		})
	}
}

func TestRefusedDirectWriteGoesThroughTheCache(t *testing.T) {
	f := createFilm(t)
	w := newDirectWriter(f, &moodyDisk{beforeWrite: func(int) error { return syscall.EINVAL }}, &piecePool{size: content.GroupSize})
	data := randomGroups(3)

	taken, err := writeGroups(w, data, inOrder(3))
	if err := errors.Join(err, w.Close()); err != nil || taken != 1 {
		t.Errorf("%d chunk groups were taken, want 1; %v", taken, err)
	}
	checkFilm(t, f, data)
}

func TestDirectWriterKeepsALateError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := createFilm(t)
		failure := errors.New("the disk has failed")
		w := newDirectWriter(f, &moodyDisk{file: f, flushErr: failure}, &piecePool{size: content.GroupSize})

		w.FlushSoon()
		synctest.Wait()

		_, writeErr := w.TryWriteAt(randomGroups(1), 0)
		for step, err := range map[string]error{"a write": writeErr, "a read": w.AwaitWritten(), "the end": w.Close()} {
			if !errors.Is(err, failure) {
				t.Errorf("%s gets the error %v, want %v", step, err, failure)
			}
		}
	})
}
