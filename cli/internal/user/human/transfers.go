package human

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

const yieldingText = "yielding to other traffic"

// TransferColumns are the columns for the cells of Devices.TransferRow.
func TransferColumns() []Column {
	return []Column{{Header: "ID", IsNumber: true}, {Header: "WAY"}, {Header: "STATE"}, {Header: "DONE", IsNumber: true},
		{Header: "RATE", IsNumber: true}, {Header: "NAME"}, {Header: "NOTE", IsProse: true}}
}

// Transfer returns the line of a download or an upload for a script.
func (d Devices) Transfer(t jobs.Transfer) string {
	c := d.TransferRow(t)
	return joinNonEmpty("  ", fmt.Sprintf("%4s  %-4s  %-7s  %9s  %11s  %s", c[0], c[1], c[2], c[3], c[4], c[5]), c[6])
}

// TransferRow returns the cells of a download or an upload.
func (d Devices) TransferRow(t jobs.Transfer) []string {
	name := share.Escape(cmp.Or(t.Name, t.Content.Short()))
	if t.Direction == jobs.DirectionUp {
		to := d.Name(t.Peer)
		if t.Via == node.ViaRelay {
			to += " via relay"
		}
		if t.Yielding {
			to += "  " + yieldingText
		}
		return []string{"-", "up", string(t.State), Size(t.Done), Rate(t.Rate), name, "to " + to}
	}
	state := string(t.State)
	if t.State == jobs.TransferRunning && t.Phase == share.PhaseQueued {
		state = "queued"
	}
	var parts []string
	if t.Tally.IsPartial() {
		parts = append(parts, Part(t.Tally, share.OfferPick{}))
	}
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
	} else if t.Phase == share.PhaseWaiting || t.Awaited != "" {
		parts = append(parts, "waiting for "+d.nameAwaited(t))
	}
	if t.Problem != "" {
		parts = append(parts, t.Problem)
	}
	parts = append(parts, Gaps(t.Gaps, ProblemsShown)...)
	return []string{t.ID, "down", state, transferDoneText(t), Rate(t.Rate), name, strings.Join(parts, "  ")}
}

func (d Devices) nameAwaited(t jobs.Transfer) string {
	switch {
	case t.Waits != "":
		return t.Waits
	case t.Awaited != "":
		return d.Peer(t.Awaited, d.Aliases[t.Awaited])
	}
	return "a device that has it"
}

func transferDoneText(t jobs.Transfer) string {
	if t.Total == 0 {
		return Size(t.Done)
	}
	return fmt.Sprintf("%d %%", percentDone(t.Done, t.Total))
}
