package disk

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// Reserve is a file that holds space for the commands which make room. They must record what they remove before they remove it, and
// so would fail on a full disk. It is safe for concurrent use.
//
// It reports no errors, because a peer works without it. On a disk that compresses or keeps snapshots, it may hold no space.
type Reserve struct {
	Path string

	mu        sync.Mutex
	borrowers int   // guarded by mu
	lent      int64 // guarded by mu: the size that the file had before the first of them came
}

const (
	// reserveBytes is the size of a complete reserve. FreeSpace does not count that much, so no download takes what is lent.
	reserveBytes = spaceKept
	// roomyFactor says when a disk has plenty of space for something: if that many times its size is free.
	roomyFactor = 8
	// reserveStep is the number of bytes by which the file grows, so that it keeps what fits.
	reserveStep = 64 << 10
	// completeEvery is how often KeepComplete looks at the file.
	completeEvery = time.Hour
)

// Lend frees the space of the reserve if the disk is nearly full. takeBack takes as much of it again as is left, so that the next
// command has it even if this one has freed nothing.
func (r *Reserve) Lend() (takeBack func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.borrowers++
	if size := r.measure(); size > 0 && r.measureFree() < roomyFactor*reserveBytes {
		r.lent = size
		Change(StepRemove, "", r.Path, func() error { return os.Truncate(r.Path, 0) })
	}
	return r.takeBack
}

func (r *Reserve) takeBack() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.borrowers--
	if r.borrowers == 0 && r.lent > 0 {
		r.grow(r.lent)
		r.lent = 0
		r.growIfRoomy()
	}
}

// Complete creates the file, or gives it its full size. It never takes the last space of a disk for that.
func (r *Reserve) Complete() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.borrowers == 0 {
		r.growIfRoomy()
	}
}

// KeepComplete calls Complete regularly, until ctx ends.
func (r *Reserve) KeepComplete(ctx context.Context) error {
	for chans.Await(ctx, time.After(completeEvery)) == nil {
		r.Complete()
	}
	return nil
}

func (r *Reserve) growIfRoomy() {
	missing := reserveBytes - r.measure()
	if missing > 0 && r.measureFree() >= roomyFactor*missing {
		r.grow(reserveBytes)
	}
}

func (r *Reserve) measureFree() int64 { return FreeSpace(filepath.Dir(r.Path)) }

// measure returns the size of the file, or 0 if there is none.
func (r *Reserve) measure() int64 {
	info, err := os.Lstat(r.Path)
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	return info.Size()
}

// grow enlarges the file to size, or as far as the disk allows.
func (r *Reserve) grow(size int64) {
	Change(StepWrite, "", r.Path, func() error {
		at := r.measure()
		if at == 0 {
			os.Remove(r.Path) // it may be a link to a file of the user
		}
		f, err := osfile.OpenFile(r.Path, os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		defer f.Close()
		for ; at < size && err == nil; at += reserveStep {
			err = allocate(f, at, min(reserveStep, size-at))
		}
		return err
	})
}

func writeZeros(f *os.File, at, length int64) error {
	_, err := f.WriteAt(make([]byte, length), at)
	return err
}
