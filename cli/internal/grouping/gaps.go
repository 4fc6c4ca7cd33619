package grouping

import (
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/share"
)

// gapsShownBriefly is how many gaps of one kind a row of a table names.
const gapsShownBriefly = 3

// describeGaps returns the facts about the gaps of a version, for its row. g may be nil.
func describeGaps(g *share.Gaps, names memberNames) (facts []string) {
	if g == nil {
		return nil
	}
	if g.Unknown {
		return []string{"has gaps, but no member that is online has sent their list"}
	}

	add := func(label string, l share.FileList) {
		shownMax := len(l.Names)
		if names.Brief {
			shownMax = gapsShownBriefly
		}
		if l.Count > 0 {
			facts = append(facts, label+": "+human.GapNames(l, shownMax))
		}
	}
	add(names.style.Red("missing"), g.Missing)
	add("from an earlier version", g.Carried)
	add("changed while it was read", g.Changed)
	return facts
}
