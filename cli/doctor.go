package cli

import (
	"context"
	"fmt"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/spf13/cobra"
)

func (a *app) doctorCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Find out what keeps this peer from reaching others",
		Long: `It checks the local network with its interfaces, multicast and neighbors, the ports,
the DHT, the NAT, the disk, the clock, watched shares, and the groups. Each problem
is listed with a remedy. A ? marks what was not tested. The exit code is 1 if a check
fails.`,
		Args: expectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error { return a.runWithPeer(cmd, needNetwork, a.printFindings) },
	}
	addNetworkFlags(cmd)
	return cmd
}

func (a *app) printFindings(ctx context.Context, use *session) error {
	failed := 0
	for f, err := range use.Examine(ctx) {
		if err != nil {
			return err
		}
		if f.State == control.Fail {
			failed++
		}
		if a.json {
			a.bufferJSON(f)
			continue
		}
		state := string(f.State)
		if f.Untested {
			state = "?"
		}
		fmt.Fprintf(a.out, "%-4s  %s: %s: %s\n", state, f.Check, f.Subject, f.Message)
		if f.Remedy != "" {
			fmt.Fprintf(a.out, "      do: %s\n", f.Remedy)
		}
	}
	if failed > 0 {
		return fault.Errorf(fault.Failed, "%s failed", plural(failed, "check")).WithHint("follow the remedies above, and run p2pshare doctor again")
	}
	return nil
}
