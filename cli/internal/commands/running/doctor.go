package running

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/cli/internal/user/service"
)

// DoctorCommand returns the command p2pshare doctor.
func DoctorCommand(con *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Find out what keeps this device from reaching others",
		Long: `It checks the local network with its interfaces, multicast and neighbors, the ports,
the DHT, the NAT, the disk, the clock, the shares, and the groups. Each problem
is listed with a remedy. A ? marks what was not tested. The exit code is 1 if a check
fails.`,
		Example: `  p2pshare doctor
  p2pshare doctor --internet  # without a daemon: also test the public networks
  p2pshare doctor --json      # for a script`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.RunCommand(con, cmd, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
				return printFindings(ctx, con, use)
			})
		},
	}
	config.AddNetworkFlags(cmd)
	return cmd
}

func printFindings(ctx context.Context, con *console.Console, use *connect.Session) error {
	failed := 0
	for f, err := range use.Examine(ctx) {
		if err != nil {
			return err
		}
		if f.State == control.Fail {
			failed++
		}
		printFinding(con, f)
	}
	for _, f := range service.ExamineEntries(con.IO.Env, use.Settings.Home) {
		printFinding(con, f)
	}
	if failed > 0 {
		con.Out.Flush() // the error belongs below the findings
		return fault.Errorf(fault.Failed, "%s failed", human.Plural(failed, "check")).WithHint("follow the remedies above, and run p2pshare doctor again")
	}
	return nil
}

func printFinding(con *console.Console, f control.Finding) {
	if con.JSON {
		con.BufferJSON(f)
		return
	}
	state := string(f.State)
	if f.Untested {
		state = "?"
	}
	emphasize := con.OutStyle().Dim
	remedyLabel := "do"
	switch {
	case con.IsBrief() && finding.IsAboutBeingAlone(f):
		state = "note"
		remedyLabel = "to find others"
	case f.State == control.Fail || f.State == control.Warn:
		emphasize = con.OutStyle().Red
	}
	con.Printf("%s  %s: %s: %s\n", emphasize(fmt.Sprintf("%-4s", state)), f.Check, f.Subject, f.Message)
	if f.Remedy != "" {
		fmt.Fprintf(con.Out, "      %s: %s\n", remedyLabel, f.Remedy)
	}
}
