package service

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

func installCommand(con *console.Console, afterStart AfterStart) *cobra.Command {
	var print, noStart, closed bool
	cmd := &cobra.Command{
		Use:   "install [bootstrap]",
		Short: "Install the service, and start it now and at each boot",
		Long: `The service gets the settings that this command has from its flags and from the
environment. Like every daemon it also reads config.toml in its data directory.
Install it again to change the settings, or after you have replaced the program.

With the word bootstrap, the service is a bootstrap peer. The command then prints
the line to type on each device.`,
		Example: "  p2pshare service install --internet --max-up 10M\n  sudo p2pshare service install --system\n  sudo p2pshare service install --system bootstrap --closed --listen 443",
		Args:    console.ExpectArgs("nothing, or the word bootstrap", 0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			inst, err := installationFromFlags(con, cmd)
			if err != nil {
				return err
			}
			inst.command, err = chooseCommand(cmd, args, closed)
			if err != nil {
				return err
			}
			if err := copySettings(con, cmd, &inst); err != nil {
				return err
			}
			if err := inst.chooseUserAndDirs(); err != nil {
				return err
			}
			program, err := programPath()
			if err != nil {
				return err
			}
			runs := program
			if inst.system && !isRunnableByAll(program) {
				runs = systemProgram
			}
			unit, err := inst.unitText(runs)
			if err != nil {
				return err
			}
			if print {
				noteServiceProgram(con, program, runs)
				_, err := con.Out.WriteString(unit)
				return err
			}
			err = installService(cmd.Context(), con, inst, program, runs, unit, !noStart)
			if err == nil && !noStart {
				afterStart(con, cmd, inst.home)
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&print, "print", false, "print the unit file, and change nothing")
	cmd.Flags().BoolVar(&noStart, "no-start", false, "write the unit file, and do not call systemctl")
	config.AddClosedFlag(cmd, &closed)
	config.AddDaemonAndRelayFlags(cmd)
	return cmd
}

// chooseCommand returns the command that the service runs, and its flags that are no settings.
func chooseCommand(cmd *cobra.Command, args []string, closed bool) ([]string, error) {
	switch role := strings.Join(args, ""); {
	case role == "bootstrap" && closed && cmd.Flags().Changed("ipfs"):
		return nil, console.UsageError(cmd, "--closed and --ipfs exclude each other")
	case role == "bootstrap" && closed:
		return []string{role, "--closed"}, nil
	case role == "bootstrap":
		return args, nil
	case role != "" && role != "daemon":
		return nil, console.UsageError(cmd, "a service runs daemon or bootstrap, not %q", role)
	}
	for _, key := range append([]string{"closed"}, config.RelayKeys...) {
		if flag := strings.ReplaceAll(key, "_", "-"); cmd.Flags().Changed(flag) {
			return nil, console.UsageError(cmd, "--%s is only for a bootstrap peer", flag).WithHint("add the word bootstrap after install")
		}
	}
	return nil, nil
}

// copySettings gives the service the settings that this command has from flags and from the environment.
func copySettings(con *console.Console, cmd *cobra.Command, inst *installation) error {
	s, err := config.ReadOverrides(con, cmd, inst.home)
	if err != nil {
		return err
	}
	if s.IsSet("api_token") {
		con.PrintNote("P2PSHARE_API_TOKEN is not written into the unit file, which others can read: write api_token into %s", share.Escape(s.FilePath()))
	}
	if s.FindProxy(con) != nil {
		con.PrintNote("the proxy is not written into the unit file, which others can read: if the service needs it, write proxy = \"URL\" into %s", share.Escape(s.FilePath()))
	}
	inst.settings, err = s.OverridesAsVariables()
	if err == nil && s.IsSet("folder") {
		inst.folder, err = console.AbsolutePath(s.Folder)
	}
	return err
}

// installService writes the unit, and starts the service if start is true. If serviceProgram is not program, it first copies
// the program there.
func installService(ctx context.Context, con *console.Console, inst installation, program, serviceProgram, unit string, start bool) error {
	if start {
		if err := requireSystemd(ctx); err != nil {
			return err
		}
	}
	if err := share.CheckMounted(inst.home, inst.home); err != nil {
		return err
	}
	if err := inst.makeDirs(); err != nil {
		return err
	}
	noteReplacedService(con, inst, unit)
	if serviceProgram != program {
		data, err := os.ReadFile(program)
		if err != nil {
			return err
		}
		if err := writeAtomically(serviceProgram, data, 0o755); err != nil {
			return err
		}
	}
	noteServiceProgram(con, program, serviceProgram)
	if err := inst.writeUnit(unit); err != nil {
		return err
	}
	printDone(con, "installed", inst)
	if !start && inst.command != nil {
		con.PrintNote("when it runs, p2pshare --home %s bootstrap --line prints the line for each device", fault.QuoteForShell(inst.home))
	}
	if !start {
		return nil
	}
	if !inst.system {
		enableLinger(ctx, con)
	}
	if err := errors.Join(runSystemctl(ctx, con, inst, "daemon-reload"), runSystemctl(ctx, con, inst, "enable", unitName)); err != nil {
		return err
	}
	if pid := otherDaemonPID(ctx, con, inst); pid != 0 {
		con.PrintNote("process %d runs p2pshare with this data directory: the service starts when that process ends", pid)
		return runSystemctl(ctx, con, inst, "restart", "--no-block", unitName)
	}
	if err := runSystemctl(ctx, con, inst, "restart", unitName); err != nil || inst.command == nil { // also starts a stopped service
		return err
	}
	return config.PrintLineOfBootstrapPeer(ctx, con, inst.home)
}

// noteReplacedService prints a note if the new unit replaces a service with another data directory or command.
func noteReplacedService(con *console.Console, inst installation, unit string) {
	old, err := os.ReadFile(inst.path)
	if err != nil {
		return
	}
	_, before, _ := strings.Cut(restOfLineAfter(string(old), "ExecStart="), `"--home"`)
	_, now, _ := strings.Cut(restOfLineAfter(unit, "ExecStart="), `"--home"`)
	if before != now && before != "" {
		con.PrintNote("this replaces the service that ran with --home%s", share.Escape(strings.TrimSuffix(before, ` "daemon"`)))
	}
}

func restOfLineAfter(text, start string) string {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, start); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}

// otherDaemonPID returns the process ID of a daemon that uses the data directory but is not the service, or 0.
func otherDaemonPID(ctx context.Context, con *console.Console, inst installation) (pid int) {
	client, err := con.Connect(ctx, inst.home)
	if err != nil {
		return 0
	}
	defer client.Close()
	if queryState(ctx, con, inst) == "active" || client.Hello().Service < api.ServiceServing {
		return 0
	}
	return client.Hello().PID
}
