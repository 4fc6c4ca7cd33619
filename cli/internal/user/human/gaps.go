package human

import (
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/share"
)

// Gaps returns a remark for each kind of gaps that a version has. g may be nil.
func Gaps(g *share.Gaps, shownMax int) (remarks []string) {
	if g == nil {
		return nil
	}
	if g.Unknown {
		return []string{"has gaps, but no reachable device has sent their list"}
	}

	add := func(label string, l share.FileList) {
		if l.Count > 0 {
			remarks = append(remarks, label+": "+GapNames(l, shownMax))
		}
	}
	add("missing", g.Missing)
	add("from an earlier version", g.Carried)
	add("changed while it was read", g.Changed)
	return remarks
}

// GapNames returns the first names of one kind of gaps, and how many more there are.
func GapNames(l share.FileList, shownMax int) string {
	var shown []string
	for _, name := range l.Names[:min(len(l.Names), shownMax)] {
		if name == "." {
			name = "(a name that can't be stored)"
		}
		shown = append(shown, share.Escape(name))
	}

	if more := l.Count - int64(len(shown)); more > 0 {
		shown = append(shown, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(shown, ", ")
}
