package replicas

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// SetQuota sets the maximum size of the store, in bytes; 0: no limit. It removes no replicas, even if they
// exceed the quota.
func (s *Store) SetQuota(bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quota = max(0, bytes)
}

// SetRate limits the total download rate of Replicate and Scrub, in bytes per second; 0: no limit.
func (s *Store) SetRate(bytesPerSecond int64) { s.rate.SetRate(bytesPerSecond) }

func (s *Store) Usage() report.Usage {
	away := s.checkMounted()
	free := disk.FreeSpace(s.Dir) // the store may be on another disk than the data directory
	if free < 0 && disk.IsGone(s.Dir) {
		free = disk.FreeSpace(filepath.Dir(s.Dir))
	}
	if away != nil {
		free = -1
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.used
	for _, c := range s.unfinished {
		all = all.Plus(c)
	}
	return report.Usage{
		Used: all.Bytes, Overhead: all.Cost - all.Bytes,
		Reserved: s.reserved.Bytes, Quota: s.quota, Free: free, NotMounted: away,
	}
}

// shortageError says how much has to be deleted for a download to fit without an overdraft. Only the store knows that, because
// replicas share their files.
type shortageError struct {
	error
	missingBytes int64
}

func (e *shortageError) Unwrap() error       { return e.error }
func (e *shortageError) MissingBytes() int64 { return max(1, e.missingBytes) }

// reserveSpace may exceed the quota by overdraft bytes.
func (s *Store) reserveSpace(c catalog.Charge, overdraft int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.used.Plus(s.reserved).Plus(c)
	for _, u := range s.unfinished {
		all = all.Plus(u)
	}
	if s.quota > 0 && all.Excess(s.quota) > overdraft {
		err := fmt.Errorf("%d bytes are needed, but %d of %d are in use: %w", c.Bytes, all.Bytes-c.Bytes, s.quota, report.ErrOverQuota)
		return &shortageError{err, all.Excess(s.quota)}
	}
	s.reserved = s.reserved.Plus(c)
	return nil
}

func (s *Store) settleReservation(released, usedDelta catalog.Charge) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reserved = s.reserved.Minus(released)
	s.used = s.used.Plus(usedDelta)
}

func (s *Store) sizeOfIncomplete(id content.ID) (catalog.Charge, error) {
	var c catalog.Charge
	entries, err := disk.ReadDir(s.incompleteDir(id))
	for _, e := range entries {
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return c, err
		}
		bytes := min(info.Size(), disk.Allocated(info))
		c = c.Plus(catalog.Charge{Bytes: bytes, Cost: bytes + catalog.StoreRecord})
	}
	return c, err
}

// recordIncompleteSize records the disk space of an incomplete replica that is not being downloaded.
func (s *Store) recordIncompleteSize(id content.ID) error {
	c, err := s.sizeOfIncomplete(id)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unfinished, id)
	if c != (catalog.Charge{}) {
		s.unfinished[id] = c
	}
	return err
}

// forgetIncompleteSize removes the record that recordIncompleteSize has made. Otherwise the existing files would be
// counted twice, because a resumed download reserves space for them as well.
func (s *Store) forgetIncompleteSize(id content.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unfinished, id)
}
