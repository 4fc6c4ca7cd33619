package human

import (
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/share"
)

const everythingText = "together they have everything, so "

// Crowd returns a line such as "talk.mp4: 3 of 12 have it; together they have everything, so you can leave".
func Crowd(c share.Crowd) string { return share.Escape(string(c.Name)) + ": " + countCrowd(c) }

// FitCrowd is Crowd for so many columns. It shortens the name, because the end of the line matters most.
func FitCrowd(c share.Crowd, columns int) string {
	const nameColumnsMin = 4
	counts := countCrowd(c)
	room := columns - Width(": "+counts)
	switch {
	case c.CanLeave && Width(counts) > columns:
		return strings.Replace(counts, everythingText, "", 1)
	case room < nameColumnsMin:
		return counts
	}
	return Clip(share.Escape(string(c.Name)), room) + ": " + counts
}

func countCrowd(c share.Crowd) string {
	verb := "have"
	if c.Have == 1 {
		verb = "has"
	}
	line := fmt.Sprintf("%d of %d %s it", c.Have, c.Devices, verb)
	if c.Unknown > 0 {
		line += fmt.Sprintf(", %d unknown", c.Unknown)
	}

	switch {
	case c.CanLeave:
		return line + "; " + everythingText + "you can leave"
	case c.Downloading > 0 && c.Slowest > 0:
		return fmt.Sprintf("%s; %d downloading, the slowest at %d %%", line, c.Downloading, 100*c.Slowest/c.Size)
	case c.Downloading > 0:
		return fmt.Sprintf("%s; %d downloading", line, c.Downloading)
	}
	return line
}
