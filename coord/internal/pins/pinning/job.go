package pinning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Job is a request whose pin exists, but may have no replicas yet.
type Job struct {
	report.Pinned                 // as far as it is known
	Assumed       string          // a note for the user about how the order was understood; may be empty
	Unchanged     string          // a note for the user if the pin keeps more replicas or a later end than the order has
	Warnings      []share.Message // about files that the user may not expect to be left out, or to be included

	pinner *Pinner
	client Client
	order  Order
	here   pathRecord
	checks originalChecks
	owned  ownedPin
	before report.Versions      // what the members had when the name was replaced
	remedy sharereport.Sentence // Remedy with its values
}

// PinPath does all steps of a job for a file or directory. Client.PinPath in package coord documents it.
func (pn *Pinner) PinPath(ctx context.Context, group report.GroupID, path string, o PathOptions) (report.Pinned, error) {
	if pn.cfg.Library == nil {
		return report.Pinned{}, errors.New("coord: PinPath needs a Coord from Start")
	}
	if path == "" || o.Copies < 0 {
		return report.Pinned{}, fmt.Errorf("the path is empty, or the number of copies is negative: %w", wire.ErrInvalid)
	}
	path, err := share.AbsolutePath(path)
	if err != nil {
		return report.Pinned{}, err
	}

	job, err := pn.beginPinOfPath(ctx, group, Order{PathOptions: o, Target: Target{Path: path}})
	if err != nil {
		return report.Pinned{}, err
	}
	defer job.Close(ctx)

	err = job.Complete(ctx)
	return job.Pinned, err
}

func (pn *Pinner) beginPinOfPath(ctx context.Context, group report.GroupID, order Order) (*Job, error) {
	g, err := pn.groups.FindKnown(group.String())
	if err != nil {
		return nil, err
	}

	order.Target.Name, err = pn.nameReadablePin(ctx, g, order)
	if err != nil {
		return nil, err
	}
	return pn.BeginPin(ctx, g, order)
}

// nameReadablePin returns the main name for an order of PinPath, or for a renewal. Neither can seal a path.
func (pn *Pinner) nameReadablePin(ctx context.Context, g report.Known, order Order) (share.Name, error) {
	if order.renewedName != "" {
		second, _ := ParseSecondName(string(order.renewedName))
		name := cmp.Or(second.base, order.renewedName)
		return name, pn.RefuseIfNameSealed(ctx, g, string(name))
	}

	named, err := pn.NamePath(ctx, g, report.NameRequest{Path: order.Target.Path, Asked: report.PathPin{Name: order.Name}})
	if err == nil && named.IsSealed {
		err = errCannotSeal(named.Name, g)
	}
	return named.Name, err
}

// ErrUnchanged means that the target has the content Order.Except.
var ErrUnchanged = errors.New("the files have not changed")

// BeginPin pins the target. After a success, the caller must close the job.
func (pn *Pinner) BeginPin(ctx context.Context, g report.Known, order Order) (_ *Job, err error) {
	if order.Adopt && g.Follows {
		return nil, Errorf(wire.ErrInvalid, "this device is not a member of %q, so its copy can't count", share.Escape(g.Name))
	}

	job := &Job{pinner: pn, client: pn.groups.Client(g.ID), order: order}
	if order.Sealed != nil && order.Target.IsInGroup {
		err = job.repeatSealedPin(ctx)
	} else {
		err = pn.recordAndPin(ctx, g, job)
	}
	if err != nil {
		return nil, err
	}

	if order.Sealed != nil {
		job.Path = order.Sealed.Path // the path of the encrypted files does not help the user
		job.Shared = ""
		job.recordOmitted(order.Sealed.Omitted, nil)
	}
	return job, nil
}

// repeatSealedPin updates the pin of sealed files that have not changed.
func (job *Job) repeatSealedPin(ctx context.Context) error {
	o := job.order.Target.Content
	o.Replicas = job.order.Replicas
	o.Expires = job.order.Expires

	endTurn, err := job.pinner.turns.takeTurn(ctx, ownedKey{job.client.GroupID(), o.Name.Lookup()})
	if err != nil {
		return err
	}
	defer endTurn()

	if err := job.settleTerms(ctx, &o); err != nil {
		return err
	}

	refuse := func(context.Context, report.Binding) error { return wire.ErrConflict }
	index, _, err := PinName(ctx, job.client, o, job.order.seenIndex(), false, job.order.Replace, refuse)
	if !isCertainFailure(ctx, err) { // the files may have been moved to this path
		job.recordOrigin(o)
	}

	job.recordPin(o, index)
	job.owned = newOwnedPin(job.client.GroupID(), o.Name, o.ID, "")
	job.Kept, _ = listHeld(ctx, job.client, o.Name) // after an error, the next version reports them
	return err
}

// recordAndPin records the files of the target, and gives them their name in the group.
func (pn *Pinner) recordAndPin(ctx context.Context, g report.Known, job *Job) error {
	order := job.order
	target, here, err := pn.prepareTarget(ctx, g, order)
	if err == nil && !order.Except.IsZero() && target.Content.ID == order.Except {
		err = ErrUnchanged
	}
	if err != nil {
		pn.finishRecord(ctx, here, false, err)
		return err
	}
	job.here = here

	o := target.Content
	o.Name = cmp.Or(order.renewedName, o.Name)
	o.Replicas = order.Replicas
	o.Expires = order.Expires
	o.Source = pn.groups.PinOf(share.Share{}).Source

	endTurn, err := pn.turns.takeTurn(ctx, ownedKey{g.ID, o.Name.Lookup()})
	if err != nil {
		pn.finishRecord(ctx, here, false, err)
		return err
	}
	defer endTurn()

	if order.Replace && order.MayMeanPath {
		if err := job.checkWithoutPath(ctx, o); err != nil {
			return err
		}
	}

	order.Adopt = order.Adopt && !here.isPatched // the user's files are not this version
	if order.Adopt {
		pn.groups.WillAdopt(o.ID)
	}

	if !order.Brief || !order.Expires.IsZero() {
		if err := job.settleTerms(ctx, &o); err != nil {
			pn.finishRecord(ctx, here, false, err)
			return err
		}
	}

	r := &replacer{
		pinner: pn,
		group:  g.ID,
		client: job.client,
		order:  order,
		here:   here,
		new:    version{PinOptions: o},
	}
	if order.Sealed != nil { // the members may have some of its table, and this device the rest
		r.new.files = order.Sealed.Files
	}
	defer r.polls.Wait()
	previous, err := pn.bindName(ctx, job, r)
	if err != nil {
		pn.finishRecord(ctx, here, false, err)
		return r.explainConflict(err)
	}

	if previous != o.ID {
		job.Replaced = previous
		job.Listed = target.IsUnlisted
	}
	if !job.Replaced.IsZero() {
		releaseKeptOfLeavers(ctx, job.client, o.Name)
	}

	if order.Adopt {
		if err := pn.groups.Adopt(ctx, g.ID, o.ID, o.Kind); err != nil {
			pn.finishRecord(ctx, here, false, nil)
			return err
		}
	}

	if !order.Brief || order.Wait {
		job.readHealth(ctx, job.client, order.Wait)
	}
	job.Replacement = r.describe(ctx)
	if r.versions != nil && !order.Brief {
		job.before = r.versions()
	}
	return nil
}

// settleTerms gives o the end that its name may get, and records where the pin will not follow the order.
func (job *Job) settleTerms(ctx context.Context, o *PinOptions) (err error) {
	o.Expires, job.Unchanged, err = job.findEnd(ctx, *o)
	if err != nil {
		return err
	}

	pins, _ := job.client.PinsOf(ctx, []content.ID{o.ID}, wire.ReadFresh) // only notes depend on it
	if len(pins) != 1 {
		return nil
	}

	job.Expiry = ExplainExpiry(*o, pins[0])
	notes := []string{job.Unchanged, ExplainUnchanged(*o, pins[0], job.order.Replace)}
	job.Unchanged = strings.Trim(strings.Join(notes, "; "), "; ")
	return nil
}

// bindName gives the name to the new version of r. If the result is unknown, Run looks after the pin.
func (pn *Pinner) bindName(ctx context.Context, job *Job, r *replacer) (previous content.ID, _ error) {
	o := r.new.PinOptions
	isSharedHere, _ := pn.cfg.Library.Shares(o.ID) // false after an error
	if isSharedHere {
		r.new.sources = []report.Peer{pn.self}
	}

	index, previous, err := PinName(ctx, job.client, o, job.order.seenIndex(), isSharedHere, job.order.Replace, r.protect)
	if isCertainFailure(ctx, err) {
		return previous, err
	}

	job.recordOrigin(o)
	job.owned = newOwnedPin(r.group, o.Name, o.ID, job.here.path)
	if err != nil && pn.owned.get(job.owned.key()) == nil {
		pn.ownPin(ctx, job.owned, false)
	}

	job.owned.tookName = len(r.result.Kept) > 0
	job.recordPin(o, index)
	return previous, err
}

func (job *Job) recordPin(o PinOptions, index uint64) {
	job.Name = string(o.Name)
	job.ID = o.ID
	job.Index = index
	job.Kind = share.Kind(cmp.Or(o.Kind, report.KindFile).String())
	job.Holders = []report.Peer{}

	job.Path = job.here.path
	job.LeftOut = job.here.leftOut
	job.Problems = job.here.problems
	job.Warnings = job.here.warnings
	job.HiddenNote = job.explainHidden()
	if job.here.anew {
		job.Shared = job.here.path
	}
}

// Complete waits for the replicas if the order asks for that, and judges whether the user can delete the original.
func (job *Job) Complete(ctx context.Context) error {
	pn := job.pinner
	if job.order.Wait {
		if err := pn.awaitProvenReplicas(ctx, job); err != nil {
			return err
		}
	}

	switch {
	case job.order.Sealed != nil:
		pn.compareWithSeal(ctx, job)
		if err := ctx.Err(); err != nil {
			return err
		}
	case job.order.Wait && job.Path != "":
		pn.compareWithRecord(ctx, job)
	}
	pn.findOmitted(ctx, job) // files may have been created during the wait

	if job.order.Wait || !job.order.Brief {
		job.readRetention(ctx)
		job.recordVerdict(ctx)
	}
	return nil
}

// Close hands the pin over to Pinner.Run. It must be called even if ctx has ended.
func (job *Job) Close(ctx context.Context) {
	pn := job.pinner
	hasCopies := job.checks.proved != nil && job.checks.proved.Copies > 0
	pn.ownPin(ctx, job.owned, hasCopies)
	pn.finishRecord(ctx, job.here, hasCopies, nil)
}
