package household

import (
	"slices"
	"strings"
)

// The most that a member may need beyond the bytes of the files, because a disk stores whole blocks.
const (
	fileOverhead    = 5 << 10
	versionOverhead = 4 * fileOverhead // for its lists
)

// fits reports whether a member surely has room for some versions. They share equal files, unless they are sealed.
func (r *register) fits(versions []*version) bool {
	bytes := versionOverhead * len(versions)
	isCounted := map[content]bool{}
	for _, v := range versions {
		if v.Sealed != nil {
			bytes += v.Size
			continue
		}
		for _, file := range v.files {
			if !isCounted[file.content] {
				bytes += len(file.content) + fileOverhead
			}
			isCounted[file.content] = true
		}
	}
	return bytes <= r.capacity
}

// checkDisplaced checks versions that went for a new one of their name: no more than needed, and each with a warning.
func (r *register) checkDisplaced(h *history, displaced []*version, e event) {
	r.story.Counts["versions that were displaced"] += len(displaced)
	isByThisPin := e.pinner != nil && e.pinner.folder == h.name && e.command.exit == exitDone
	if !isByThisPin { // members have copied a pin after its command had given up
		return
	}

	c := e.command
	warned := findAll(displacedPattern, c.screen.String())
	warnedSealed := findAll(displacedSealedPattern, c.screen.String())
	for _, v := range displaced {
		if r.fits(append(r.listAll(), v)) {
			r.story.fail(displacedNeedlessly, c, "%s has displaced %s, for which there is room", c, v)
		}

		isNamedByDate := func(row versionRow) bool { return row.ID == v.ID && slices.ContainsFunc(warnedSealed, row.hasDate) }
		if !slices.ContainsFunc(warned, v.hasShortID) && !slices.ContainsFunc(h.listing.rows, isNamedByDate) {
			r.story.fail(displacedSilently, c, "%s does not say that %s goes", c, v)
		}
	}

	for _, v := range r.listAll() {
		if slices.ContainsFunc(warned, v.hasShortID) && len(v.Copies) >= r.storers {
			r.story.fail(displacedSilently, c, "%s says that %s goes, but all members still have it", c, v)
		}
	}
}

// checkPinResult checks that a pin has failed only for versions that it may not displace, and names their owner. Call it before
// the next look, and only while disks and capacities are as usual.
func (r *register) checkPinResult(e event) {
	c := e.command
	if c.exit == exitDone {
		return
	}
	r.story.Counts["pins that failed"]++

	own := r.findHistory(e.pinner.folder)
	needed := append(own.listIndispensable(e.pinner), r.describeNewVersion(e.pinner))
	for _, h := range r.histories {
		if h == own || !h.unpinnedAt.IsZero() {
			continue
		}
		isInTheWay := len(h.versions) > 1 && r.fits(append(h.listCurrent(), needed...))
		needed = append(needed, h.versions...)
		if isInTheWay && !r.fits(needed) && !strings.Contains(c.screen.String(), "earlier versions of") {
			r.story.fail(remedyMissing, c, "%s does not say whose versions take the room, such as those of %s", c, h.name)
		}
	}

	if r.fits(needed) {
		r.story.fail(pinRefused, c, "%s fails, although it fits beside all that must stay", c)
	}
}

// listIndispensable returns the versions that an owner's pin may not displace: the first, and those that may have a second name.
func (h *history) listIndispensable(o *owner) []*version {
	if slices.ContainsFunc(h.versions, func(v *version) bool { return v.By != o.laptop.id }) {
		return slices.Clone(h.versions)
	}
	return slices.DeleteFunc(slices.Clone(h.versions), func(v *version) bool { return !v.isFirst })
}

func (h *history) listCurrent() []*version {
	return slices.DeleteFunc(slices.Clone(h.versions), func(v *version) bool { return !v.Current })
}

// describeNewVersion returns what an owner has just tried to pin, as far as it matters for room.
func (r *register) describeNewVersion(o *owner) *version {
	v := &version{files: r.folders[o.laptop.id]}
	if o.isSealing() {
		v.Sealed = &struct{}{}
		for _, file := range v.files {
			v.Size += len(file.content) * 110 / 100
		}
	}
	return v
}
