package add

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file compares a share that the user has just added with the earlier one, and with the others that have its files.

// addition has the facts about a published share that the share itself does not show.
type addition struct {
	previous catalog.Record // the share that it has replaced; its Key is 0 if there was none
	options  Options
	lifted   *report.Scope // see gate.lifted
	wasAlone bool          // see addJob.hadNoRelatedShares
}

// warnAndLiftRestriction warns if people can now download files of s that they could not download before, and calls
// liftEarlierRestriction. It also warns about dropped options, and if s is restricted but other people can still download the
// same files through another share.
func (ad *Adder) warnAndLiftRestriction(ctx context.Context, s report.Share, how addition, w *warner) {
	who := ad.Access.DescribeScope
	if old := how.previous; old.Key != 0 && old.Scope != s.Scope && s.Scope.Wider(old.Scope) {
		w.warnf("add.other_people", "it was shared with %s and is now shared with %s", who(old.Scope), who(s.Scope))
	}
	if how.options.MovedFrom != "" && how.lifted != nil && s.Scope.Wider(*how.lifted) {
		w.warnf("add.other_people", "it was shared with %s and is now shared with %s", who(*how.lifted), who(s.Scope))
	}
	hasSameLimits := how.previous.Scope == s.Scope && how.previous.Term.Until.Equal(s.Term.Until)
	kept := how.wasAlone && hasSameLimits // then no other share or restriction can need a warning
	if !kept && !ad.Access.IsPrivate(s.Scope) {
		ad.liftEarlierRestriction(s, how.previous.Key == 0, w)
	}
	how.warnOptionsDropped(w)
	if ad.Access.Widens(report.Share{Scope: report.ScopeOfPins()}, *s.ScopeOfCopies()) && ad.isPinned(s) {
		w.warnf("add.also_shared", "the same content is also shared with %s through %s", who(report.ScopeOfPins()), "p2pshare pin")
	}
	if kept {
		return
	}
	ad.takeOutOfWiderDirs(ctx, s, w)
	ad.warnOfOverlaps(s, w)
}

// overlapsNamedMax is how many other shares the warnings of one job name. The rest are counted.
const overlapsNamedMax = 20

// warnOfOverlaps warns of the shares that give files of s to other people than s does.
func (ad *Adder) warnOfOverlaps(s report.Share, w *warner) {
	others, err := ad.Catalog.Overlapping(s)
	if err != nil { // only log it, because the path is already shared
		ad.Log.Warn("checking for other shares with the same content failed", "path", s.Path, "err", err)
	}

	count := 0
	warnf := func(key, format string, args ...any) {
		count++
		if count <= overlapsNamedMax {
			w.warnf(key, format, args...)
		}
	}
	who := ad.Access.DescribeScope
	for _, r := range others {
		isPartOfOther := s.Kind == names.KindFile || ad.Catalog.Contains(r.Path, s.Path)
		isWithheld := isPartOfOther && access.HasFixedListing(r) && ad.Access.Widens(r.Share, *s.ScopeOfCopies())
		switch {
		case isWithheld:
			warnf("add.in_download", "this device no longer passes it on with the download %s, but other devices may still share it", names.Escape(r.Path))
		case s.Scope.Wider(r.Scope):
			warnf("add.now_wider", "%s is shared with %s, but the same content is now also shared with %s", names.Escape(r.Path), who(r.Scope), who(s.Scope))
		case r.Scope.Wider(s.Scope):
			warnf("add.also_shared", "the same content is also shared with %s through %s", who(r.Scope), names.Escape(r.Path))
		}
	}

	if count > overlapsNamedMax {
		w.warnf("add.also_shared", "further shares that give the same content to other people: %d", count-overlapsNamedMax)
	}
}

// isPinned reports whether a group has s or one of its files, as far as the replicas and the shares of this peer show.
func (ad *Adder) isPinned(s report.Share) bool {
	if _, isPinned, _ := ad.Catalog.Replicas.Get(s.ID); isPinned {
		return true
	}
	around, _ := ad.Catalog.RecordsAround(s.Path) // only a warning depends on the errors here
	for _, r := range around {
		_, isReplica, _ := ad.Catalog.Replicas.Get(r.ID)
		hasFiles, _ := ad.Catalog.HasFilesAt(r.Key, s.Path)
		if (isReplica || r.IsForPin()) && hasFiles && ad.Catalog.Contains(r.Path, s.Path) {
			return true
		}
	}
	r, _, _ := ad.Catalog.ByPath(s.Path)
	for f := range ad.Catalog.FilesOfShare(r.Key) {
		if _, isStored, _ := ad.Catalog.Replicas.GetStored(f.ID); isStored && f.Identity.Size > 0 {
			return true
		}
	}
	return false
}

func (how addition) warnOptionsDropped(w *warner) {
	was, _ := OptionsOf(how.previous)
	for _, pattern := range was.Exclude {
		if !slices.Contains(how.options.Exclude, pattern) {
			w.warnf("add.not_excluded", "\"%s\" is no longer excluded", names.Escape(pattern))
		}
	}
	if time.Now().Before(was.Term.Until) && how.options.Term.Until.IsZero() {
		w.warnf("add.no_expiry", "it no longer expires")
	}
	if was.Watch && !how.options.Watch {
		w.warnf("add.not_watched", "it is no longer watched for changes")
	}
}

// liftEarlierRestriction compares s with the restriction that the catalog may have recorded for the same file or
// directory before it was shared, for example during a download. If s is wider or ends later, it deletes the restriction,
// because s replaces it. It warns if other people can get the files.
func (ad *Adder) liftEarlierRestriction(s report.Share, isNewPath bool, w *warner) {
	known, err := ad.Catalog.RestrictedAt(s.Path)
	isWider := known != nil && s.Scope.Wider(*known)
	endsLater := known != nil && access.EndsLater(s.Term.Until, *known)
	if err == nil && !isWider && !endsLater {
		return
	}
	if isWider && isNewPath {
		w.warnf("add.other_people", "it was shared with %s and is now shared with %s", ad.Access.DescribeScope(*known), ad.Access.DescribeScope(s.Scope))
	}
	if err = errors.Join(err, ad.Catalog.Unrestrict(ad.Catalog.Spellings.Find(s.Path).Real(), s.ID)); err != nil { // only log it, because the path is already shared
		ad.Log.Warn("reading or removing the previous restriction failed", "path", s.Path, "err", err)
	}
}
