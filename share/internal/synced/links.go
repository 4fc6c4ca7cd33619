package synced

import (
	"cmp"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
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

// linkCount is the number of links that this device does not sync. It is unknown until the first scan has ended.
type linkCount struct {
	count   int64
	isKnown bool
}

// countLinks counts the links that this device lists as not synced. Those that a rule excludes are not among them.
func (l *loop) countLinks() linkCount {
	links := linkCount{isKnown: l.scanner.compared}
	for _, p := range l.unread.problems {
		if problems.IsLink(p) {
			links.count++
		}
	}
	return links
}

// noteLinks records how many links another device does not sync. If count is nil, the last number stays. The caller holds mu.
func (x *exchange) noteLinks(d *device, count *int64) {
	if count != nil && *count >= 0 && *count != d.Links {
		d.Links = *count
		x.hasUnsavedContacts = true
	}
}
