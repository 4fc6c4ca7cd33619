package household

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"
)

var (
	// displacedPattern matches the short ID in a warning of pin about a version that goes for room.
	displacedPattern = regexp.MustCompile(`(?m)^warning: to make room for this version, .* \(([0-9a-f]+)\)`)
	// displacedSealedPattern matches the date in that warning if it has no ID, as for a sealed version.
	displacedSealedPattern = regexp.MustCompile(`(?m)^warning: to make room for this version, .* the version of \w+ ([\d :-]+) of `)
	// newCurrentPattern matches the line in which unpin says which version has become the current one.
	newCurrentPattern = regexp.MustCompile(`(?m)^current\b.*`)
)

// A listing is what pins NAME --json has printed.
type listing struct {
	command *command
	rows    []versionRow // newest first; a version that was pinned twice may have two
}

// A versionRow is a line of a listing.
type versionRow struct {
	ID, What, By                        string
	Date                                time.Time
	Copies                              []string
	Size                                int
	Current, Incomplete, Leaving, First bool
	Sealed                              *struct{}
}

func (w *world) listName(d *device, name string) listing {
	c := d.start(strings.NewReader(""), "pins", name, "--json")
	w.story.keepScreen(c)
	w.await(c)
	if c.isRunning() || (c.exit != exitDone && c.exit != exitNotFound) {
		w.story.fail(commandFails, c, "%s fails", c)
	}
	return readListing(c)
}

func readListing(c *command) listing {
	l := listing{command: c}
	for line := range strings.Lines(c.screen.String()) {
		var r versionRow
		if json.Unmarshal([]byte(line), &r) == nil && r.ID != "" {
			l.rows = append(l.rows, r)
		}
	}
	return l
}

// findComplete returns the newest row of a version, if members have all of it.
func (l listing) findComplete(id string) (_ versionRow, found bool) {
	i := slices.IndexFunc(l.rows, func(r versionRow) bool { return r.ID == id && !r.Incomplete })
	if i < 0 {
		return versionRow{}, false
	}
	return l.rows[i], true
}

// findCurrent returns the zero value if the name is not pinned.
func (l listing) findCurrent() versionRow {
	if i := slices.IndexFunc(l.rows, func(r versionRow) bool { return r.Current }); i >= 0 {
		return l.rows[i]
	}
	return versionRow{}
}

// hasShortID reports whether a screen means this version with some digits. A sealed version has two IDs.
func (r versionRow) hasShortID(digits string) bool {
	return strings.HasPrefix(strings.TrimPrefix(r.ID, "b3:"), digits) || strings.Contains(r.What, "#"+digits)
}

// hasDate reports whether a screen means this version with a date.
func (r versionRow) hasDate(text string) bool {
	return r.Date.Local().Format("2006-01-02 15:04") == text
}

func (r versionRow) String() string {
	return r.What + " of " + r.Date.UTC().Format("Monday 2006-01-02 15:04:05 MST")
}
