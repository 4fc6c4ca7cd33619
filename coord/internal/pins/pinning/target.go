package pinning

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// This file turns the target of a request into the content that the group is to keep.

// prepareTarget returns a target with a content. The caller must pass the record to finishRecord, also after an error.
func (pn *Pinner) prepareTarget(ctx context.Context, g report.Known, order Order) (Target, pathRecord, error) {
	t := order.Target
	if t.Path != "" {
		return pn.recordForPin(ctx, g, order, t.Path)
	}

	if t.IsInGroup && order.Replace {
		cl := pn.groups.Client(g.ID)
		t.Content = underMainName(ctx, cl, t.Content)
	}
	err := pn.chooseHiddenOfContent(ctx, g, order, &t)
	return t, pathRecord{}, err
}

// checkWithoutPath is for a request that replaces a name, and has found no path of that name. A nightly job whose folder is gone
// must not look like a success, so the request has to change the pin.
func (job *Job) checkWithoutPath(ctx context.Context, o PinOptions) error {
	pins, err := job.client.PinsOf(ctx, []content.ID{o.ID}, wire.ReadFresh)
	if err != nil || len(pins) == 0 || !slices.Contains(pins[0].Names, string(o.Name)) {
		return err
	}

	origin := job.pinner.origins.read(ownedKey{job.client.GroupID(), o.Name.Lookup()}).LastPath()
	isOriginGone := origin != "" && isMissing(origin)
	end := pins[0].Expiry()
	postponesEnd := !end.IsZero() && o.Expires.After(end)
	if isOriginGone && postponesEnd {
		o.Expires = end // a job with --expire asks for a later end each night, so that is no change
	}

	missing := fmt.Sprintf("there is no file or folder %q here", share.Escape(string(o.Name)))
	if job.order.Adopt || ChangesTerms(o, pins[0]) {
		job.Assumed = missing + ", so the group keeps the version that it has"
		return nil
	}
	return Errorf(share.ErrNotFound, "%s, so nothing new was pinned", missing).
		WithHint("check its path, and that its disk is mounted; for the version that the group has, leave out --replace")
}

// TargetOf returns the content of a share as a target, or an error if only some peers may download it.
func (pn *Pinner) TargetOf(sh share.Share) (Target, error) {
	return Target{Content: pn.describeForPin(sh), IsUnlisted: isUnlisted(sh.Scope)}, pn.checkPinnable(sh)
}

func (pn *Pinner) describeForPin(sh share.Share) PinOptions {
	o := pn.groups.PinOf(sh)
	if !IsSealed(string(o.Name)) { // its head has the times and modes
		o.Original = pn.cfg.Library.OriginalOf(sh)
	}
	return o
}

// isUnlisted reports whether peers find something by its exact name, but not in lists.
func isUnlisted(scope share.Scope) bool { return scope.Unlisted && !scope.ByID }

// checkPinnable returns an error if only some peers may download a share. Members might not be among them, and would
// serve the share to everybody who knows its ID.
func (pn *Pinner) checkPinnable(sh share.Share) error {
	if sh.HeldBack != "" {
		return pn.restrictedShareError(share.Escape(string(sh.Name))+" belongs to another closed network", sh.Path)
	}
	if sh.SuspendedBy != "" {
		return pn.restrictedShareError(share.Escape(string(sh.Name))+" has files that are restricted as "+share.Escape(sh.SuspendedBy), sh.Path)
	}
	if sh.Scope.To == "" && !sh.Scope.LANOnly {
		return nil
	}

	who := sh.Scope.Who()
	if pn.cfg.Library.Kept(sh.Scope) {
		who = "you only"
	}
	return pn.restrictedShareError(share.Escape(string(sh.Name))+" is shared with "+who, sh.Path)
}

// restrictedShareError offers to publish only a single file, because the user may not know all that a directory contains.
func (pn *Pinner) restrictedShareError(why, path string) error {
	hint := "--sealed keeps it private"
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		hint += "; to pin it anyway, share it with everybody first: p2pshare add " + pn.cfg.Quote(path) + " --drop-restrictions"
	}
	return Errorf(share.ErrRefused, "%s, but group members serve pinned files to everybody who has the ID", why).WithHint("%s", hint).OfKind("pin_for_few")
}

// pathRecord is the record that a pin request has made. The zero value means that there is none.
type pathRecord struct {
	owner    sharereport.Owner
	group    report.GroupID
	path     string
	anew     bool            // no share of the path has this version
	leftOut  int64           // number of files that could not be recorded as they are
	problems []share.Problem // the first of them
	warnings []share.Message

	hiddenReason HiddenReason

	isPatched  bool         // it has private copies or earlier versions in place of some files
	restless   []share.Path // the files among leftOut that kept changing before the members could copy them
	downloaded content.ID   // content that was downloaded to the path; zero: none, or unknown
}

// recordForPin records path as it is now. The caller must pass the result to finishRecord, also after an error.
func (pn *Pinner) recordForPin(ctx context.Context, g report.Known, order Order, path string) (Target, pathRecord, error) {
	shared, _ := pn.records.Find(sharereport.Owner{}, pn.cfg.Library.PathOfShare(path)) // Make reports an error
	strictest, _ := pn.cfg.Library.FindShareAt(path)
	strictest.SuspendedBy = "" // the pin reads the path itself, with all of its rules
	if err := pn.checkPinnable(strictest); err != nil {
		return Target{}, pathRecord{}, err
	}

	here := pathRecord{
		owner: sharereport.Owner{Kind: sharereport.OwnerPin, ID: rand.Text(), Group: g.ID.String()},
		group: g.ID,
		path:  filepath.Clean(path),
	}
	if !pn.cfg.Library.IsPublisherOf(shared) {
		here.downloaded = shared.ID
		shared.Name = order.Target.Name // a download does not name the pin of its path
	}
	pn.running.paths.Store(here.owner, here.path)

	hidden, err := pn.chooseHiddenOfPath(ctx, g, order, path, shared)
	if err != nil {
		return Target{}, here, err
	}
	here.hiddenReason = hidden.Reason

	backup := pn.BackupOf(g.ID, order.Target.Name, path)
	backup.Busy = slices.Clone(order.busy)
	now, warnings, err := pn.records.MakeForPin(ctx, here.owner, path, hidden.IsIncluded, backup)
	if errors.Is(err, share.ErrRefused) {
		err = pn.restrictedShareError(err.Error(), path)
	}
	if err != nil {
		return Target{}, here, err
	}

	here.path = now.Path // a download is pinned under the spelling of its record
	pn.running.paths.Store(here.owner, here.path)

	now.Name = cmp.Or(order.Target.Name, now.Name)
	here.anew = now.ID != shared.ID
	here.leftOut = now.ProblemCount
	here.problems = now.Problems
	here.warnings = warnings
	here.restless = order.busy
	_, here.isPatched = pn.records.PatchOf(now)
	return Target{Content: hidden.storeIn(pn.describeForPin(now)), IsUnlisted: isUnlisted(shared.Scope)}, here, nil
}

// RefuseIfNameSealed returns an error if the owner has a sealed pin with the same base name as what. This check keeps members
// from reading the next version if the user forgets the flag --sealed.
func (pn *Pinner) RefuseIfNameSealed(ctx context.Context, g report.Known, what string) error {
	name, err := share.ParseName(filepath.Base(what))
	if err != nil || pn.cfg.Sealed == nil || !pn.cfg.Sealed.HasOwn(ctx, g.Name, name) {
		return nil
	}

	text := share.Escape(string(name))
	return Errorf(share.ErrRefused, "%s is encrypted in %s, and members could read it if it is pinned without --sealed", text, share.Escape(g.Name)).WithKey("error.is_sealed", nil).
		WithHint("add --sealed; if members may read it, run p2pshare unpin %s first", pn.cfg.Quote(string(name)))
}
