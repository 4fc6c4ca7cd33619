package human

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
)

// ProgressLine formats progress as a line for a pipe or a file.
func ProgressLine(e *api.Progress) string { return strings.Join(progressFields(e), "  ") }

const barMin, barMax = 10, 30

// ProgressBar formats progress for a terminal of this width. The line never wraps, because a wrapped line can't
// be redrawn.
func ProgressBar(e *api.Progress, width int) string {
	parts := progressFields(e)
	width-- // some terminals wrap if the last column is used
	line := parts[0]
	for _, part := range parts[1:] {
		if utf8.RuneCountInString(line)+2+len(part) > width {
			break
		}
		line += "  " + part
	}
	if utf8.RuneCountInString(line) > width {
		return string([]rune(line)[:max(width, 0)])
	}
	if room := min(width-utf8.RuneCountInString(line)-4, barMax); e.Total > 0 && room >= barMin {
		full := int(percentDone(e.Done, e.Total)) * room / 100
		line += "  [" + strings.Repeat("#", full) + strings.Repeat("-", room-full) + "]"
	}
	return line
}

// progressFields returns the parts of a progress line, the most important first.
func progressFields(e *api.Progress) []string {
	if e.Phase == share.PhaseQueued {
		return []string{queuedText(e.Waits)}
	}
	if e.Phase == share.PhaseHashing && e.Waits != "" {
		return []string{e.Waits}
	}
	phase := string(e.Phase)
	if e.Phase == share.PhasePreparing {
		phase = cmp.Or(e.Waits, phase)
	}
	if text, ok := phaseText[e.Phase]; ok {
		parts := []string{text}
		asked := e.Done
		if e.Phase == share.PhaseDialling {
			asked = e.Asked
		}
		if asked > 0 {
			parts = append(parts, Plural(int(asked), "device")+" asked")
		}
		if e.Sources > 0 {
			parts = append(parts, Plural(e.Sources, "provider")+" found")
		}
		return parts
	}
	parts := []string{phase}
	switch {
	case e.Total > 0:
		parts = append(parts, fmt.Sprintf("%3d %%", percentDone(e.Done, e.Total)), Size(e.Done)+" of "+Size(e.Total))
	case e.Done > 0:
		parts = append(parts, Size(e.Done))
	}
	if e.Phase == share.PhaseWaiting {
		return parts
	}
	if e.Rate > 0 {
		parts = append(parts, Size(e.Rate)+"/s")
	}
	if e.ETA > 0 {
		parts = append(parts, Span(math.Ceil(e.ETA))+" left")
	}
	if e.Sources > 0 {
		parts = append(parts, sourceCountText(e))
	}
	if e.Files > 0 {
		parts = append(parts, Plural(int(e.Files), "file"))
	}
	return parts
}

var phaseText = map[share.Phase]string{
	share.PhaseLocal:    "looking here",
	share.PhaseGroup:    "asking the group",
	share.PhaseLAN:      "asking the local network",
	share.PhaseDHT:      "searching further away",
	share.PhaseDialling: "dialling",
}

func queuedText(waits string) string {
	if waits == "" {
		return "waiting for its turn"
	}
	return "waiting for its turn: " + waits
}

// percentDone returns the progress in percent. It rounds down, so 100 means complete.
func percentDone(done, total int64) int64 {
	if done >= total {
		return 100
	}
	return int64(float64(done) / float64(total) * 100)
}

// sourceCountText describes the sources in a progress line. It may report too few relayed sources, because
// e.Peers lists only sources that have already sent data.
func sourceCountText(e *api.Progress) string {
	return peersViaText(e.Sources, min(countRelayed(e.Peers), e.Sources))
}
