// Package service has what a daemon needs to run for months without a terminal. It does not run the daemon itself.
//
// The command service installs a unit of systemd: begin reading at install.go, and then unit.go. [Autostart] is the simpler
// way that the web interface offers on all systems. [Menus] puts p2pshare into the menus of the desktop, and moved.go
// repairs both after the program was moved. memory.go keeps the daemon's process small.
package service

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// AfterStart is called when the service has started a daemon with the data directory home.
type AfterStart func(con *console.Console, cmd *cobra.Command, home string)

// Command returns the command p2pshare service.
func Command(con *console.Console, afterStart AfterStart) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "service",
		Short: "Let systemd run the daemon",
		Long: `systemd starts the daemon with the device: as this user, or with --system as a user
of its own with few rights. With --system and the --home of a person it runs as that
person.`,
		Example: "  p2pshare service install\n  p2pshare service install --print\n  sudo p2pshare service install --system",
		Args:    console.RejectUnknownSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.PersistentFlags().Bool("system", false, "use the service of the system instead of this user's")
	cmd.AddCommand(installCommand(con, afterStart), uninstallCommand(con), statusCommand(con))
	return cmd
}

func uninstallCommand(con *console.Console) *cobra.Command {
	var noStart bool
	cmd := &cobra.Command{
		Use:   "uninstall",
		Short: "Stop the service, and remove its unit file; the data stays",
		Args:  console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			inst, err := installationFromFlags(con, cmd)
			if err != nil {
				return err
			}
			if ours, err := inst.hasOwnUnit(); err != nil {
				return err
			} else if path := packagedUnitPath(cmd.Context(), con, inst); !ours && path != "" {
				return fault.Errorf(fault.NotFound, "%s belongs to a package, and not to p2pshare service install", share.Escape(path)).
					WithHint("stop it with systemctl %s", strings.Join(inst.systemctlArgs("disable", "--now", unitName), " "))
			} else if !ours {
				return fault.Errorf(fault.NotFound, "no service is installed at %s", share.Escape(inst.path))
			}
			if !noStart {
				if err := runSystemctl(cmd.Context(), con, inst, "disable", "--now", unitName); err != nil {
					return err
				}
			}
			if err := os.Remove(inst.path); err != nil {
				return err
			}
			printDone(con, "uninstalled", inst)
			if noStart {
				return nil
			}
			return runSystemctl(cmd.Context(), con, inst, "daemon-reload")
		},
	}
	cmd.Flags().BoolVar(&noStart, "no-stop", false, "remove the unit file, and do not call systemctl")
	return cmd
}

func statusCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show whether the service is installed, and whether it runs",
		Args:  console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			inst, err := installationFromFlags(con, cmd)
			if err != nil {
				return err
			}
			installed, err := inst.hasOwnUnit()
			if err != nil {
				return err
			}
			if path := packagedUnitPath(cmd.Context(), con, inst); !installed && path != "" {
				installed = true
				inst.path = path
			}
			state := "not installed"
			if installed {
				state = queryState(cmd.Context(), con, inst)
			}
			con.PrintResult(struct {
				Installed bool   `json:"installed"`
				Path      string `json:"path"`
				State     string `json:"state"`
			}{installed, inst.path, state}, "service  %s\nunit     %s", state, share.Escape(inst.path))
			return nil
		},
	}
}

func installationFromFlags(con *console.Console, cmd *cobra.Command) (installation, error) {
	var inst installation
	if runtime.GOOS != "linux" {
		return inst, fault.Errorf(fault.Failed, "a service needs systemd, which only Linux has").WithHint("%s", withoutSystemd[runtime.GOOS])
	}
	inst.system, _ = cmd.Flags().GetBool("system")
	if inst.system {
		inst.path = filepath.Join(systemUnits, unitName)
		inst.home = systemHome
		if !config.IsHomeGiven(con, cmd) {
			return inst, nil // the data directory of the installing user is irrelevant
		}
	}
	home, err := config.FindHome(con, cmd)
	if err != nil {
		return inst, err
	}
	inst.home = home
	if inst.system {
		return inst, nil
	}
	configDir := cmp.Or(con.IO.Env("XDG_CONFIG_HOME"), filepath.Join(con.IO.Env("HOME"), ".config"))
	if !filepath.IsAbs(configDir) {
		return inst, console.GeneralUsageError("there is no folder for this user's units").WithHint("set HOME, or XDG_CONFIG_HOME")
	}
	inst.path = filepath.Join(configDir, "systemd", "user", unitName)
	return inst, nil
}

func printDone(con *console.Console, what string, inst installation) {
	con.PrintResult(struct {
		Event string `json:"event"`
		Path  string `json:"path"`
	}{what, inst.path}, "%s  %s", what, share.Escape(inst.path))
}
