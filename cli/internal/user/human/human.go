// Package human converts values to text for people, and parses the sizes and durations that people type. Its functions
// print nothing, and know no flags or settings.
//
// Text from other peers could control a terminal, so the results contain it only as share.Escape returns it. [Width], [Clip]
// and [Wrap] expect text that is escaped already.
//
// A text that only one command prints stays in the package of that command.
package human

import (
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
)

// Plural returns a number with its noun, such as "1 file" or "2 files".
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Copies is Plural for the noun "copy".
func Copies(n int) string {
	if n == 1 {
		return "1 copy"
	}
	return fmt.Sprintf("%d copies", n)
}

// ProblemsShown is how many problems a message usually names.
const ProblemsShown = 3

// Problems names at most shownMax files that have failed, and counts the others.
func Problems(p api.Problems, shownMax int) string {
	var parts []string
	for _, one := range p.First[:min(len(p.First), shownMax)] {
		parts = append(parts, one.String())
	}
	if more := p.Count - int64(len(parts)); more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(parts, "; ")
}

// ProblemLine returns a finding as one line of status. It names the subject, unless the message does.
func ProblemLine(f api.Finding) string {
	about := ""
	switch f.Check {
	case finding.AreaGroup, finding.AreaPin, finding.AreaDisk, finding.AreaSync, finding.AreaFollow, finding.AreaWatch, finding.AreaCatalog, finding.AreaDesktop:
		about = f.Check + " " + f.Subject + ": "
	case finding.AreaClock:
		about = "clock: "
	case finding.AreaReach:
		return "waits    " + f.Message + "; " + f.Remedy
	}
	if finding.IsAboutHidden(f) {
		return "problem  " + about + f.Message + "; " + f.Remedy
	}
	return "problem  " + about + f.Message + ": p2pshare doctor"
}
