package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"sync"
	"syscall"
)

// ErrStopped is returned by all writes after a failed write. It wraps the first error. Close the log and
// open it again, because only reading the data again shows what is on the disk.
var ErrStopped = errors.New("the Raft log has stopped after a failed write")

// ErrDiskFull is returned by a write that needs more disk space. Nothing was written, the log has not
// stopped, and the write can be repeated when there is space.
//
// It is safe to continue, because the log only writes to space that was allocated before (files.go). So only
// an allocation can fail for lack of space. raft-wal then restores its state in memory, and the file is
// unchanged. If a write or an fsync still reports a full disk, for example on a copy-on-write file system or
// because of a quota, a part may have been written, and the log stops.
var ErrDiskFull = errors.New("the disk is full: the Raft log needs space to continue")

// DamagedError means that data which a member had acknowledged is missing or changed. The member must not
// vote or lead with the remaining data. Call Wipe and let it rejoin as learner.
type DamagedError struct {
	Reason      string // description of the damage
	First, Last uint64 // range of readable entries; 0 if unknown
	Watermark   uint64 // last known commit index; 0 if unknown
	err         error
}

func (e *DamagedError) Error() string {
	reason := e.Reason
	if e.err != nil {
		reason += ": " + e.err.Error()
	}
	return fmt.Sprintf("the Raft log is damaged: %s (entries %d to %d, committed to %d)", reason, e.First, e.Last, e.Watermark)
}

// Unwrap returns the error that revealed the damage; may be nil.
func (e *DamagedError) Unwrap() error { return e.err }

// classifyReadError returns a *DamagedError for data that can't be read. The cause can also be the machine, for example
// too few file descriptors. Then the result is an ordinary error, so that the member is not wiped. Of the
// system's errors, only EIO and a missing file count as damage.
func classifyReadError(what string, err error, known DamagedError) error {
	if no, is := errors.AsType[syscall.Errno](err); is && no != syscall.EIO && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read %s: %w", what, err)
	}
	known.Reason = what
	known.err = err
	return &known
}

// recoverPanicAsError converts a panic to an error. raft-wal's decoder panics if a length is invalid.
func recoverPanicAsError(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("not decodable: %v", r)
	}
}

// stopState records that a Log has stopped:
//
//	running ── fail ──> stopped      permanently
//
// It keeps only the first error.
type stopState struct {
	failed chan struct{} // closed when the log stops

	stopMu sync.Mutex // guards err
	err    error
}

func (s *stopState) fail(err error) {
	s.stopMu.Lock()
	defer s.stopMu.Unlock()
	if s.err == nil {
		s.err = fmt.Errorf("%w: %w", ErrStopped, err)
		close(s.failed)
	}
}

// Failed returns a channel that is closed when the log stops.
func (s *stopState) Failed() <-chan struct{} { return s.failed }

// Err returns nil while the log works. After that it returns an ErrStopped that wraps the reason.
func (s *stopState) Err() error {
	select {
	case <-s.failed:
	default:
		return nil // without taking the lock, because each write calls Err
	}
	s.stopMu.Lock()
	defer s.stopMu.Unlock()
	return s.err
}

// raft-wal imports a package that redirects the standard logger and changes its format in every program that
// uses it. Restore the defaults.
func init() {
	log.SetOutput(os.Stderr)
	log.SetFlags(log.LstdFlags)
}
