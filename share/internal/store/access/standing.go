package access

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// Situation is what a peer is doing at one moment. Its maps are never changed.
type Situation struct {
	Now      time.Time
	IsPaused bool
	Resumes  bool // it also serves the shares of kept commands, as a daemon does
	GoesFar  bool // it uses a bootstrap peer, the IPFS network, or a port of the router

	// IsInWideDHT may be nil. A peer that does not go far is in that DHT after it has dialled a relay.
	IsInWideDHT func() bool

	Networks []node.LocalNetwork // the local networks that its machine is on
	Changes  int                 // number of calls of Terms.Reconsider

	Commands map[string]Command
	PassedOn map[string][]string // the commands that pass on a download, by its path
}

// Command is what is known about an entry of report.Term.Commands. The zero value allows the least.
type Command struct {
	IsRunning  bool
	IsKept     bool // a daemon has taken it over, or a release up to 0.7.0 has run it, so its shares outlast it
	MayGoFar   bool // its first peer went far when it began
	ReachedFar bool // its user was told that its shares can be downloaded from anywhere
}

// Judge decides whether a share is served. Every answer to another peer, and every announcement, depends on it.
func (s Situation) Judge(share report.Share) report.Standing {
	inArea := s.forShare(share).judgeArea(share.Area)
	switch {
	case share.HeldBack != "":
		return report.StandingHeldBack
	case share.SuspendedBy != "":
		return report.StandingSuspended
	case share.Term.HasExpired(s.Now):
		return report.StandingExpired
	case len(s.PassedOn[share.Path]) > 0:
		return inArea
	case s.hasStopped(share.Term):
		return report.StandingStopped
	case s.IsPaused:
		return report.StandingPaused
	case inArea != report.StandingServed:
		return inArea
	case s.HasReachedFar(share.Term) || s.anyCommand(share.Term, s.keepsItsNetworks):
		return report.StandingServed
	}
	return report.StandingNearby
}

// JudgeRecord is Judge for a share, a saved download, or a running one.
func (s Situation) JudgeRecord(r catalog.Record) report.Standing {
	s = s.forRecord(r)
	standing := s.Judge(r.Share)
	if r.Stage == stageDownloading && standing == report.StandingPaused {
		standing = s.judgeArea(r.Area)
	}
	if standing == report.StandingServed && !r.Own && !r.Area.IsZero() { // only the publisher may give its address to others
		return report.StandingNearby
	}
	return standing
}

func (s Situation) hasStopped(t report.Term) bool {
	isServed := func(c Command) bool { return c.IsRunning || (c.IsKept && s.Resumes) }
	return len(t.Commands) > 0 && !s.anyCommand(t, isServed)
}

// EndsWithCommands reports whether a share ends when the last of its commands does.
func (s Situation) EndsWithCommands(t report.Term) bool {
	return len(t.Commands) > 0 && !s.anyCommand(t, func(c Command) bool { return c.IsKept })
}

// HasEnded reports whether no peer will serve a share again, although it still has a record.
func (s Situation) HasEnded(t report.Term) bool {
	return t.HasExpired(s.Now) || (s.EndsWithCommands(t) && s.hasStopped(t))
}

// HasReachedFar reports whether a share may leave the local network after its commands have ended.
func (s Situation) HasReachedFar(t report.Term) bool {
	return len(t.Commands) == 0 || s.anyCommand(t, func(c Command) bool { return c.ReachedFar })
}

// keepsItsNetworks reports whether a command runs, and no other one has taken its peer to the internet.
func (s Situation) keepsItsNetworks(c Command) bool {
	return c.IsRunning && (c.MayGoFar || !s.GoesFar)
}

func (s Situation) anyCommand(t report.Term, has func(Command) bool) bool {
	return slices.ContainsFunc(t.Commands, func(id string) bool { return has(s.Commands[id]) })
}

// ServesNothing reports whether Judge refuses every share.
func (s Situation) ServesNothing() bool { return s.IsPaused && len(s.PassedOn) == 0 }

// AsAnnounced returns r with the restrictions that apply to its announcements now. The result must not be stored.
func (s Situation) AsAnnounced(r catalog.Record) catalog.Record {
	switch s.JudgeRecord(r) {
	case report.StandingServed:
		r.Scope.LANOnly = r.Scope.LANOnly || !r.Area.IsZero() // see Asker.MayLookUp
	case report.StandingNearby:
		r.Scope.LANOnly = true
	default:
		r.Kept = true
		r.Scope.Unlisted = true
	}
	return r
}

// ContinueTerm returns the term of a path that a command adds again. The share must not end while the screen of an earlier
// command still promises it.
func (s Situation) ContinueTerm(earlier catalog.Record, now report.Term) report.Term {
	isInForce := earlier.Own && !earlier.Kept && !s.HasEnded(earlier.Term)
	if len(now.Commands) == 0 || !isInForce {
		return now
	}
	if len(earlier.Term.Commands) == 0 {
		now.Commands = nil
	}

	for _, id := range earlier.Term.Commands {
		c := s.Commands[id]
		if (c.IsRunning || c.IsKept) && !slices.Contains(now.Commands, id) {
			now.Commands = append(slices.Clip(now.Commands), id)
		}
	}
	return now
}
