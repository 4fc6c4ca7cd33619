package grouping

import (
	"context"
	"fmt"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/cli/internal/user/service"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// This file has pin --every.

// everyNever is the value of --every that ends a repetition.
const everyNever = "never"

// parseEvery returns the seconds of a span. The daemon checks the rest.
func parseEvery(cmd *cobra.Command, text string) (float64, error) {
	if !cmd.Flags().Changed("every") {
		return 0, nil
	}
	span, err := human.ParseSpan(text)
	if err != nil || span < groups.EveryMin {
		return 0, console.UsageError(cmd, "--every takes a span of at least an hour, such as 1d, or never")
	}
	return span.Seconds(), nil
}

// endRepeats is pin --every never, which pins nothing. It needs no daemon.
func endRepeats(con *console.Console, cmd *cobra.Command, group string, paths []string) error {
	return connect.RunCommand(con, cmd, connect.NeedStore, func(ctx context.Context, use *connect.Session) error {
		for ; len(paths) > 0; paths = paths[1:] {
			path, err := console.AbsolutePath(paths[0])
			if err != nil {
				return err
			}
			done, err := use.EndRepeat(ctx, groups.EndRepeatRequest{Group: group, Path: path})
			if connect.IsDaemonStopped(err) {
				return err
			}
			if err != nil {
				con.ReportError(err)
				continue
			}
			con.PrintResult(done, "ended  the repetition of %s; what is pinned stays", share.Escape(path))
		}
		return nil
	})
}

// printRepeating says what a repetition that has just begun will do.
func printRepeating(con *console.Console, r *groups.Repeating) {
	if con.JSON {
		con.EmitJSON(r)
		return
	}

	con.PrintInfo("repeat  %s every %s, on any network; --every never ends that", share.Escape(r.Path), formatEvery(r.Every))
	if !service.FindAutostart(con.IO.Env, con.Home).IsEnabled() {
		con.PrintNote("only a running daemon repeats it, and no service starts one after a reboot; p2pshare service install does")
	}
}

func noteEndedRepeats(con *console.Console, ended []groups.Repeating) {
	for _, r := range ended {
		con.PrintNote("%s is no longer pinned every %s", fault.QuoteForShell(r.Path), formatEvery(r.Every))
	}
}

// describeRepeat is the remark in the list of pins.
func describeRepeat(r *groups.Repeating) string {
	text := fmt.Sprintf("every %s from %s", formatEvery(r.Every), share.Escape(r.Path))
	if r.SafeAt.IsZero() {
		return text + ", not yet found on another device"
	}
	return text + ", last found on another device " + formatVersionDate(r.SafeAt)
}

// formatEvery returns a span as it can be typed.
func formatEvery(seconds float64) string {
	span := time.Duration(seconds * float64(time.Second))
	switch day := 24 * time.Hour; {
	case span%day == 0:
		return fmt.Sprintf("%dd", span/day)
	case span%time.Hour == 0:
		return fmt.Sprintf("%dh", span/time.Hour)
	}
	return span.String()
}
