package household

import (
	"fmt"
	"maps"
	"slices"
)

// A handout says what the audience of one add, send, serve-link or pin gets. It follows from that command's own line and from the
// disk. Other commands change it only by a restriction that the person has typed, or by rm.
type handout struct {
	command *command
	number  int    // tells equal commands apart in the story
	word    string // the code, the ID in the inbox, or the link of serve-link
	// due has the files that must arrive. tolerated has those that may, such as the version before an edit.
	due       files
	tolerated map[content]bool
	// excluded has the paths that a stated restriction keeps out, also in later versions.
	excluded []string
	// followsEdits is true for an offer, and for a pin until it has a copy.
	followsEdits bool
	isEdited     bool // one of its files was edited or deleted
	hasEnded     bool
	mayHaveEnded bool
}

// newHandout returns what a command gives out if it is the only one. present has the files at its path, including hidden ones.
func newHandout(c *command, present files) *handout {
	h := &handout{command: c, due: present, tolerated: map[content]bool{}, followsEdits: c.verb() == "send" || c.verb() == "pin"}
	if c.verb() != "send" && c.verb() != "pin" && !slices.Contains(c.args, "--hidden") {
		maps.DeleteFunc(h.due, func(name string, _ content) bool { return isHidden(name) })
	}
	if excluded := c.flagValue("--exclude"); excluded != "" {
		h.exclude(excluded)
	}
	return h
}

func (h *handout) String() string { return fmt.Sprintf("handout %d (%s)", h.number, h.command) }

// exclude notes that the files at a path must not arrive.
func (h *handout) exclude(root string) {
	h.excluded = append(h.excluded, root)
	maps.DeleteFunc(h.due, func(name string, _ content) bool { return isWithin(name, root) })
}

// waive notes that the files at a path may or may not arrive.
func (h *handout) waive(root string) {
	for name, c := range h.due {
		if isWithin(name, root) {
			h.tolerated[c] = true
			delete(h.due, name)
		}
	}
}

// noteChange applies the manual's rules for a changed file. before is empty for a new file, and now for a deleted one.
func (h *handout) noteChange(name string, before, now content) {
	wasDue := h.due[name] != ""
	wasIncluded := wasDue || h.tolerated[before]
	h.isEdited = h.isEdited || wasIncluded
	h.waive(name)
	switch {
	case !h.followsEdits || now == "":
	case h.command.verb() == "send" && wasDue:
		h.due[name] = now
	case wasIncluded:
		h.tolerated[now] = true
	case h.command.verb() == "pin" && !isHidden(name): // the daemon may pin the folder's new state
		h.tolerated[now] = true
	}
}

// allows reports whether the audience may get a content, which the person has saved at the path name.
func (h *handout) allows(name string, c content) bool {
	isExcluded := slices.ContainsFunc(h.excluded, func(root string) bool { return isWithin(name, root) })
	return !h.hasEnded && !isExcluded && (h.due[name] == c || h.tolerated[c])
}

// listUncertain returns the contents whose arrival depends on when the daemon notices a change.
func (h *handout) listUncertain() map[content]bool {
	if h.isEdited || h.command.verb() == "pin" {
		return h.tolerated
	}
	return nil
}

// listMissing returns the paths of the due files that have not arrived.
func (h *handout) listMissing(got files) []string {
	if h.hasEnded || h.mayHaveEnded {
		return nil
	}
	return slices.DeleteFunc(h.due.sortedPaths(), func(name string) bool { return got.has(h.due[name]) })
}
