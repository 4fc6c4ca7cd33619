package share

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/exclusion"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/report"
)

// A path that is added again keeps its restrictions and its reach, unless a person drops them. The command, the API and Add all
// get that default from Earlier.

// KeyKeptRestrictions is the key of the warning that a share has restrictions which its request lacks.
const KeyKeptRestrictions = "add.kept_restrictions"

// KeptRestrictions lists the restrictions of an earlier share that a request lacks. Package share/report shows its fields.
type KeptRestrictions = report.KeptRestrictions

// Earlier looks up how paths were shared so far. It is for one request, and safe for concurrent use.
type Earlier struct {
	library   *Library
	findMoved func() func(path string) (Share, bool) // its first call reads all shares
}

// ReadEarlier returns the earlier shares of the paths of one request.
func (l *Library) ReadEarlier(paths ...string) Earlier {
	l.adder.ReadSpellings(paths...)
	return Earlier{l, sync.OnceValue(l.FindMovedShares)}
}

// Find returns the share whose restrictions belong to an absolute path. If that share has ended, or is a directory above the path,
// the result has only a scope, the area of a LAN-only one, and the end of that directory.
// place is the path under which the restrictions are recorded.
func (e Earlier) Find(path string) (old Share, place string) {
	l := e.library
	place = e.findPlaceOfRules(path)
	old, isShared := l.FindShareAt(place)
	if !isShared {
		old, isShared = e.findMoved()(place)
	}
	if isShared && !l.Kept(old.Scope) && !old.Term.HasExpired(time.Now()) {
		return old, place
	}

	known, _ := l.adder.RestrictionAround(place) // Add fails as well if the catalog can't be read
	if known == nil {
		return Share{}, place
	}
	old = Share{Scope: known.WithoutBounds()}
	if known.LANOnly && known.Bounds.Area != report.AreaElsewhere {
		old.Area = known.Bounds.Area
	}

	own, _ := l.adder.RestrictionOf(place)
	if isPart := own == nil; isPart && time.Now().Before(known.Bounds.Until) {
		old.Term.Until = known.Bounds.Until
	}
	return old, place
}

// findPlaceOfRules returns another path if the user has restricted a share through a link that leads elsewhere now, or has
// moved a directory with patterns.
func (e Earlier) findPlaceOfRules(path string) string {
	l := e.library
	hasRules := func(path string) bool {
		_, isRestricted := l.FindRestriction(path, false)
		shared, _ := l.FindShareAt(path)
		return isRestricted || !shared.Term.Until.IsZero() || len(l.FindExcluded(path)) > 0
	}

	if earlier := l.FindEarlierPlace(path); earlier != "" && hasRules(earlier) && !hasRules(path) {
		return earlier
	}
	if moved := exclusion.FindEarlierPath(l.catalog, path); moved != "" && !hasRules(path) {
		if _, isShared := l.FindShareAt(moved); !isShared { // otherwise FindMovedShares knows more
			return moved
		}
	}
	return path
}

// KeepRestrictions returns o with the restrictions that it lacks, and lists them. old and place are results of Find. With
// mayReplacePeople, the people that o names replace the earlier ones.
func (e Earlier) KeepRestrictions(old Share, place string, o AddOptions, mayReplacePeople bool) (AddOptions, KeptRestrictions) {
	earlier := add.Earlier{
		Scope:      old.Scope,
		IsRecorded: old.Path != "",
		HeldBack:   old.HeldBack,
		Until:      old.Term.Until,
	}
	if old.Kind != KindFile {
		earlier.Exclude = e.library.FindExcluded(cmp.Or(old.Path, place))
	}

	kept, lacking := add.KeepRestrictions(earlier, add.Options(o), mayReplacePeople)
	return AddOptions(kept), lacking
}

// FindArea returns the local networks to which a result of Find limits a new share with this scope. found is false if it does not.
func (e Earlier) FindArea(old Share, scope Scope) (area Area, found bool) {
	l := e.library
	mayBeLimited := !old.Download && (!old.Area.IsZero() || len(old.Term.Commands) > 0)
	namesPeople := scope.To != "" && !scope.LANOnly // they get it in any network
	switch {
	case !mayBeLimited || namesPeople:
		return area, false
	case old.Path == "" || l.HasEnded(old): // only the networks that the user has asked for outlast a share
		return old.Area, old.Scope.LANOnly && scope.LANOnly && !old.Area.IsZero()
	case old.Area.IsZero() && !l.terms.Now().HasReachedFar(old.Term) && !l.EndsWithCommands(old):
		return l.AreaHere(), true
	}
	return old.Area, !old.Area.IsZero()
}

// DescribeKept returns a text that follows "is shared", or "" if nothing was kept. formatTime formats an end.
func (l *Library) DescribeKept(kept KeptRestrictions, formatTime func(time.Time) string) string {
	var parts []string
	switch {
	case kept.Scope == nil:
	case l.Kept(*kept.Scope):
		parts = append(parts, "with you only")
	default:
		trust, _ := l.Trust() // without it, people are named by their IDs
		parts = append(parts, "with "+kept.Scope.WhoNamed(trust.Who))
	}

	if kept.OtherNetwork {
		parts = append(parts, "only in another closed network")
	}
	if !kept.Until.IsZero() {
		parts = append(parts, "until "+formatTime(kept.Until))
	}
	if len(kept.Exclude) > 0 {
		parts = append(parts, "without "+Escape(strings.Join(kept.Exclude, " and ")))
	}
	return strings.Join(parts, ", ")
}

// completeOptions returns the options with which the library adds a path. The warning is empty if they are those of the caller.
func (e Earlier) completeOptions(path string, o AddOptions) (_ AddOptions, warning Message) {
	absolute, err := filepath.Abs(spelling.Disambiguate(path))
	if o.DropRestrictions || path == "" || err != nil { // the job reports the error
		return o, warning
	}

	old, place := e.Find(absolute)
	if o.MovedFrom == "" && old.Path != absolute {
		o.MovedFrom = old.Path
	}
	o.Exclude = disk.ReadProgramExclusions(o.Exclude, absolute)
	o, lacking := e.KeepRestrictions(old, place, o, true)
	kept := e.library.DescribeKept(lacking, func(t time.Time) string { return t.Format(time.RFC3339) })

	if area, isLimited := e.FindArea(old, o.Scope); isLimited && o.Area.IsZero() {
		o.Area = area
		kept = cmp.Or(kept, "only on its local network")
	}
	if kept != "" {
		warning.Text = fmt.Sprintf("%s stays shared %s; AddOptions.DropRestrictions changes that", Escape(absolute), kept)
		warning.Key = KeyKeptRestrictions
	}
	return o, warning
}

// ExtendHere returns an area with the local networks and the tunnels that this machine is on.
func (l *Library) ExtendHere(a Area) Area {
	return access.AddTunnels(l.terms.Now().Extend(a, ExtendHere), l.node.Tunnels())
}

// IsOutsideOf reports whether this machine has left the networks on which a share is served.
func (l *Library) IsOutsideOf(s Share) bool {
	return l.terms.Now().IsSuspended(catalog.Record{Share: s, Own: true})
}
