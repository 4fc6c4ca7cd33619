package pinning

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// This file collects the facts from which JudgeReplacement judges a new version of a name, and takes the precautions.

// replaceWait is how long a sleeping member may delay a new version.
const replaceWait = 1500 * time.Millisecond

// replacer protects the versions that one request replaces.
type replacer struct {
	pinner *Pinner
	group  report.GroupID
	client Client
	order  Order
	here   pathRecord
	new    version

	polls    sync.WaitGroup
	versions func() report.Versions // waits for the members' answers; nil until protect is called
	other    *otherFolder           // set by collectFacts; nil: there is none
	result   report.Replacement
}

// protect is called before the name moves away from the binding b.
func (r *replacer) protect(ctx context.Context, b report.Binding) error {
	r.askForVersions(ctx)

	current, err := readBoundVersion(ctx, r.client, r.new.Name, b)
	if err != nil {
		return err
	}
	facts, err := r.collectFacts(ctx, b, current)
	if err != nil {
		return err
	}

	precautions := JudgeReplacement(facts)
	if precautions.Objection == EmptyDir {
		return r.explainEmpty()
	}

	r.result = report.Replacement{Changes: facts.Changes}
	for _, device := range precautions.KeepFor {
		kept, err := r.pinner.keepForDevice(ctx, r.client, r.chooseVersionToKeep(ctx, current, device), device)
		if err != nil {
			return err
		}
		r.result.Kept = append(r.result.Kept, kept)
	}

	if r.other == nil {
		return nil
	}
	r.result.Kept = append(r.result.Kept, report.KeptVersion{Name: string(r.other.second), ID: r.other.ID, Path: r.other.path})
	return pinUnderSecondName(ctx, r.client, r.other.version, r.other.second)
}

// chooseVersionToKeep returns the current version, unless its device was removed before that got a copy. It will never get one, so
// the device's last complete version stays instead.
func (r *replacer) chooseVersionToKeep(ctx context.Context, current version, device report.Peer) version {
	if current.hasCopies {
		return current
	}

	members, err := r.client.Members(ctx, wire.ReadStale)
	if err != nil || slices.ContainsFunc(members, func(m report.Member) bool { return m.Peer == device }) {
		return current
	}

	if complete, found := FindLastComplete(r.versions(), device); found {
		return describeEarlier(complete, current)
	}
	return current
}

// askForVersions asks the members while the request goes on. A brief request asks only if it needs the answer.
func (r *replacer) askForVersions(ctx context.Context) {
	ask := sync.OnceValue(func() report.Versions {
		ctx, cancel := context.WithTimeout(ctx, replaceWait)
		defer cancel()
		versions, _ := r.client.Versions(ctx, r.new.Name) // without an answer, nothing is promised
		return versions
	})

	if !r.order.Brief {
		r.polls.Go(func() { ask() })
	}
	r.versions = func() report.Versions {
		r.polls.Wait() // waiting inside ask would stop the virtual time of tests
		return ask()
	}
}

func (r *replacer) collectFacts(ctx context.Context, b report.Binding, current version) (f Replacement, err error) {
	pn := r.pinner
	second, _ := ParseSecondName(b.Name)
	if second.IsKept() && !second.IsKeptFor(pn.self) {
		return f, Errorf(share.ErrRefused, "%q is the last version of another device", share.Escape(b.Name)).WithHint("pin yours with another --name")
	}

	f = Replacement{CurrentSize: current.Size, AllowsEmpty: r.order.AllowEmpty}
	others, isBaseOwn := pn.listOtherPinners(ctx, r.client, b)
	f.Others = slices.DeleteFunc(others, r.client.HasLeft)
	f.IsEditedDownload = len(f.Others) > 0 && r.isEditedDownload(ctx, b, current)

	base := current
	switch {
	case f.IsEditedDownload:
		isBaseOwn = true
	case !isBaseOwn:
		kept, found, err := findKept(ctx, r.client, current.Name, pn.self)
		if err != nil {
			return f, err
		}
		if found {
			base = kept.version
			isBaseOwn = true
		}
	}

	if len(r.new.sources) == 0 { // the name may go back to an earlier version
		r.new.sources = ListCopies(r.versions(), r.new.ID)
	}

	r.other = nil
	var ofSamePath version
	if isBaseOwn && !f.IsEditedDownload {
		r.other, ofSamePath, err = r.findOtherFolder(ctx, base)
		if err != nil {
			return f, err
		}
	}

	switch {
	case !ofSamePath.ID.IsZero():
		base = ofSamePath
	case r.other != nil:
		base = current
	case isBaseOwn && !base.hasCopies:
		if complete, found := FindLastComplete(r.versions(), pn.self); found {
			base = describeEarlier(complete, current)
		}
	}

	if sealed := r.order.Sealed; sealed != nil && base.ID == sealed.Earlier {
		base.files = sealed.EarlierFiles
	}

	var files Inventory
	f.Difference, files = pn.compareVersions(ctx, base, r.new)
	f.IsEmptyDir = files != nil && len(files) == 0
	f.IsBaseCurrent = base.ID == current.ID
	return f, ctx.Err()
}

// isEditedDownload reports whether the current version was downloaded to the path of the request. The share of a download
// shows that until it is replaced. The activity list shows it for longer, but has no content IDs.
func (r *replacer) isEditedDownload(ctx context.Context, b report.Binding, current version) bool {
	path := r.pathForUser()
	if path == "" {
		return false
	}
	if r.here.downloaded == current.ID {
		return true
	}

	files, err := r.pinner.openVersion(ctx, current)
	if err != nil {
		return false
	}
	rows, _ := r.pinner.cfg.Library.Activity(ctx, 0) // without them, the version is kept
	return slices.ContainsFunc(rows, func(row share.Activity) bool {
		isDownload := row.Action == share.ActivityDownload && row.Outcome == share.OutcomeDone && len(row.Items) == 1
		isOfVersion := row.Size == files.Size && row.Time.UnixMilli() >= b.At
		return isDownload && isOfVersion && row.Items[0].Path == path && row.Items[0].Name == string(files.Name)
	})
}

// pathForUser is empty if the request has no file on this device.
func (r *replacer) pathForUser() string {
	if r.order.Sealed != nil {
		return r.order.Sealed.Path
	}
	return r.here.path
}

func (r *replacer) nameForUser() string {
	if r.order.Sealed != nil {
		return string(r.order.Sealed.Head.Name)
	}
	return string(r.new.Name)
}

func (r *replacer) explainEmpty() error {
	return Errorf(share.ErrRefused, "%s has no files to pin, but the group's version has some", share.Escape(cmp.Or(r.pathForUser(), r.nameForUser()))).
		WithHint("check that its disk is mounted; if it is meant to be empty, add --allow-empty").OfKind(kindEmpty)
}

func (pn *Pinner) describeOwner(owner report.Peer) sharereport.Sentence {
	if owner == "" {
		return sharereport.Sentencef("a device that is no member")
	}
	return pn.peerDisplayName(owner)
}

func (pn *Pinner) ownerValues(owner report.Peer) share.Values {
	return share.Values{"peer": string(owner), "device": cmp.Or(share.Escape(pn.aliasOf(owner)), pn.describeOwner(owner).String())}
}

// describe is called when the name has the content of the request. It returns the second names even if the content is not new.
func (r *replacer) describe(ctx context.Context) report.Replacement {
	result := r.result
	if r.new.Name == "" || (r.order.Brief && r.versions == nil) {
		return result
	}

	result.Kept = append(result.Kept, releaseIfCurrent(ctx, r.client, r.new.Name, r.new.ID)...)
	if r.versions != nil && !r.order.Brief {
		versions := r.versions()
		result.KeepsVersions = MayPromiseVersions(versions)
		result.Outdated = versions.Outdated
	}
	return result
}
