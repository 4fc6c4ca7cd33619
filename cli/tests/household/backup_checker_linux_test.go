package household

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	differenceUnsaid FaultKind = "untrue: a restore differs from the folder without a word"
	gapUntrue        FaultKind = "untrue: a gap"
	exitUntrue       FaultKind = "untrue: the exit code"
	notCarriedOver   FaultKind = "lost: the last version of a file that can't be read"
)

// These patterns match the lists of paths in the warnings of a restore.
var (
	carriedPattern = regexp.MustCompile(`(?m)has older copies of .*?: (.*)$`)
	changedPattern = regexp.MustCompile(`(?m)may have damaged copies of .*?: (.*)$`)
	missingPattern = regexp.MustCompile(`(?m)lacks what .*?: (.*)$`)
)

// A night is what the folder had during one run.
type night struct {
	began    time.Time
	files    map[string][]fileState // without the ignored ones; a file that was being written has had several states
	troubled paths                  // the files and folders that were busy, unreadable or not mounted
	rules    ignoreRules

	// sources has the last night of a member that is on, and all later ones. The first one's version is certainly within reach.
	sources  []*night
	restored snapshot // what the name has brought after the run
}

// A restoration is what one command has restored.
type restoration struct {
	command *command
	files   snapshot
}

// paths are files and folders inside the pinned folder.
type paths []string

func (p paths) covers(name string) bool {
	return slices.ContainsFunc(p, func(root string) bool { return isWithin(name, root) })
}

func (r restoration) listNamed(patterns ...*regexp.Regexp) (named paths) {
	for _, pattern := range patterns {
		for _, list := range findAll(pattern, r.command.screen.String()) {
			named = append(named, strings.Split(list, ", ")...)
		}
	}
	return named
}

// check compares a restoration with the folder of this night.
func (n *night) check(story *Story, got restoration) {
	c := got.command
	want := exitDone
	if len(got.listNamed(missingPattern)) > 0 {
		want = exitPartial
	}
	if c.exit != want {
		story.fail(exitUntrue, c, "%s exits with %d, want %d", c, c.exit, want)
	}

	for _, name := range got.listNamed(carriedPattern, changedPattern, missingPattern) {
		if !n.troubled.covers(name) || n.rules.covers(name) {
			story.fail(gapUntrue, c, "%s names %s, which could be read, or was deleted or ignored", c, name)
		}
	}

	all := slices.AppendSeq(got.files.sortedPaths(), maps.Keys(n.files))
	slices.Sort(all)
	for _, name := range slices.Compact(all) {
		if fault, what := n.judgeFile(name, got); fault != noFault {
			story.fail(fault, c, "%s: %s %s", c, name, what)
		} else {
			story.Counts["files that "+what]++
		}
	}
}

// judgeFile says what has become of a file of the folder, or of the restoration.
func (n *night) judgeFile(name string, got restoration) (_ FaultKind, what string) {
	state, isRestored := got.files[name]
	_, exists := n.files[name]
	isCarried := got.listNamed(carriedPattern).covers(name)
	isMissing := got.listNamed(missingPattern).covers(name)
	isMarked := got.listNamed(changedPattern).covers(name)

	isInSource := slices.ContainsFunc(n.sources, func(source *night) bool { return source.restored[name] == state })
	isInReach := len(n.sources) > 0 && !slices.ContainsFunc(n.sources, func(source *night) bool { return source.restored[name] == fileState{} })

	switch {
	case isRestored && n.rules.covers(name):
		return leakToGroup, "is restored, although a rule leaves it out"
	case isRestored && slices.Contains(n.files[name], state):
		return noFault, "came back as they were"
	case !n.troubled.covers(name):
		return differenceUnsaid, describeDifference(exists, isRestored) + ", although nothing kept it from being read"
	case isRestored && isCarried && isInSource:
		return noFault, "were carried over"
	case isRestored && isCarried:
		return notCarriedOver, "is not from the newest version that an online member had"
	case exists && isInReach && (!isRestored || isMarked):
		return notCarriedOver, "is missing or marked, although an online member had a version of it"
	case isRestored && isMarked:
		return noFault, "were marked"
	case !isRestored && isMissing:
		return noFault, "were named as missing"
	case !isRestored && isCarried && !slices.Contains(got.listNamed(carriedPattern), name):
		return noFault, "were new in a folder that was carried over"
	}
	return differenceUnsaid, describeDifference(exists, isRestored)
}

func describeDifference(exists, isRestored bool) string {
	switch {
	case !isRestored:
		return "is missing"
	case !exists:
		return "is restored, but was not in the folder"
	}
	return "has other bytes, another mode or another time"
}

// checkPinScreen checks that pin calls a version whole exactly if its restore does.
func checkPinScreen(story *Story, pin *command, got restoration) {
	want := exitDone
	if len(got.listNamed(carriedPattern, changedPattern, missingPattern)) > 0 {
		want = exitPartial
	}

	if pin.exit != want {
		story.fail(exitUntrue, pin, "%s exits with %d, want %d", pin, pin.exit, want)
	}
	if want == exitPartial && strings.Contains(pin.screen.String(), "you can delete") {
		story.fail(deletionAdvised, pin, "%s has made a version with gaps", pin)
	}
}
