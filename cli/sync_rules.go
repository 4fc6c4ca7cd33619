package cli

import (
	"strings"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/share"
)

// ownRulesLines returns the indented lines about the files that only this device leaves out.
func ownRulesLines(d *control.SyncedDir) (lines []string) {
	if len(d.Exclude) > 0 {
		lines = append(lines, "    excluded here: "+share.Escape(strings.Join(d.Exclude, ", ")))
	}
	if d.StignoreRules > 0 {
		lines = append(lines, "    excluded here by Syncthing's .stignore: "+plural(d.StignoreRules, "rule"))
	}
	return lines
}

func (a *app) printOwnRules(d *control.SyncedDir) {
	for _, line := range ownRulesLines(d) {
		a.printInfo("%s", line)
	}
}
