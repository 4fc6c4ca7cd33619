package household

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

const (
	exitDiffers     FaultKind = "differs: an exit code"
	questionDiffers FaultKind = "differs: a question"
	sharesDiffer    FaultKind = "differs: the rows of ls"
	filesDiffer     FaultKind = "differs: the files that arrive"
	courseDiffers   FaultKind = "differs: the length of the history"
)

// An outcome is a result that depends neither on the spelling of paths nor on the order of goroutines. It is the fault to report
// if another telling has a different text.
type outcome Fault

// compareTellings tells a history with real names, and again in a world that change has prepared. It returns the second story, with
// the first difference as a fault. If the first story has a fault, it returns that one.
func compareTellings(t *testing.T, seed uint64, tell, change func(*world)) *Story {
	tomorrow := time.Now().Add(24 * time.Hour)
	want := tellForComparison(newWorld(t, seed), tell)
	if len(want.Faults) > 0 {
		return want
	}

	time.Sleep(time.Until(tomorrow)) // both begin at the same time of day
	w := newWorld(t, seed)
	change(w)
	got := tellForComparison(w, tell)
	got.compareOutcomes(want)
	return got
}

func tellForComparison(w *world, tell func(*world)) *Story {
	defer w.switchOffAll()
	w.isCompared = true
	tell(w)
	w.noteOutcome(courseDiffers, nil, "the history ends")
	return w.story
}

// compareOutcomes reports only the first difference, because people make other choices after it.
func (s *Story) compareOutcomes(want *Story) {
	for i, got := range s.outcomes {
		s.Counts["compared outcomes"]++
		if got.text != want.outcomes[i].text {
			got.text += "\nbut with real names: " + want.outcomes[i].text
			s.Faults = slices.Insert(s.Faults, 0, Fault(got))
			return
		}
	}
}

func (w *world) noteOutcome(kind FaultKind, c *command, format string, args ...any) {
	if w.isCompared {
		w.story.outcomes = append(w.story.outcomes, outcome{kind, fmt.Sprintf(format, args...), c, len(w.story.lines)})
	}
}

// noteExit records the result of a command that takes a path. It skips the download of a code, for which receivers may compete.
func (w *world) noteExit(c *command) {
	getsShare := c.verb() == "get" && !slices.ContainsFunc(c.args, codePattern.MatchString)
	switch {
	case !getsShare && !slices.Contains(pathVerbs, c.verb()):
	case c.isRunning():
		w.noteOutcome(exitDiffers, c, "%s of %s keeps running", c.verb(), c.device.name)
	default:
		w.noteOutcome(exitDiffers, c, "%s of %s exits with %d", c.verb(), c.device.name, c.exit)
	}
}

// noteShares records the rows of ls, with the real names of their paths.
func (w *world) noteShares(d *device) {
	if !w.isCompared {
		return
	}

	var rows []string
	for _, r := range readRows(w.arrange(d, "ls", "--json")) {
		rows = append(rows, describeRow(d, r))
	}
	slices.Sort(rows)
	w.noteOutcome(sharesDiffer, d.commands[len(d.commands)-1], "%s lists %q", d.name, rows)
}

func describeRow(d *device, r row) string {
	place := r.Name + " at " + d.relativePath(r.Path)
	if r.Owner != "" { // offers and pins follow edits in the background
		return place + ": no share"
	}

	people := peerIDPattern.FindAllString(r.Scope.To, -1) // each telling has other IDs
	return fmt.Sprintf("%s: %d bytes, --to %d devices, --lan-only %t", place, r.Size, len(people), r.Scope.LANOnly)
}

// noteAudience records the files that the audience of a command has got, except those whose arrival is a matter of timing.
func (w *world) noteAudience(c *command, got files, uncertain map[content]bool) {
	certain := slices.DeleteFunc(slices.Sorted(maps.Values(got)), func(arrived content) bool {
		return uncertain[arrived] || !w.check.disks[c.device].hasEverHad(arrived)
	})
	w.noteOutcome(filesDiffer, c, "the audience of %s gets %q", c.verb(), certain)
}

// noteDisk records the files that a file manager shows.
func (w *world) noteDisk(d *device) {
	shown := d.readFiles()
	maps.DeleteFunc(shown, func(name string, _ content) bool { return isHidden(name) })
	w.noteOutcome(filesDiffer, nil, "%s has %q", d.name, shown)
}
