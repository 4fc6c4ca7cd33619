package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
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
const repairDisk = "repair the disk with its replicas, mount it, or make it writable; replication then continues automatically"

// anyMemberStoresNothing reports whether any member stores no replicas, as far as this peer knows.
func anyMemberStoresNothing(ctx context.Context, cl *coord.Client) bool {
	members, _, err := cl.Members(ctx, coord.ReadOptions{Stale: true})
	return err == nil && slices.ContainsFunc(members, func(m coord.Member) bool { return m.NoStore })
}

const (
	copiesPoll = 250 * time.Millisecond // interval between checks while a client waits for replicas
	copiesWait = 10 * time.Second       // time limit for one check
	mendWait   = 20 * time.Second       // time for a member to replace a damaged replica
)

// awaitProvenReplicas waits until members have proved the given number of replicas of a pin. If copies is 0, it waits
// for as many replicas as the pin requests. In that case fewer may be enough if no other member can store one;
// see sufficientReplicaCount.
func (s *Server) awaitProvenReplicas(ctx context.Context, cl *coord.Client, copies int, done *Pinned, out *api.Stream) error {
	tick := time.Tick(copiesPoll)
	var last Copied
	var full time.Time // when it became impossible to create more replicas, see isReplicationStuck; zero: it is still possible
	for {
		p, holdings, err := readPinStatus(ctx, cl, done.ID)
		switch {
		case err != nil && (!coord.Unavailable(err) || ctx.Err() != nil):
			return err
		case err == nil:
			if max(done.requested, copies) > p.Storing {
				p.Storing = 0 // a number that the user has typed is not lowered to fit the group
			}
			h := coord.HealthOf(p, holdings)
			now := Copied{ID: done.ID, PinState: pinState(h), Silent: findSilentHolder(p, holdings)}
			if now != last {
				out.Send(&now)
				last = now
			}
			hasEnough := h.Verified >= max(1, copies) && (copies > 0 || h.Health == coord.HealthOK)
			if hasEnough && !areAttrsAwaited(p, holdings) {
				done.setHealth(p, h, false)
				proved := requestProofs(ctx, cl, p)
				done.checks.proved = proved
				awaitsOtherDevice := proved.Elsewhere == 0 && len(p.Holders) > 1
				if proved.Copies >= cmp.Or(copies, h.Wanted) && !awaitsOtherDevice {
					return nil
				}
			}
			if h.Health == coord.HealthLost && done.Sealed != nil && done.here.path == "" { // this peer has no sealed files for the members either
				return fault.Errorf(fault.NotFound, "the members have lost the copies of %s", share.Escape(string(done.Sealed.Name))).
					WithHint("run the same command again: it makes new ones")
			}
			if !isReplicationStuck(p, h, copies) {
				full = time.Time{}
			} else if full.IsZero() {
				full = time.Now()
			}
			if !full.IsZero() && (len(p.Unproven) == 0 || time.Since(full) > mendWait) {
				idle := anyMemberStoresNothing(ctx, cl)
				if fewest := done.sufficientReplicaCount(p); copies == 0 && fewest > 0 && hasAllPlannedReplicas(p) {
					done.checks.proved = requestProofs(ctx, cl, p)
					if done.checks.proved.Copies >= fewest {
						done.setHealth(p, h, idle)
						done.checks.hasSettled = true
						return nil
					}
				}
				return done.tooFewReplicasError(p, h, idle)
			}
		}
		if err := chans.Await(ctx, tick); err != nil {
			return err
		}
	}
}

// sufficientReplicaCount returns how many replicas are enough if no other member can store one. A sealed pin needs one, because
// the sealed files on this machine are then not needed any more. Two are enough if the request gave no number and the group has
// too few members. The result 0 means all that the pin requests.
func (d *Pinned) sufficientReplicaCount(p coord.Pin) int {
	switch {
	case d.Sealed != nil:
		return 1
	case d.requested == 0 && p.Lack == "members":
		return 2
	}
	return 0
}

func (d *Pinned) tooFewReplicasError(p coord.Pin, h coord.PinHealth, anyStoresNothing bool) error {
	code, why := fault.NoSpace, "no other member has room"
	switch {
	case h.DiskFull != "":
		why = "the disk of " + share.Escape(string(h.DiskFull)) + " has not enough free space"
	case h.DiskBroken != "":
		code, why = fault.Failed, "the disk of "+share.Escape(string(h.DiskBroken))+" fails, is read-only or is not mounted"
	case p.Lack == "members":
		why = "the group has too few members that store replicas"
	}
	hint, _ := suggestRemedy(p, h, anyStoresNothing)
	switch {
	case d.asked > 0 && d.asked < h.Wanted:
		hint = fmt.Sprintf("the existing pin asks for %d replicas: use --replace to change that to %d; or %s", h.Wanted, d.asked, hint)
	case h.Verified > 0 && h.DiskFull == "":
		hint += fmt.Sprintf("; or ask for fewer replicas with --replace --replicas %d", h.Verified)
	}
	return fault.Errorf(code, "pinned, but only %d of %d replicas exist: %s", h.Verified, h.Wanted, why).WithHint("%s", hint)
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

// isReplicationStuck reports whether waiting for more replicas is useless. This is so if a planned member's disk is
// full or broken, or if all planned members have their replicas and no other member can store one.
func isReplicationStuck(p coord.Pin, h coord.PinHealth, awaited int) bool {
	switch {
	case h.Health == coord.HealthCopying || h.Health == coord.HealthUnknown:
		return false
	case h.DiskBroken != "":
		return true
	case h.Health == coord.HealthNoRoom && h.DiskFull != "":
		return true
	case h.Health == coord.HealthOK || p.Lack == "":
		return false
	case awaited > 0 && awaited <= len(p.Holders): // the planned members are enough
		return false
	}
	return areHoldersComplete(p)
}

// areHoldersComplete reports whether each planned member has a verified replica of p.
func areHoldersComplete(p coord.Pin) bool {
	return !slices.ContainsFunc(p.Holders, func(x coord.Peer) bool { return !slices.Contains(p.Copies, x) })
}

// hasAllPlannedReplicas reports whether all planned members have their replicas, and at least one does.
func hasAllPlannedReplicas(p coord.Pin) bool {
	return len(p.Copies) > 0 && areHoldersComplete(p)
}

// areAttrsAwaited reports whether a planned member has a directory, but not yet the times and modes of its files.
func areAttrsAwaited(p coord.Pin, answers map[coord.Peer]coord.Holding) bool {
	return slices.ContainsFunc(p.Holders, func(x coord.Peer) bool { return answers[x].AwaitsAttrs })
}

func askIfAttrsAwaited(ctx context.Context, cl *coord.Client, p coord.Pin) bool {
	return p.Kind == coord.KindDir && areAttrsAwaited(p, cl.Holdings(ctx, []coord.Pin{p})[p.ID])
}
