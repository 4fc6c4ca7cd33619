package pinning

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// mendWait is how long a member may take to replace a damaged replica.
const mendWait = 20 * time.Second

// roomWait is how long members may take to make room by deleting earlier versions.
const roomWait = 20 * time.Second

// standInWait is how long a member that could stand in may take to begin.
const standInWait = 45 * time.Second

// attrsWait is how long a member that has a directory may take to get its attributes.
const attrsWait = 5 * time.Minute

// Wait decides when a request that waits for the replicas of a pin ends. Each request has its own.
type Wait struct {
	Copies    int // number of proved replicas to wait for; 0: as many as the pin asks for
	Replicas  int // number of replicas in the request; 0: it names none
	Replaces  bool
	IsSealed  bool
	HasSource bool // this peer has files from which the members can copy

	stuckSince time.Time // zero: members can still create replicas
	fullSince  time.Time // zero: some member that lacks its replica may have room for it
	bareSince  time.Time // zero: no member lacks the attributes of its replica, or others are still copying
}

// Round is the state of a pin at one moment of a wait.
type Round struct {
	Pin      report.Pin
	Health   report.PinHealth
	Holdings map[report.Peer]report.Holding // the answers of the members
	Proved   *report.Proved                 // nil: the members were not asked for proofs in this round
	At       time.Time
}

// Step is what the waiting request does next.
type Step string

const (
	Continue  Step = "continue" // wait for the next round
	Prove     Step = "prove"    // ask the members for proofs, and decide again with them
	Finish    Step = "finish"   // succeed
	Settle    Step = "settle"   // succeed with fewer replicas than wanted, because no other member can store one
	FailLost  Step = "lost"     // fail, because neither a member nor this peer has the content
	FailFew   Step = "few"      // fail with the error of ExplainTooFew
	FailAttrs Step = "attrs"    // fail, because a member does not get the attributes of a directory
)

// NewRound returns the round for the answers of the group.
func (w *Wait) NewRound(p report.Pin, holdings map[report.Peer]report.Holding, now time.Time) Round {
	if max(w.Replicas, w.Copies) > p.Storing {
		p.Storing = 0 // a number that the user has typed is not lowered to fit the group
	}

	health := replica.HealthOf(p, holdings)
	if health.Health == report.HealthLost && w.HasSource && health.DiskBroken == "" { // the members have not reached this peer yet
		health.Health = report.HealthCopying
	}
	return Round{Pin: p, Health: health, Holdings: holdings, At: now}
}

// Decide returns the next step. It returns Prove only for a round without proofs.
func (w *Wait) Decide(r Round) Step {
	hasNoRoom := w.trackLackOfRoom(r)
	lacksAttrs := findMemberWithoutAttrs(r.Pin, r.Holdings) != ""
	isAttrsWaitOver := w.trackLackOfAttrs(r, lacksAttrs)
	isReady := w.hasEnoughVerified(r.Health)
	switch {
	case isAttrsWaitOver:
		return FailAttrs
	case lacksAttrs:
		return Continue
	case isReady && r.Proved == nil:
		return Prove
	case isReady && w.hasEnoughProved(r):
		return Finish
	case r.Health.Health == report.HealthLost && w.IsSealed && !w.HasSource:
		return FailLost
	case !hasNoRoom && !w.isStuck(r.Pin, r.Health):
		w.stuckSince = time.Time{}
		return Continue
	}
	w.stuckSince = cmp.Or(w.stuckSince, r.At)
	fewest := w.countSufficient(r.Pin)
	switch {
	case awaitsStandIn(r, r.At.Sub(w.stuckSince)):
		return Continue
	case len(r.Pin.Unproven) > 0 && r.At.Sub(w.stuckSince) <= mendWait:
		return Continue
	case fewest == 0:
		return FailFew
	case r.Proved == nil:
		return Prove
	case r.Proved.Copies < fewest:
		return FailFew
	}
	return Settle
}

// awaitsStandIn reports whether another member makes a replica in place of a holder, or may soon.
func awaitsStandIn(r Round, stuckFor time.Duration) bool {
	for _, x := range r.Holdings {
		if !replica.CannotStore(x) && (x.StandsIn || (x.CanStandIn && stuckFor < standInWait)) {
			return true
		}
	}
	return false
}

// trackLackOfRoom reports whether all planned members that lack their replicas have had no room for roomWait.
func (w *Wait) trackLackOfRoom(r Round) bool {
	mayGetReplica := func(x report.Peer) bool {
		return !slices.Contains(r.Pin.Copies, x) && r.Holdings[x].Problem != report.ProblemRoom
	}
	if areHoldersComplete(r.Pin) || slices.ContainsFunc(r.Pin.Holders, mayGetReplica) {
		w.fullSince = time.Time{}
		return false
	}
	w.fullSince = cmp.Or(w.fullSince, r.At)
	return r.At.Sub(w.fullSince) >= roomWait && r.Health.Health != report.HealthCopying
}

// trackLackOfAttrs reports whether attributes have been missing for attrsWait, while no member was copying files.
func (w *Wait) trackLackOfAttrs(r Round, lacksAttrs bool) bool {
	if !lacksAttrs || r.Health.Health == report.HealthCopying {
		w.bareSince = time.Time{}
		return false
	}
	w.bareSince = cmp.Or(w.bareSince, r.At)
	return r.At.Sub(w.bareSince) >= attrsWait
}

func (w *Wait) hasEnoughVerified(h report.PinHealth) bool {
	if w.Copies > 0 {
		return h.Verified >= w.Copies
	}
	return h.Verified > 0 && h.Health == report.HealthOK
}

func (w *Wait) hasEnoughProved(r Round) bool {
	awaitsOtherDevice := isOnlyHere(*r.Proved) && len(r.Pin.Holders) > 1
	return r.Proved.Copies >= cmp.Or(w.Copies, r.Health.Wanted) && !awaitsOtherDevice
}

// isStuck reports whether waiting for the planned members is useless. This is so if a planned member's disk is full or broken, or if
// all planned members have their replicas and no other member can store one.
func (w *Wait) isStuck(p report.Pin, h report.PinHealth) bool {
	switch {
	case h.Health == report.HealthCopying || h.Health == report.HealthUnknown:
		return false
	case h.DiskBroken != "":
		return true
	case h.Health == report.HealthNoRoom && h.DiskFull != "":
		return true
	case h.Health == report.HealthOK || p.Lack == "":
		return false
	case w.Copies > 0 && w.Copies <= len(p.Holders): // the planned members are enough
		return false
	}
	return areHoldersComplete(p)
}

// countSufficient returns how many replicas are enough for a pin that is stuck. The result 0 means that none are.
func (w *Wait) countSufficient(p report.Pin) int {
	switch {
	case w.Copies > 0 || !p.HasPlannedReplicas():
		return 0
	case w.IsSealed: // the sealed files on this machine are then not needed any more
		return 1
	case w.Replicas == 0 && p.Lack == "members":
		return 2
	}
	return 0
}

// ExplainTooFew returns the error for the step FailFew. remedy is what the user can do to get more replicas.
func (w *Wait) ExplainTooFew(r Round, remedy string) error {
	h := r.Health
	if h.FullOfVersions != "" {
		if name := h.RoomTakenBy.Name; IsSealed(name) && slices.Contains(r.Pin.Names, name) { // the user has typed its plain name
			return Errorf(share.ErrNoSpace, "pinned, but only %d of %d copies exist: earlier versions of this name take the room on %s",
				h.Verified, h.Wanted, sharereport.MentionMember(string(h.FullOfVersions))).WithHint("%s", suggestFreeingRoom(h))
		}
		return Errorf(share.ErrNoSpace, "pinned, but only %d of %d copies exist: %s", h.Verified, h.Wanted, describeRoomTaker(h)).
			WithHint("%s", suggestFreeingRoom(h))
	}

	cause := share.ErrNoSpace
	why := "no other member has room"
	switch {
	case h.DiskFull != "":
		why = "the disk of " + share.Escape(string(h.DiskFull)) + " has not enough free space"
	case h.DiskBroken != "":
		cause = nil
		why = "the disk of " + share.Escape(string(h.DiskBroken)) + " fails, is read-only or is not mounted"
	case r.Pin.Lack == "members" && h.Health != report.HealthNoRoom:
		why = "the group has too few members that store copies"
	}
	switch {
	case !w.Replaces && w.Replicas > 0 && w.Replicas < h.Wanted:
		remedy = fmt.Sprintf("the existing pin asks for %d copies: use --replace to change that to %d; or %s", h.Wanted, w.Replicas, remedy)
	case h.Verified > 0 && h.DiskFull == "":
		remedy += fmt.Sprintf("; or ask for fewer copies with --replace --replicas %d", h.Verified)
	}
	return Errorf(cause, "pinned, but only %d of %d copies exist: %s", h.Verified, h.Wanted, why).WithHint("%s", remedy)
}

// areHoldersComplete reports whether each planned member has a verified replica of p.
func areHoldersComplete(p report.Pin) bool {
	return !slices.ContainsFunc(p.Holders, func(x report.Peer) bool { return !slices.Contains(p.Copies, x) })
}
