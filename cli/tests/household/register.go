package household

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// A register is the checker of the versions of pins. Each version that pins NAME has listed must stay, and come back whole, unless
// one of these rules of the manual lets it go:
//
//   - A person has named it, or has unpinned its name a day ago and not pinned it again.
//   - It was replaced a day ago, has no place on the calendar, and is not the first of its name.
//   - A new version of its own name needs its room, and it is not the first. The pin says so.
//   - Its name is unpinned, and another pin needs its room.
type register struct {
	story     *Story
	capacity  int                 // of each member that stores, in bytes
	storers   int                 // the number of members that store
	folders   map[string]snapshot // what each device has pinned last, by its ID
	histories map[string]*history // by name
}

// A history is what the screens have said about one name.
type history struct {
	name       string
	versions   []*version // those that were complete at the last look, oldest first
	listing    listing    // of the last look
	hasFirst   bool       // a version has been the first, so no other may be
	unpinnedAt time.Time  // zero while the name is pinned
	// wasUndone is true if the name was unpinned, and pinned again within a day.
	wasUndone bool
}

// A version is a content that a name has had.
type version struct {
	versionRow // the newest one
	files      snapshot
	replacedAt time.Time // zero while it is the current one
	isFirst    bool
	isReleased bool // a person has let it go, or its loss was reported
}

// An event is what has happened between two looks.
type event struct {
	blame   FaultKind // of a loss
	command *command  // may be nil
	pinner  *owner    // set if the command is a pin of a folder
	named   *version  // set if the command has unpinned one version
}

func newRegister(story *Story, capacity int) *register {
	return &register{story: story, capacity: capacity, storers: 1, folders: map[string]snapshot{}, histories: map[string]*history{}}
}

func (r *register) findHistory(name string) *history {
	if r.histories[name] == nil {
		r.histories[name] = &history{name: name}
	}
	return r.histories[name]
}

func (r *register) isPinned(name string) bool {
	return r.findHistory(name).listing.findCurrent().Current
}

func (r *register) noteUnpinned(name string, c *command) { r.findHistory(name).unpinnedAt = c.typedAt }

// listKept returns the versions of a name that nobody has unpinned, oldest first.
func (r *register) listKept(name string) []*version {
	return slices.DeleteFunc(slices.Clone(r.findHistory(name).versions), func(v *version) bool { return v.isReleased })
}

func (r *register) hasKeptVersion(name, id string) bool {
	return slices.ContainsFunc(r.listKept(name), func(v *version) bool { return v.ID == id })
}

func (r *register) listAll() (all []*version) {
	for _, name := range slices.Sorted(maps.Keys(r.histories)) {
		all = append(all, r.histories[name].versions...)
	}
	return all
}

// compare checks new listings, which are given by name, against those of the last look.
func (r *register) compare(lists map[string]listing, e event) {
	if e.named != nil && !strings.Contains(e.command.screen.String(), "is also an earlier one, and stays") {
		e.named.isReleased = true
	}

	names := slices.Sorted(maps.Keys(lists))
	var grown []string
	for _, name := range names {
		h := r.findHistory(name)
		h.followUnpin(lists[name])
		if r.addVersions(h, lists[name], e) {
			grown = append(grown, name)
		}
	}

	missing := map[string][]*version{}
	for _, name := range names {
		missing[name] = r.histories[name].takeMissing(lists[name])
	}
	for _, name := range names {
		h := r.histories[name]
		r.checkMissing(h, missing[name], lists[name], e, grown)
		r.checkMarks(h, lists[name], e)
		h.listing = lists[name]
	}
}

// followUnpin notes that an unpinned name was pinned again in time, or that its history has ended.
func (h *history) followUnpin(now listing) {
	switch {
	case h.unpinnedAt.IsZero():
	case time.Since(h.unpinnedAt) >= day:
		for _, v := range h.versions {
			v.isReleased = true
		}
		h.unpinnedAt = time.Time{}
		h.hasFirst = false
		h.wasUndone = false
	case now.findCurrent().Current:
		h.unpinnedAt = time.Time{}
		h.wasUndone = true
	}
}

// addVersions enters what is complete for the first time, and reports whether a member has stored a new version.
func (r *register) addVersions(h *history, now listing, e event) (hasGrown bool) {
	for _, line := range slices.Backward(now.rows) {
		if line.Incomplete {
			continue
		}
		if i := slices.IndexFunc(h.versions, func(v *version) bool { return v.ID == line.ID }); i >= 0 {
			hasGrown = hasGrown || (line.Current && len(line.Copies) > len(h.versions[i].Copies))
			continue
		}

		v := &version{versionRow: line, files: r.folders[line.By], isFirst: !h.hasFirst}
		h.versions = append(h.versions, v)
		h.hasFirst = true
		hasGrown = true
		r.story.Counts["versions"]++

		if e.pinner != nil && !v.isFirst && strings.Contains(e.command.screen.String(), "you can delete") {
			r.story.fail(deletionAdvised, e.command, "%s advises deleting the files of %s", e.command, v)
		}
	}
	return hasGrown
}

// takeMissing removes the versions that are no longer complete and returns them. It updates the others.
func (h *history) takeMissing(now listing) (missing []*version) {
	var left []*version
	for _, v := range h.versions {
		line, found := now.findComplete(v.ID)
		switch {
		case line.Current:
			v.replacedAt = time.Time{}
		case v.replacedAt.IsZero() && h.listing.command != nil:
			v.replacedAt = h.listing.command.typedAt // the earliest possible time
		}

		if found {
			v.versionRow = line
			left = append(left, v)
		} else {
			missing = append(missing, v)
		}
	}
	h.versions = left
	return missing
}

// checkMissing looks for the rule that has let each version go. grown has the names with a new version.
func (r *register) checkMissing(h *history, missing []*version, now listing, e event, grown []string) {
	var displaced []*version
	for _, v := range missing {
		isRoomNeeded := len(grown) > 0 && !r.fits(append(r.listAll(), missing...))
		switch {
		case v.isReleased:
			r.story.Counts["versions that a person let go"]++
		case h.mayThin(v, now, time.Now()):
			r.story.Counts["versions that were thinned"]++
		case (isRoomNeeded || r.isAnyPinWaiting()) && !h.unpinnedAt.IsZero():
			r.story.Counts["unpinned versions that went for room"]++
		case isRoomNeeded && slices.Contains(grown, h.name) && !v.isFirst:
			displaced = append(displaced, v)
		default:
			r.story.fail(h.classifyLoss(v, e), e.findScreen(now), "%s is gone", v)
		}
	}
	if slices.Contains(grown, h.name) {
		r.checkDisplaced(h, displaced, e)
	}
}

// isAnyPinWaiting reports whether a pin had no copy at the last look. Members make room for it, even if its device is off.
func (r *register) isAnyPinWaiting() bool {
	for _, h := range r.histories {
		if h.listing.findCurrent().Incomplete {
			return true
		}
	}
	return false
}

// mayThin reports whether the calendar lets a version go at some time.
func (h *history) mayThin(v *version, now listing, at time.Time) bool {
	if v.isFirst || v.replacedAt.IsZero() || at.Sub(v.replacedAt) < day {
		return false
	}
	rows := slices.DeleteFunc(slices.Concat(h.listing.rows, now.rows), func(r versionRow) bool { return r.Incomplete })
	return !slices.ContainsFunc(rows, func(r versionRow) bool { return r.ID == v.ID && isOnCalendar(r, rows) })
}

// classifyLoss names the likely cause of a missing version.
func (h *history) classifyLoss(v *version, e event) FaultKind {
	switch {
	case e.blame == lostToCalendar && v.isFirst:
		return firstThinned
	case e.blame != lostToPin:
		return e.blame
	case e.pinner.folder != h.name:
		return lostToOtherName
	case e.command.exit != exitDone:
		return lostToFailedPin
	}
	return lostToPin
}

// findScreen returns the command whose screen explains most about an event.
func (e event) findScreen(now listing) *command {
	if e.command != nil {
		return e.command
	}
	return now.command
}

// checkMarks checks what a listing says about the versions that are still there.
func (r *register) checkMarks(h *history, now listing, e event) {
	for _, v := range r.listKept(h.name) {
		isDoomed := v.Leaving && h.unpinnedAt.IsZero() && !h.mayThin(v, now, time.Now().Add(day))
		if isDoomed {
			kind := e.blame
			if h.wasUndone && e.named == nil {
				kind = lostAfterUndo
			}
			r.story.fail(kind, e.findScreen(now), "%s is said to go within a day", v)
			v.isReleased = true
		} else if v.First != v.isFirst && h.unpinnedAt.IsZero() {
			r.story.fail(firstUntrue, now.command, "%s is marked as the first: %t", v, v.First)
		}
	}

	if e.named != nil && strings.Contains(e.named.What, "/"+h.name+"#") {
		r.checkUnpinnedVersion(h, now, e)
	}
}

// checkUnpinnedVersion checks that unpin NAME#ID has done what it was told.
func (r *register) checkUnpinnedVersion(h *history, now listing, e event) {
	c := e.command
	r.story.Counts["versions that were unpinned"]++
	if _, isListed := now.findComplete(e.named.ID); isListed && slices.Contains(c.args, "--now") {
		r.story.fail(unpinIgnored, c, "%s is still listed after %s", e.named, c)
	}

	want := h.listing.findCurrent()
	if want.ID == e.named.ID {
		want = h.findNewestKept(e.named)
		if !newCurrentPattern.MatchString(c.screen.String()) {
			r.story.fail(currentWrong, c, "%s does not say which version is the current one", c)
		}
	}
	if got := now.findCurrent(); got.ID != want.ID && !want.Incomplete {
		r.story.fail(currentWrong, c, "after %s, the current version is %s, want %s", c, got, want)
	}
}

// findNewestKept returns the first row of the last look whose version is still wanted, and is not the named one.
func (h *history) findNewestKept(named *version) versionRow {
	for _, line := range h.listing.rows {
		if slices.ContainsFunc(h.versions, func(v *version) bool { return v.ID == line.ID && v != named && !v.isReleased }) {
			return line
		}
	}
	return versionRow{}
}

// checkDownload checks what a command has saved for a version.
func (r *register) checkDownload(c *command, v *version, saved []string) {
	if c.exit != exitDone || len(saved) != 1 {
		r.story.fail(versionBroken, c, "%s is listed, but %s fails", v, c)
		return
	}
	if got := takeSnapshot(saved[0]); !got.equals(v.files) {
		r.story.fail(versionBroken, c, "%s brings %s instead of %s", c, got.describeBeside(v.files), v.files.describeBeside(got))
		return
	}
	r.story.Counts["versions that came back"]++
}
