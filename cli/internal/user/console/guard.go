package console

import (
	"context"
	"fmt"
)

// A question that guards a restriction has one safe answer, which is that of Enter. A script gets the same one.

// AskToLoosen asks whether a restriction may be loosened. Without a terminal, and with -q or --json, the answer is no.
func (c *Console) AskToLoosen(ctx context.Context, question string) (agrees bool) {
	if c.IsInteractive() {
		c.Out.Flush()
		agrees, _ = c.AskForConsent(ctx, question)
	}
	return agrees
}

// PrintSafeDefault prints what the safe answer has held back, and the way to the other answer. The line also appears on standard error
// with -q and --json, because the command has done less than it was told.
func (c *Console) PrintSafeDefault(format string, args ...any) {
	c.PrintNote(format, args...)
	if c.Quiet || c.JSON {
		c.PrintOnStderr("note: %s", fmt.Sprintf(format, args...))
	}
}
