package coord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pinning"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// PinPathOptions are the options of Client.PinPath. The zero value pins a new name, and does not wait.
type PinPathOptions struct {
	Replicas int       // 0: 3 for a new name, and no change for an existing one; ReplicasAll: one on each member
	Expires  time.Time // zero: never
	Hidden   bool      // include the hidden files of a directory, also in later versions
	Adopt    bool      // the files themselves count as this peer's replica

	Replace    bool // the name may get a new version, fewer replicas or an earlier end
	AllowEmpty bool // with Replace: a directory without files may replace one with files

	Wait     bool                     // return only when the members have proved their replicas
	Copies   int                      // with Wait: number of replicas to wait for; 0: all
	Progress func(report.PinProgress) // with Wait: is called after each change; may be nil
}

// PinPath pins a file or directory as it is now, with its modes and times, like the command p2pshare pin. If files change before
// the members have copied them, the peer pins their new state. If the name has the last version of another device or path, that
// version stays pinned under a second name. The Coord must come from Start.
//
// Errors: ErrConflict if the name has another content and o.Replace is false; share.ErrRefused for a restricted share, and for an
// empty directory that would replace a full one; share.ErrNoSpace if the wait ends with too few replicas; and those of Pin.
func (cl *Client) PinPath(ctx context.Context, path string, o PinPathOptions) (_ Pinned, err error) {
	ctx, end, err := cl.c.life.Use(ctx)
	if err != nil {
		return Pinned{}, err
	}
	defer end(&err)
	if cl.c.pinner.cfg.Library == nil {
		return Pinned{}, errors.New("coord: PinPath needs a Coord from Start")
	}
	if path == "" || o.Copies < 0 {
		return Pinned{}, fmt.Errorf("the path is empty, or the number of copies is negative: %w", ErrInvalid)
	}
	path, err = filepath.Abs(path)
	if err != nil {
		return Pinned{}, err
	}
	job, err := cl.c.pinner.beginPinOfPath(ctx, cl.group, PinOrder{PinPathOptions: o, Target: PinTarget{Path: path}})
	if err != nil {
		return Pinned{}, err
	}
	defer job.Close(ctx)
	err = job.Complete(ctx)
	return job.Pinned, err
}

// PinOrder is a request to pin something.
//
// It is for p2pshare itself, and may change.
type PinOrder struct {
	PinPathOptions
	Target PinTarget
	Sealed *SealedOrder // nil: the members can read the target
	Ask    bool         // fail instead of taking the name from another device or path, so that the user can be asked
	Brief  bool         // without Wait: leave the replicas and the verdict out of the result, which is then faster

	MayMeanPath bool // the target is a content, but the user's text may be that of a path that is gone

	// These fields are set if this peer pins the new state of changed files.
	renewedName  share.Name
	renewedIndex Expect       // log index of the version that is renewed
	leftOut      []share.Path // files of the directory that keep changing
}

// SealedOrder describes the user's file or directory, if the target is its encrypted form.
//
// It is for p2pshare itself, and may change.
type SealedOrder struct {
	Path          string
	Head          seal.Head
	Seen          Expect               // log index of the name's binding before the sealing; no other version is replaced
	LeftOut       int64                // number of files that could not be sealed
	CannotRestore bool                 // the recovery phrase may not read the group; may be set until PinJob.Complete
	Progress      func(share.Progress) // of the comparison after the wait
}

// seenIndex returns the argument seen of pinName.
func (o PinOrder) seenIndex() Expect {
	if o.Sealed != nil {
		return o.Sealed.Seen
	}
	return cmp.Or(o.renewedIndex, ExpectAny)
}

// PinJob is a request whose pin exists, but may have no replicas yet.
//
// It is for p2pshare itself, and may change.
type PinJob struct {
	Pinned         // as far as it is known
	Assumed string // a note for the user about how the order was understood; may be empty

	client *Client
	order  PinOrder
	here   pinnedHere
	checks originalChecks
	owned  ownedPin
	before Versions             // what the members had when the name was replaced
	remedy sharereport.Sentence // Remedy with its values
}

func (pn *Pinner) beginPinOfPath(ctx context.Context, group GroupID, req PinOrder) (*PinJob, error) {
	g, err := pn.c.FindKnown(group.String())
	if err != nil {
		return nil, err
	}
	if err := pn.RefuseIfNameSealed(ctx, g, req.Target.Path); err != nil {
		return nil, err
	}
	return pn.BeginPin(ctx, g, req)
}

// BeginPin pins the target. After a success, the caller must close the job.
func (pn *Pinner) BeginPin(ctx context.Context, g Known, req PinOrder) (_ *PinJob, err error) {
	if req.Adopt && g.Follows {
		return nil, pinning.Errorf(ErrInvalid, "this device is not a member of %q, so its copy can't count as a replica", share.Escape(g.Name))
	}
	job := &PinJob{client: pn.c.Client(g.ID), order: req}
	if req.Sealed != nil && req.Target.IsInGroup {
		err = job.repeatSealedPin(ctx)
	} else {
		err = pn.recordAndPin(ctx, g, job)
	}
	if err != nil {
		return nil, err
	}
	if req.Sealed != nil {
		job.Path, job.Shared = req.Sealed.Path, "" // the path of the encrypted files does not help the user
		pn.findOmitted(ctx, job)
	}
	return job, nil
}

// repeatSealedPin updates the pin of sealed files that have not changed.
func (job *PinJob) repeatSealedPin(ctx context.Context) error {
	o := job.order.Target.Content
	o.Replicas, o.Expires = job.order.Replicas, job.order.Expires
	refuse := func(context.Context, Binding) error { return ErrConflict }
	index, _, err := pinName(ctx, job.client, o, job.order.seenIndex(), false, job.order.Replace, refuse)
	job.recordPin(o, index)
	job.owned = newOwnedPin(job.client.group, o.Name, o.ID, "")
	job.Kept, _ = listHeld(ctx, job.client, o.Name) // after an error, the next version reports them
	return err
}

func (pn *Pinner) recordAndPin(ctx context.Context, g Known, job *PinJob) error {
	req := job.order
	target, here, err := pn.prepareTarget(ctx, g, req)
	if err != nil {
		pn.finishRecord(ctx, here, false, err)
		return err
	}
	job.here = here
	o := target.Content
	o.Name = cmp.Or(req.renewedName, o.Name)
	o.Replicas, o.Expires = req.Replicas, req.Expires
	o.Source = pn.c.PinOf(share.Share{}).Source
	if req.Replace && req.MayMeanPath {
		if err := job.checkWithoutPath(ctx, o); err != nil {
			return err
		}
	}
	if req.Adopt {
		pn.c.WillAdopt(o.ID)
	}
	if !req.Brief || !req.Expires.IsZero() {
		job.Expiry = explainExpiry(ctx, job.client, o)
	}
	r := &replacer{pinner: pn, group: g.ID, client: job.client, order: req, here: here, new: version{PinOptions: o}}
	defer r.polls.Wait()
	previous, err := pn.bindName(ctx, job, r)
	if err != nil {
		pn.finishRecord(ctx, here, false, err)
		return r.explainConflict(err)
	}
	if previous != o.ID {
		job.Replaced, job.Listed = previous, target.IsUnlisted
	}
	if !job.Replaced.IsZero() {
		releaseKeptOfLeavers(ctx, job.client, o.Name)
	}
	if req.Adopt {
		if err := pn.c.Adopt(ctx, g.ID, o.ID, o.Kind); err != nil {
			pn.finishRecord(ctx, here, false, nil)
			return err
		}
	}
	if !req.Brief || req.Wait {
		job.readHealth(ctx, job.client, req.Wait)
	}
	job.Replacement = r.describe(ctx)
	if r.versions != nil && !req.Brief {
		job.before = r.versions()
	}
	return nil
}

func explainExpiry(ctx context.Context, cl *Client, o PinOptions) string {
	pins, _, err := cl.PinsOf(ctx, []content.ID{o.ID}, ReadOptions{}, false)
	if err != nil || len(pins) != 1 {
		return ""
	}
	return pinning.ExplainExpiry(pinning.Options(o), pins[0])
}

// bindName gives the name to the new version of r. If the result is unknown, Run looks after the pin.
func (pn *Pinner) bindName(ctx context.Context, job *PinJob, r *replacer) (previous content.ID, _ error) {
	o := r.new.PinOptions
	isSharedHere, _ := pn.cfg.Library.Shares(o.ID) // false after an error
	if isSharedHere {
		r.new.sources = []Peer{pn.self()}
	}
	index, previous, err := pinName(ctx, job.client, o, job.order.seenIndex(), isSharedHere, job.order.Replace, r.protect)
	if isCertainFailure(ctx, err) {
		return previous, err
	}
	r.recordOrigin()
	job.owned = newOwnedPin(r.group, o.Name, o.ID, job.here.path)
	if err != nil && pn.owned.get(job.owned.key()) == nil {
		pn.ownPin(ctx, job.owned, false)
	}
	job.owned.tookName = len(r.result.Kept) > 0
	job.recordPin(o, index)
	return previous, err
}

func (job *PinJob) recordPin(o PinOptions, index uint64) {
	job.Name, job.ID, job.Index = string(o.Name), o.ID, index
	job.Kind = share.Kind(cmp.Or(o.Kind, KindFile).String())
	job.Holders = []Peer{}
	job.Path, job.LeftOut, job.Problems = job.here.path, job.here.leftOut, job.here.problems
	if job.here.anew {
		job.Shared = job.here.path
	}
}

// Complete waits for the replicas if the order asks for that, and judges whether the user can delete the original.
func (job *PinJob) Complete(ctx context.Context) error {
	pn := job.client.c.pinner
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
		job.recordVerdict()
	}
	return nil
}

// readRetention asks which earlier versions stay. Only after the wait for replicas, the members know how much a directory adds.
func (job *PinJob) readRetention(ctx context.Context) {
	if job.Replaced.IsZero() {
		return
	}
	versions, err := job.client.GlanceAtVersions(ctx, share.Name(job.Name))
	if err != nil {
		return // nothing is promised then
	}
	mayBeOld := func(holder Peer) bool { return !slices.Contains(versions.Copying, holder) }
	job.KeepsYear = len(job.Holders) > 0 && !slices.ContainsFunc(job.Holders, mayBeOld)
	job.Cramped = versions.LacksRoom()
	job.Evicted = pinning.ListEvicted(job.before, versions)
}

// Close hands the pin over to Pinner.Run. It must be called even if ctx has ended.
func (job *PinJob) Close(ctx context.Context) {
	pn := job.client.c.pinner
	hasCopies := job.checks.proved != nil && job.checks.proved.Copies > 0
	pn.ownPin(ctx, job.owned, hasCopies)
	pn.finishRecord(ctx, job.here, hasCopies, nil)
}
