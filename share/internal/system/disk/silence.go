package disk

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/patience"
)

var ErrSilent = errors.New("its disk does not respond")

// Maximum times to wait for a disk that may not respond.
const (
	PeerPatience  = time.Second      // maximum wait in a request of another peer
	OwnerPatience = 15 * time.Second // maximum wait in a request of this peer's user; longer than a disk needs to spin up
)

// StallTracker keeps track of disks that do not respond, such as that of a file server that was switched off. The
// system blocks a call to such a disk for hours, so StallTracker allows no further calls until the first one
// returns. The zero value is ready to use, and the methods are safe for concurrent use.
type StallTracker struct {
	// Home is the device number of the disk with the data directory. That disk certainly responds. If a file
	// that was recorded with this device number does not respond, another disk must have been mounted at its
	// path since then. The number of the other disk is unknown, so StallTracker records the path instead.
	Home uint64

	mu    sync.Mutex
	disks map[diskKey]*pendingCall // guarded by mu: for each disk that does not respond, the call that has not returned
}

// diskKey identifies a disk by its device number, or by its volume name on systems without device numbers. If
// the device number is StallTracker.Home, it identifies a single path instead of a disk.
type diskKey struct {
	dev  uint64
	path string
}

func (s *StallTracker) identifyDisk(dev uint64, path string) diskKey {
	switch dev {
	case 0:
		return diskKey{path: filepath.VolumeName(path)}
	case s.Home:
		return diskKey{path: path}
	}
	return diskKey{dev: dev}
}

// pendingCall is a call to a disk that has not returned yet.
type pendingCall struct {
	at   time.Time
	over chan struct{} // closed when the call returns
}

// Begin must be called before a call to the disk that contains path, and the returned function after the
// call. If the call takes longer than limit, the disk counts as silent. Begin returns ErrSilent if an earlier
// call to the disk has already taken longer than limit. dev is the device number of the disk, or 0 if it is
// unknown.
func (s *StallTracker) Begin(dev uint64, path string, limit time.Duration) (end func(), err error) {
	disk := s.identifyDisk(dev, path)
	if !s.awaitResponse(disk, limit) {
		return nil, ErrSilent
	}
	q := &pendingCall{time.Now(), make(chan struct{})}
	late := time.AfterFunc(limit, func() { s.markSilentUntilReturn(disk, q) })
	return func() {
		late.Stop()
		close(q.over)
	}, nil
}

// Stat is like os.Stat, but returns ErrSilent if the disk does not respond within limit.
func (s *StallTracker) Stat(dev uint64, path string, limit time.Duration) (fs.FileInfo, error) {
	type answer struct {
		info fs.FileInfo
		err  error
	}
	silent := &fs.PathError{Op: "stat", Path: path, Err: ErrSilent}
	end, err := s.Begin(dev, path, limit)
	if err != nil {
		return nil, silent
	}
	answered := make(chan answer, 1)
	go func() { // os.Stat can't be cancelled
		defer end()
		info, err := Stat(path)
		answered <- answer{info, err}
	}()
	late, stop := patience.WithTimeout(context.Background(), limit)
	defer stop()
	select {
	case a := <-answered:
		return a.info, a.err
	case <-late.Done():
		return nil, silent
	}
}

// awaitResponse reports whether a disk responds, as far as this is known. If an earlier call to the disk is late,
// awaitResponse waits until that call returns or has taken longer than limit.
func (s *StallTracker) awaitResponse(disk diskKey, limit time.Duration) (responds bool) {
	s.mu.Lock()
	q := s.disks[disk]
	s.mu.Unlock()
	if q == nil {
		return true
	}
	select {
	case <-q.over:
		return true
	case <-time.After(time.Until(q.at.Add(limit))):
	}
	select {
	case <-q.over:
		return true
	default:
		return false
	}
}

// markSilentUntilReturn records in s.disks that a call to a disk takes too long. It then waits until the call returns, and
// removes the record. It does nothing if another call to the disk is already recorded.
func (s *StallTracker) markSilentUntilReturn(disk diskKey, q *pendingCall) {
	s.mu.Lock()
	if s.disks[disk] != nil {
		s.mu.Unlock()
		return
	}
	if s.disks == nil {
		s.disks = map[diskKey]*pendingCall{}
	}
	s.disks[disk] = q
	s.mu.Unlock()
	<-q.over
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.disks, disk)
}
