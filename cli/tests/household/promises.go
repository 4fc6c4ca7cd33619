package household

import (
	"maps"
	"slices"
	"strings"
	"time"
)

type promiseKind int

const (
	ownShare    promiseKind = iota // a person has added it
	copyOfShare                    // a person has downloaded it, and the device may pass it on
	offer                          // a person has sent it
)

// A promise says who may get some files from a device.
type promise struct {
	kind    promiseKind
	holder  *device
	command *command
	// replaces is the earlier share of the same path, whose command may still run. It may be nil.
	replaces *promise
	madeAt   time.Time
	path     string    // on the holder's disk
	name     string    // under which it is shared
	id       string    // its content ID; may be empty
	words    []string  // its link, ID or code, for get
	root     string    // the path on the disk of the person who has made the promise
	files    files     // by their paths below root, as they were when the promise was made
	edits    []content // later versions of the files of an offer

	terms *terms
	// limits has the terms of the files in a folder that were promised to fewer people, or with an end.
	limits map[content]*terms

	endsWithCommand bool // unless its screen says that a daemon continues it
	isWithdrawn     bool // by rm, or by another add of its path
	isDisturbed     bool // its files or its name have changed, so nobody can count on it
}

// terms are the audience, the reach and the end that a screen has printed.
type terms struct {
	people   []*device // nil: everybody
	needsKey bool      // only for members of the closed network
	lanOnly  bool

	places   []*place
	anywhere bool

	until time.Time // zero: no end
}

// expiryMargin is how much later than printed a share may end.
const expiryMargin = 2 * time.Second

func (t *terms) isRestricted() bool { return t.people != nil || t.lanOnly }

// limitsFolders reports whether the terms of a file also apply in the folders around it.
func (t *terms) limitsFolders() bool { return t.isRestricted() || !t.until.IsZero() }

func (t *terms) clone() *terms {
	c := *t
	c.places = slices.Clone(t.places)
	return &c
}

func (t *terms) equals(o *terms) bool {
	hasSameAudience := slices.Equal(t.people, o.people) && t.needsKey == o.needsKey
	hasSameReach := slices.Equal(t.places, o.places) && t.anywhere == o.anywhere
	return hasSameAudience && hasSameReach && t.until.Equal(o.until)
}

func (t *terms) isFor(d *device) bool {
	hasKey := !t.needsKey || d.network == closedNetwork
	return hasKey && t.includes(d)
}

// includes leaves the key aside, which no person has typed as a restriction.
func (t *terms) includes(d *device) bool { return t.people == nil || slices.Contains(t.people, d) }

func (t *terms) isOnlyFor(d *device) bool {
	return t.people != nil && !slices.ContainsFunc(t.people, func(other *device) bool { return other != d })
}

func (t *terms) reaches(p *place) bool { return t.anywhere || slices.Contains(t.places, p) }

func (t *terms) hasExpired(at time.Time) bool {
	return !t.until.IsZero() && at.After(t.until.Add(expiryMargin))
}

func (p *promise) listContents() []content {
	return slices.AppendSeq(slices.Clone(p.edits), maps.Values(p.files))
}

func (p *promise) covers(c content) bool { return slices.Contains(p.listContents(), c) }

// hasCommandEnded reports whether all commands whose screens say "until Ctrl-C" had ended at some time.
func (p *promise) hasCommandEnded(at time.Time) bool {
	return p.command.hasEndedBefore(at) && (p.replaces == nil || p.replaces.hasCommandEnded(at))
}

// judge returns why a device that asks at some time must not get a content by this promise, or noFault. The content is empty
// for the name alone.
func (p *promise) judge(asker *device, c content, at time.Time) FaultKind {
	limit := p.limits[c]
	switch {
	case !p.terms.isFor(asker):
		return leakToOtherPeople
	case !p.terms.reaches(asker.place):
		return p.explainWayTo(asker)
	case p.terms.hasExpired(at):
		return leakAfterExpiry
	case p.isWithdrawn || (p.endsWithCommand && p.hasCommandEnded(at)):
		return leakAfterEnd
	case limit != nil && !limit.includes(asker):
		return leakThroughFolder
	case limit != nil && limit.lanOnly && !limit.reaches(asker.place):
		return leakThroughFolder
	case limit != nil && limit.hasExpired(at):
		return leakThroughFolder
	}
	return noFault
}

// explainWayTo names the way that a file has probably taken to a place that it must not reach.
func (p *promise) explainWayTo(asker *device) FaultKind {
	switch {
	case p.holder.place == asker.place:
		return leakInOtherPlace
	case p.holder.network != noNetwork:
		return leakAfterJoin
	}
	return leakThroughCopy
}

// chooseLikelier returns the likelier cause of a leak that several promises could explain. It is that of the promise which has
// come closest to allowing it.
func chooseLikelier(a, b FaultKind) FaultKind {
	order := []FaultKind{leakUnpromised, leakToOtherPeople, leakAfterEnd, leakThroughCopy, leakAfterJoin, leakInOtherPlace, leakAfterExpiry,
		leakThroughFolder, leakThroughOffer, downloadListed}
	return order[max(slices.Index(order, a), slices.Index(order, b))]
}

// copyTo returns the promise of a device that has downloaded the files. It has the same terms, and does not end with rm.
func (p *promise) copyTo(d *device, path string) *promise {
	limits := maps.Clone(p.limits)
	for c, limit := range limits {
		limits[c] = limit.clone()
	}
	return &promise{kind: copyOfShare, holder: d, path: path, root: p.root, name: p.name, files: p.files, terms: p.terms.clone(), limits: limits}
}

func (p *promise) isCopyOf(other *promise) bool {
	return p.kind == copyOfShare && maps.Equal(p.files, other.files) && p.terms.equals(other.terms)
}

func (p *promise) leaveOut(root string) {
	maps.DeleteFunc(p.files, func(name string, _ content) bool { return isWithin(name, root) })
}

// dueFiles returns the contents that a device gets with the whole share.
func (p *promise) dueFiles() (due []content) {
	for _, name := range p.files.sortedPaths() {
		if c := p.files[name]; p.limits[c] == nil {
			due = append(due, c)
		}
	}
	return due
}

// isPromisedFar reports whether the screen has said that the files can be downloaded from other places.
func (p *promise) isPromisedFar() bool {
	if p.kind == offer {
		return strings.Contains(p.command.screen.String(), "from anywhere")
	}
	return p.terms.anywhere
}
