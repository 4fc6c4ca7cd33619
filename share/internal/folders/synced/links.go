package synced

import (
	"cmp"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/folders/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If cur is a link to v1, the pattern /cur/key also excludes v1/key. Links are not synced, so that is a rule of this device alone.

// getLinks returns what the last scan has learned about links.
func (st *store) getLinks() *disk.KnownLinks { return cmp.Or(st.links.Load(), &disk.KnownLinks{}) }

// hasOwnRules reports whether this device leaves files out by rules that the others do not have. The caller holds mu.
func (st *store) hasOwnRules() bool { return st.record.HasOwnRules() || st.getLinks().HasRules() }

// isLinkedIgnoreFileChanging is isIgnoreFileChanging for the ignore files that may reach outside their directories.
func (s *scan) isLinkedIgnoreFileChanging() bool {
	return slices.ContainsFunc(s.store.getLinks().Dirs, func(dir string) bool {
		return s.isIgnoreFileChanging(s.root, names.Path(names.Normalize(dir)), dir)
	})
}

// storeLinks is called after the walk, which may have passed an entry before the link or the ignore file that excludes it.
func (s *scan) storeLinks() {
	before := s.store.getLinks()
	links := slices.DeleteFunc(slices.Clone(before.Paths), func(local string) bool { return index.IsAtOrBelowAny(local, s.scope) })
	links = append(links, s.links...)
	slices.Sort(links)

	now := s.rules.Retrace(slices.Compact(links))
	s.store.links.Store(now)
	if now.HasSameRules(before) {
		return
	}

	s.rules = s.disk.newRules(s.root, func(report.Problem) {}) // the walk has reported them
	s.dropNewlyExcluded()
	s.holdings.recheckUploads()
	s.schedule.scanAll()
}
