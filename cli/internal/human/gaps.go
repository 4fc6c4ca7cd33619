package human

import (
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/share"
)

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
