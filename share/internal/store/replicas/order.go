package replicas

import (
	"context"
	"path/filepath"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// cleanUpAfterCrash cleans up after a crash. It deletes only files that were being removed. Recover handles other files
// without a record.
func (s *Store) cleanUpAfterCrash() error {
	if err := s.finishInterruptedRemovals(); err != nil {
		return err
	}
	var dropping, fetching []content.ID
	for at, err := range s.Catalog.Replicas.All() {
		if err != nil {
			return err
		}
		switch at.Stage {
		case catalog.ReplicaDropping:
			dropping = append(dropping, at.ID)
		case catalog.ReplicaFetching:
			fetching = append(fetching, at.ID)
		}
	}
	for _, id := range dropping {
		if err := s.removeParts(context.Background(), id); err != nil { // Run shortens the chains, which can take long
			return err
		}
	}
	if err := s.deleteLeftoverDownloads(); err != nil {
		return err
	}
	for _, id := range fetching {
		if err := s.recordIncompleteSize(id); err != nil {
			return err
		}
	}
	return nil
}

// finishInterruptedRemovals deletes the files whose removal was interrupted.
func (s *Store) finishInterruptedRemovals() error {
	removed, err := s.Catalog.Replicas.ListRemoved()
	if err != nil || len(removed) == 0 {
		return err
	}
	for _, id := range removed {
		if err := s.RemoveStray(id); err != nil {
			return err
		}
	}
	return s.Catalog.Replicas.ForgetRemoved(removed)
}

// deleteLeftoverDownloads removes downloaded files, except those of incomplete replicas, from which Replicate can resume.
func (s *Store) deleteLeftoverDownloads() error {
	dir := filepath.Join(s.Dir, "new")
	entries, err := disk.ReadDir(dir)
	for _, e := range entries {
		id, err := content.Parse(e.Name())
		if err == nil {
			r, ok, err := s.Catalog.Replicas.Get(id)
			if err != nil {
				return err
			}
			if ok && r.Stage == catalog.ReplicaFetching {
				continue
			}
		}
		if err := osfile.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return err
}

// Collect removes incomplete replicas that are neither needed nor being downloaded, and what is left of released versions. It
// returns how many replicas it has removed, and how many bytes it has freed.
func (s *Store) Collect(ctx context.Context, isNeeded func(content.ID) bool) (holds, bytes int64, err error) {
	for h, err := range s.Unfinished(ctx) {
		if err != nil {
			return holds, bytes, err
		}
		if isNeeded != nil && isNeeded(h.ID) {
			continue
		}
		before := s.Usage()
		collected, err := s.removeIncompleteReplica(ctx, h.ID)
		if err != nil {
			return holds, bytes, err
		}
		if collected {
			holds++
			bytes += s.measureFreedSince(before)
		}
	}

	before := s.Usage()
	s.shortenChains(ctx)
	bytes += s.measureFreedSince(before)
	return holds, bytes, s.checkMounted()
}

func (s *Store) measureFreedSince(before report.Usage) int64 {
	after := s.Usage()
	return max(0, before.Used+before.Overhead-after.Used-after.Overhead)
}

// removeIncompleteReplica removes an incomplete replica, unless it is in use.
func (s *Store) removeIncompleteReplica(ctx context.Context, id content.ID) (removed bool, _ error) {
	leave, busy := s.tryLockReplica(id)
	if busy != nil {
		return false, nil
	}
	defer leave()
	r, ok, err := s.Catalog.Replicas.Get(id)
	if err != nil || !ok || r.Stage != catalog.ReplicaFetching {
		return false, err
	}
	return true, s.removeReplica(ctx, id)
}
