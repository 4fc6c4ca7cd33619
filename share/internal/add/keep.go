package add

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/report"
)

// Earlier is how a path was shared so far.
type Earlier struct {
	Scope report.Scope
	// IsRecorded is false if HeldBack is unknown, because the share has ended or is that of a directory above the path.
	IsRecorded bool
	HeldBack   report.Network
	Until      time.Time
	Exclude    []string
}

// KeepRestrictions returns o with the restrictions of old that it lacks, and lists them. With mayReplacePeople, the people that o
// names replace the earlier ones.
func KeepRestrictions(old Earlier, o Options, mayReplacePeople bool) (_ Options, kept report.KeptRestrictions) {
	if mayReplacePeople && o.Scope.To != "" {
		old.Scope.To = o.Scope.To
		old.Scope.Also = o.Scope.Also
	}
	if o.Scope.Wider(old.Scope) {
		kept.Scope = &old.Scope
		o.Scope = narrowScope(o.Scope, old.Scope)
	}
	if len(subtract(old.Exclude, o.Exclude)) > 0 {
		kept.Exclude = old.Exclude
		o.Exclude = slices.Concat(old.Exclude, subtract(o.Exclude, old.Exclude))
	}
	if old.IsRecorded && old.HeldBack != o.HeldBack {
		kept.OtherNetwork = true
		o.HeldBack = old.HeldBack
	}
	if o.Term.Until.IsZero() {
		kept.Until = old.Until
		o.Term.Until = old.Until
	}
	return o, kept
}

// narrowScope returns asked with the restrictions of old. If the two have no person in common, those of old stay.
func narrowScope(asked, old report.Scope) report.Scope {
	asked.LANOnly = old.LANOnly || asked.LANOnly
	asked.Unlisted = old.Unlisted || asked.Unlisted
	asked.ByLink = old.ByLink || asked.ByLink
	common := slices.DeleteFunc(asked.People(), func(p peer.ID) bool { return !old.Includes(p) })
	asked.To = old.To
	asked.Also = old.Also
	return asked.LimitTo(common...)
}

func subtract(patterns, others []string) []string {
	return slices.DeleteFunc(slices.Clone(patterns), func(p string) bool { return slices.Contains(others, p) })
}
