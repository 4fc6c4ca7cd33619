package synced

import (
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A pattern that names a directory by its path follows it when a directory above it is renamed. The walk knows it again by its name,
// and by the identity of its parent. So the rule ends for a directory that the user renames, or moves out of its parent.

// namedDirsOfScan is what a walk learns about those directories.
type namedDirsOfScan struct {
	known excludes.NamedDirs // before the walk; the map never changes
	found excludes.NamedDirs
	left  []string // the former paths of those that have moved
}

// recognizeNamedDir reports whether a directory is one that a pattern has named at another path.
func (s *scan) recognizeNamedDir(parent, at place) (hasMoved bool) {
	for local, dir := range s.named.known {
		isCandidate := path.Dir(local) != parent.local && path.Base(local) == path.Base(at.local)
		if isCandidate && dir.Parent.Ino != 0 && dir.Parent == s.identifyDir(parent.local, parent.info) {
			s.named.found[at.local] = dir
			s.named.left = append(s.named.left, local)
			return true
		}
	}
	return false
}

// noteExcludedDir remembers an excluded directory if a pattern names it.
func (s *scan) noteExcludedDir(parent, at place) {
	pattern := s.named.known[at.local].Pattern
	for _, text := range s.store.getRecord().Exclude {
		if strings.EqualFold(names.Normalize(excludes.FindNamedPath(text)), names.Normalize(at.local)) { // the disk may ignore case
			pattern = text
		}
	}
	if pattern != "" {
		s.named.found[at.local] = excludes.NamedDir{Pattern: pattern, Parent: s.identifyDir(parent.local, parent.info)}
	}
}

// storeNamedDirs is called after the walk, because a new directory may have the former path of one that the walk meets later.
func (s *scan) storeNamedDirs() {
	now := excludes.NamedDirs{}
	maps.Copy(now, s.named.known)
	for _, local := range s.named.left {
		delete(now, local)
		s.schedule.scanPath(local, false)
	}
	maps.Copy(now, s.named.found)

	s.store.saveNamedDirs(now)
	if len(s.named.left) > 0 {
		s.rules = s.disk.newRules(s.root, func(report.Problem) {}) // the walk has reported them
		s.holdings.recheckUploads()
	}
}

// findNamedDirs returns the directories that new patterns name. It does not wait for a scan, because the folder may be paused.
func (f *folder) findNamedDirs(patterns []string) excludes.NamedDirs {
	dirs := excludes.NamedDirs{}
	maps.Copy(dirs, f.store.getRecord().NamedDirs)
	maps.DeleteFunc(dirs, func(_ string, dir excludes.NamedDir) bool { return !slices.Contains(patterns, dir.Pattern) })

	root, err := os.OpenRoot(f.dir)
	if err != nil {
		return dirs // the scan finds them when the folder is back
	}
	defer root.Close()

	for _, pattern := range patterns {
		local := excludes.FindNamedPath(pattern)
		if _, isKnown := dirs[local]; isKnown || local == "" {
			continue
		}
		info, missing := root.Lstat(local)
		parent, err := disk.LstatIn(root, path.Dir(local))
		if missing == nil && err == nil && info.IsDir() {
			dirs[local] = excludes.NamedDir{Pattern: pattern, Parent: f.identifyDir(path.Dir(local), parent)}
		}
	}
	return dirs
}
