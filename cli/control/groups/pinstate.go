package groups

import (
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/finding"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// PinState is the state of a pin's replicas.
type PinState struct {
	State    string  `json:"state"`           // state for users, such as "ok 3/3" or "copying 62 %"
	Health   string  `json:"health"`          // state for programs
	Verified int     `json:"verified"`        // number of verified replicas
	Wanted   int     `json:"wanted"`          // number of replicas that the pin asks for
	Done     int64   `json:"done"`            // stored bytes of all requested replicas
	Total    int64   `json:"total"`           // bytes of all requested replicas when they are complete
	Left     float64 `json:"eta_s,omitempty"` // estimated seconds until all replicas are complete; 0: unknown

	DiskFull coord.Peer `json:"disk_full,omitempty"` // member that should store a replica, but has no free disk space; left out: none

	DiskBroken coord.Peer `json:"disk_broken,omitempty"` // member that should store a replica, but its disk fails, is read-only or is not mounted; left out: none
}

func pinState(h coord.PinHealth) PinState {
	return PinState{h.String(), string(h.Health), h.Verified, h.Wanted, h.Done, h.Total, h.Left, h.DiskFull, h.DiskBroken}
}

// suggestRemedy returns what the user can do for a pin that does not get its replicas automatically. anyStoresNothing is true if
// some member is set to store no replicas.
func suggestRemedy(p coord.Pin, h coord.PinHealth, anyStoresNothing bool) (text, key string) {
	if h.DiskFull != "" {
		return "free space on the disk of " + share.Escape(string(h.DiskFull)) + " (replication then continues automatically), or invite another member", "group.disk_full"
	}
	if h.DiskBroken != "" {
		return "on " + share.Escape(string(h.DiskBroken)) + ", " + repairDisk, "group.disk_broken"
	}
	switch h.Health {
	case coord.HealthOK:
		if h.Verified < p.Wanted { // a group of two; only JSON shows this
			return "for a third copy, invite another member: p2pshare group invite --role storage", "pin.members"
		}
	case coord.HealthLost:
		again := "pin it again"
		if slices.ContainsFunc(p.Names, sealed.IsSealed) {
			again = "pin it again with --sealed"
		}
		return "start a member that has a replica, or " + again + " on a device that has the file", "pin.lost"
	case coord.HealthDegraded:
		if len(p.Holders) >= h.Wanted && len(p.Absent) == 0 { // the missing copies are planned
			return "", ""
		}
		if p.Lack == "members" && p.Storing >= h.Wanted {
			return "start the members that are offline, or invite another member: p2pshare group invite --role storage", "pin.members"
		}
		if p.Lack == "members" && anyStoresNothing {
			return "on a member that stores no replicas, run p2pshare group set --no-store=false; or invite another member: p2pshare group invite --role storage", "pin.members"
		}
		if p.Lack == "members" {
			return "invite another member: p2pshare group invite --role storage", "pin.members"
		}
	case coord.HealthNoRoom:
		return "raise a member's capacity: p2pshare group set --capacity SIZE; or remove pins, or invite another member", "pin.room"
	}
	return "", ""
}

// repairDisk is the remedy on a member whose disk fails, is read-only or is not mounted.
const repairDisk = finding.RepairDiskRemedy

// anyMemberStoresNothing reports whether any member stores no replicas, as far as this peer knows.
func anyMemberStoresNothing(ctx context.Context, cl *coord.Client) bool {
	members, _, err := cl.Members(ctx, coord.ReadOptions{Stale: true})
	return err == nil && slices.ContainsFunc(members, func(m coord.Member) bool { return m.NoStore })
}

const (
	copiesPoll = 250 * time.Millisecond // interval between checks while a client waits for replicas
	copiesWait = 10 * time.Second       // time limit for one check

	filesCheckAgain = 2 * time.Second // shortest pause between two searches for changed files
)

// awaitProvenReplicas waits for the replicas of a pin, until a pinning.Wait ends. It records their state in done.
func (s *Server) awaitProvenReplicas(ctx context.Context, cl *coord.Client, req PinRequest, done *Pinned, out *api.Stream) error {
	wait := pinning.Wait{Copies: req.Copies, Replicas: req.Replicas, Replaces: req.Replace, IsSealed: done.Sealed != nil, HasSource: done.here.path != ""}
	tick := time.Tick(copiesPoll)
	var last Copied
	var nextCheck time.Time
	for {
		p, holdings, err := readPinStatus(ctx, cl, done.ID)
		if err != nil && (!coord.Unavailable(err) || ctx.Err() != nil) {
			return err
		}
		if err == nil {
			round := wait.NewRound(p, holdings, time.Now())
			now := Copied{ID: done.ID, PinState: pinState(round.Health), Silent: findSilentHolder(p, holdings)}
			if now != last {
				out.Send(&now)
				last = now
			}
			hasEnded, err := done.takeStep(ctx, cl, &wait, round)
			if hasEnded {
				return err
			}
			if !round.At.Before(nextCheck) && s.judgeDuty(p, holdings) == pinning.CheckFiles {
				if err := s.renewAwaitedPin(ctx, done, p); err != nil {
					return err
				}
				nextCheck = time.Now().Add(max(filesCheckAgain, 2*time.Since(round.At)))
			}
		}
		if err := chans.Await(ctx, tick); err != nil {
			return err
		}
	}
}

// renewAwaitedPin lets the wait go on with the new state of the files, if they have changed.
func (s *Server) renewAwaitedPin(ctx context.Context, d *Pinned, p coord.Pin) error {
	renewed, err := s.renewIfChanged(ctx, &d.owned, p)
	if renewed != nil {
		d.continueWith(renewed)
	}
	if coord.Unavailable(err) && ctx.Err() == nil {
		return nil // the next check tries again
	}
	return err
}

// takeStep does what wait decides for one round.
func (d *Pinned) takeStep(ctx context.Context, cl *coord.Client, wait *pinning.Wait, r pinning.Round) (hasEnded bool, _ error) {
	step := wait.Decide(r)
	if step == pinning.Prove {
		r.Proved = requestProofs(ctx, cl, r.Pin)
		step = wait.Decide(r)
	}
	if step == pinning.Continue {
		return false, nil
	}
	d.setHealth(r.Pin, r.Health, step != pinning.Finish && anyMemberStoresNothing(ctx, cl))
	d.checks.proved, d.checks.hasSettled = r.Proved, step == pinning.Settle
	switch step {
	case pinning.FailLost:
		return true, fault.Errorf(fault.NotFound, "the members have lost the copies of %s", share.Escape(string(d.Sealed.Name))).
			WithHint("run the same command again: it makes new ones")
	case pinning.FailFew:
		return true, wait.ExplainTooFew(r, d.Remedy)
	}
	return true, nil
}

func readPinStatus(ctx context.Context, cl *coord.Client, id content.ID) (p coord.Pin, h map[coord.Peer]coord.Holding, err error) {
	ctx, cancel := context.WithTimeout(ctx, copiesWait)
	defer cancel()
	pins, _, err := cl.PinsOf(ctx, []content.ID{id}, coord.ReadOptions{}, false)
	if err != nil {
		return p, h, err
	}
	if len(pins) == 0 {
		return p, h, fault.Errorf(fault.NotFound, "%s is no longer pinned", id.Short())
	}
	return pins[0], cl.Holdings(ctx, pins)[id], nil
}

// findSilentHolder returns a member that should store a replica of p and has not answered, or "".
func findSilentHolder(p coord.Pin, answers map[coord.Peer]coord.Holding) coord.Peer {
	for _, holder := range p.Holders {
		if _, answered := answers[holder]; !answered {
			return holder
		}
	}
	return ""
}

func askIfAttrsAwaited(ctx context.Context, cl *coord.Client, p coord.Pin) bool {
	return p.Kind == coord.KindDir && pinning.AwaitsAttrs(p, cl.Holdings(ctx, []coord.Pin{p})[p.ID])
}
