package human

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

const yieldingText = "yielding to other traffic"

// Transfer returns the line of a download or an upload in the list of transfers.
func (d Devices) Transfer(t jobs.Transfer) string {
	name := cmp.Or(t.Name, t.Content.Short())
	if t.Direction == jobs.DirectionUp {
		to := d.Name(t.Peer)
		if t.Via == node.ViaRelay {
			to += " via relay"
		}
		if t.Yielding {
			to += "  " + yieldingText
		}
		return fmt.Sprintf("%4s  up    %-7s  %9s  %11s  %s  to %s", "-", t.State, Size(t.Done), Rate(t.Rate), share.Escape(name), to)
	}
	state := string(t.State)
	if t.State == jobs.TransferRunning && t.Phase == share.PhaseQueued {
		state = "queued"
	}
	parts := []string{fmt.Sprintf("%4s  down  %-7s  %9s  %11s  %s", t.ID, state, transferDoneText(t), Rate(t.Rate), share.Escape(name))}
	if t.ETA > 0 {
		parts = append(parts, Span(math.Ceil(t.ETA))+" left")
	}
	if t.Rate > 0 {
		parts = append(parts, "from "+sourcesText(t.Sources))
	}
	if t.Yielding {
		parts = append(parts, yieldingText)
	}
	switch t.Phase {
	case share.PhaseQueued:
		parts = append(parts, queuedText(t.Waits))
	case share.PhasePreparing:
		parts = append(parts, t.Waits)
	}
	if t.Obstacle != nil {
		parts = append(parts, t.Obstacle.Message)
	}
	if t.Problem != "" {
		parts = append(parts, t.Problem)
	}
	return strings.Join(parts, "  ")
}

func transferDoneText(t jobs.Transfer) string {
	if t.Total == 0 {
		return Size(t.Done)
	}
	return fmt.Sprintf("%d %%", percentDone(t.Done, t.Total))
}
