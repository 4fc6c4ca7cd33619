package pinning

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

const (
	filesCheckAgain = 2 * time.Second // shortest pause between two searches for changed files
	roomTakerWait   = 2 * time.Second // how long a member with a full disk may take to find the versions that fill it
)

// awaitProvenReplicas waits for the replicas of a pin, until a Wait ends. It records their state in job.
func (pn *Pinner) awaitProvenReplicas(ctx context.Context, job *Job) error {
	order := job.order
	wait := Wait{
		Copies:    order.Copies,
		Replicas:  order.Replicas,
		Replaces:  order.Replace,
		IsSealed:  order.Sealed != nil,
		HasSource: job.here.path != "",
	}

	var last report.PinProgress
	tell := func(progress report.PinProgress) {
		if progress != last && order.Progress != nil {
			order.Progress(progress)
			last = progress
		}
	}

	var nextCheck time.Time
	var room roomWatch
	start := time.Now()
	for {
		p, holdings, err := job.awaitPinStatus(ctx)
		if wire.Unavailable(err) && ctx.Err() == nil {
			progress := last
			progress.ID = job.ID
			progress.SilentVoter = job.findSilentVoter(ctx)
			if progress.SilentVoter != "" {
				tell(progress)
			}
			continue
		}
		if err != nil {
			return err
		}

		round := wait.NewRound(p, holdings, time.Now())
		progress := report.PinProgress{ID: job.ID, PinHealth: round.Health, Silent: pn.findAwaitedHolder(p, holdings, order.Copies)}
		tell(progress)

		isCauseOpen := round.Health.DiskFull != "" && round.Health.FullOfVersions == ""
		if isCauseOpen && time.Since(start) < roomTakerWait {
			continue
		}

		hasEnded, err := job.takeStep(ctx, &wait, round)
		if err != nil && job.lacksPacks(ctx) {
			return ErrLacksPacks
		}
		if hasEnded {
			return err
		}
		room.reportDisplaced(ctx, job, progress)

		isCheckDue := !round.At.Before(nextCheck)
		if isCheckDue && pn.judgeDuty(p, holdings) == CheckFiles {
			if job.lacksPacks(ctx) {
				return ErrLacksPacks
			}
			if err := pn.renewAwaitedPin(ctx, job, p); err != nil {
				return err
			}
			nextCheck = time.Now().Add(max(filesCheckAgain, 2*time.Since(round.At)))
		}
	}
}

// ErrLacksPacks ends the wait for a sealed version that can't be completed.
var ErrLacksPacks = errors.New("a part of the encrypted version is on no device that is online")

func (job *Job) lacksPacks(ctx context.Context) bool {
	return job.order.Sealed != nil && job.order.Sealed.LacksPacks(ctx)
}

// renewAwaitedPin lets the wait go on with the new state of the files, if they have changed.
func (pn *Pinner) renewAwaitedPin(ctx context.Context, job *Job, p report.Pin) error {
	renewed, err := pn.renewIfChanged(ctx, &job.owned, p)
	if renewed != nil {
		job.continueWith(renewed)
	}

	if wire.Unavailable(err) && ctx.Err() == nil {
		return nil // the next check tries again
	}
	return err
}

// takeStep does what wait decides for one round.
func (job *Job) takeStep(ctx context.Context, wait *Wait, r Round) (hasEnded bool, _ error) {
	step := wait.Decide(r)
	if step == Prove {
		r.Proved = requestProofs(ctx, job.client, r.Pin, r.Holdings)
		step = wait.Decide(r)
	}
	if step == Continue {
		return false, nil
	}

	anyStoresNothing := step != Finish && job.client.AnyMemberStoresNothing(ctx)
	job.setHealth(r.Pin, r.Health, anyStoresNothing)
	job.checks.proved = r.Proved
	job.checks.hasSettled = step == Settle

	switch step {
	case FailLost:
		return true, Errorf(share.ErrNotFound, "the members have lost the copies of %s", share.Escape(string(job.order.Sealed.Head.Name))).
			WithHint("run the same command again: it makes new ones")
	case FailAttrs:
		member := sharereport.MentionMember(string(findMemberWithoutAttrs(r.Pin, r.Holdings)))
		return true, Errorf(share.ErrUnreachable, "pinned, but %s has not got the times, modes and links of the folder: keep your folder", member).
			WithHint("that member keeps trying; run the same command again to wait for it")
	case FailFew:
		return true, wait.ExplainTooFew(r, job.Remedy)
	}
	return true, nil
}

// awaitPinStatus returns the state of the pin at the next poll of its group.
func (job *Job) awaitPinStatus(ctx context.Context) (report.Pin, map[report.Peer]report.Holding, error) {
	poll, err := job.pinner.polls.awaitPoll(ctx, job.client, job.ID)
	if err != nil {
		return report.Pin{}, nil, err
	}

	p, isPinned := poll.pins[job.ID]
	if !isPinned {
		return p, nil, job.explainEndOfPin(ctx)
	}
	return p, poll.holdings[job.ID], nil
}

// explainEndOfPin returns the error for a content that was replaced or unpinned during the wait.
func (job *Job) explainEndOfPin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, copiesWait)
	defer cancel()

	what := share.Escape(cmp.Or(job.Path, job.Name, job.ID.Short()))
	b, err := job.client.Resolve(ctx, job.Name, wire.ReadFresh)
	if err != nil {
		return Errorf(share.ErrNotFound, "%s is no longer pinned", what)
	}

	by := job.pinner.peerDisplayName(b.By)
	return Errorf(share.ErrNotFound, "%s has pinned a newer version of %s before this one had its copies", by, what).
		WithHint("p2pshare pins shows the copies of the newer version")
}

// findSilentVoter returns a voter that does not answer, or "".
func (job *Job) findSilentVoter(ctx context.Context) report.Peer {
	members, _ := job.client.Members(ctx, wire.ReadStale) // after an error, there are none
	var voters []report.Peer
	for _, m := range members {
		if m.Vote == report.Voter {
			voters = append(voters, m.Peer)
		}
	}

	asked := report.Pin{ID: job.ID, Holders: voters} // a member answers this question without a majority
	answers := job.client.Holdings(ctx, []report.Pin{asked})[job.ID]
	for _, voter := range voters {
		if _, hasAnswered := answers[voter]; !hasAnswered && ctx.Err() == nil {
			return voter
		}
	}
	return ""
}

// findAwaitedHolder returns a holder that does not answer, if the wait can't end without it. Otherwise it returns "".
func (pn *Pinner) findAwaitedHolder(p report.Pin, answers map[report.Peer]report.Holding, copies int) report.Peer {
	able := slices.Clone(p.Copies)
	for member, x := range answers {
		if x.StandsIn || x.CanStandIn || slices.Contains(p.Holders, member) {
			able = append(able, member)
		}
	}
	slices.Sort(able)
	able = slices.Compact(able)

	isAloneHere := len(able) == 1 && pn.isSelf(able[0]) // a copy on this device does not end the wait
	if len(able) >= cmp.Or(copies, len(p.Holders)) && !isAloneHere {
		return ""
	}

	for _, holder := range p.Holders {
		if _, answered := answers[holder]; !answered {
			return holder
		}
	}
	return ""
}
