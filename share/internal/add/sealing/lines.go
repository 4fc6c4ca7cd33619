package sealing

import (
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

func hashListing(entries []names.Entry) content.ID { return hashLines(entries, names.AppendEntry) }

// hashLines returns the content ID of a document, of which it keeps little more than one chunk group in memory.
func hashLines[T any](lines []T, appendLine func([]byte, T) []byte) content.ID {
	var groups []content.CV
	var rest []byte
	for _, line := range lines {
		rest = appendLine(rest, line)
		if len(rest) > content.GroupSize {
			groups = append(groups, content.GroupCV(rest[:content.GroupSize], int64(len(groups))))
			rest = rest[:copy(rest, rest[content.GroupSize:])]
		}
	}

	last := int64(len(groups))
	outboard := content.NewOutboard(last*content.GroupSize + int64(len(rest)))
	for i, cv := range groups {
		outboard.Set(int64(i), cv)
	}
	outboard.SetGroup(last, rest)
	return outboard.ID()
}
