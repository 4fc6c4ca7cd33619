package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

const unitName = "p2pshare.service"

// unitMark is the first line of each unit file that p2pshare service install writes. Only files with this
// line are replaced or removed.
const unitMark = "# Written by p2pshare service install."

// systemHome is the data directory of a system service. systemd creates it (StateDirectory).
const systemHome = "/var/lib/p2pshare"

// systemFolder is the directory where the web interface of a system service saves files. It is outside the
// data directory, because p2pshare saves no downloads inside its data directory.
const systemFolder = systemHome + "-files"

const systemUnits = "/etc/systemd/system"

type service struct {
	system bool // true: a system service; false: a service of this user
	path   string
	home   string // data directory; empty for the program's default
	// packaged means that the unit file is part of a package, not made by "service install".
	packaged bool
	settings []string // environment variables, as P2PSHARE_KEY=VALUE
	folder   string   // value of the setting "folder"
	// user is the name of the user that runs a system service. If it is empty, systemd creates a dynamic
	// user, and makes it the owner of the directories listed below.
	user   string
	writes []string
}

func (a *app) serviceCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "service",
		Short: "Let systemd run the daemon",
		Long: `systemd starts the daemon with the machine: as this user, or with --system as a user
of its own with few rights. With --system and the --home of a person it runs as that
person.`,
		Example: "  p2pshare service install\n  p2pshare service install --print\n  sudo p2pshare service install --system",
		Args:    rejectUnknownSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.PersistentFlags().Bool("system", false, "use the service of the system instead of this user's")
	cmd.AddCommand(a.serviceInstallCommand(), a.serviceUninstallCommand(), a.serviceStatusCommand())
	return cmd
}

func (a *app) serviceUninstallCommand() *cobra.Command {
	var noStart bool
	cmd := &cobra.Command{
		Use:   "uninstall",
		Short: "Stop the service, and remove its unit file; the data stays",
		Args:  expectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			v, err := a.serviceFromFlags(cmd)
			if err != nil {
				return err
			}
			if ours, err := v.hasOwnUnit(); err != nil {
				return err
			} else if path := a.packagedUnitPath(cmd.Context(), v); !ours && path != "" {
				return fault.Errorf(fault.NotFound, "%s belongs to a package, and not to p2pshare service install", share.Escape(path)).
					WithHint("stop it with systemctl %s", strings.Join(v.systemctlArgs("disable", "--now", unitName), " "))
			} else if !ours {
				return fault.Errorf(fault.NotFound, "no service is installed at %s", share.Escape(v.path))
			}
			if !noStart {
				if err := a.runSystemctl(cmd.Context(), v, "disable", "--now", unitName); err != nil {
					return err
				}
			}
			if err := os.Remove(v.path); err != nil {
				return err
			}
			a.printServiceDone("uninstalled", v)
			if noStart {
				return nil
			}
			return a.runSystemctl(cmd.Context(), v, "daemon-reload")
		},
	}
	cmd.Flags().BoolVar(&noStart, "no-stop", false, "remove the unit file, and do not call systemctl")
	return cmd
}

func (a *app) serviceStatusCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show whether the service is installed, and whether it runs",
		Args:  expectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			v, err := a.serviceFromFlags(cmd)
			if err != nil {
				return err
			}
			installed, err := v.hasOwnUnit()
			if err != nil {
				return err
			}
			if path := a.packagedUnitPath(cmd.Context(), v); !installed && path != "" {
				installed, v.path = true, path
			}
			state := "not installed"
			if installed {
				state = a.serviceState(cmd.Context(), v)
			}
			a.printResult(struct {
				Installed bool   `json:"installed"`
				Path      string `json:"path"`
				State     string `json:"state"`
			}{installed, v.path, state}, "service  %s\nunit     %s", state, share.Escape(v.path))
			return nil
		},
	}
}

// serviceState returns systemd's state of the unit, for example active, inactive or failed.
func (a *app) serviceState(ctx context.Context, v service) string {
	out, err := a.newSystemctl(ctx, v, "is-active", unitName).Output()
	if word := strings.TrimSpace(string(out)); word != "" && len(word) < 32 {
		return share.Escape(word)
	}
	if err != nil {
		return "installed; systemd does not answer"
	}
	return "installed"
}

func (a *app) serviceFromFlags(cmd *cobra.Command) (service, error) {
	var v service
	if runtime.GOOS != "linux" {
		return v, fault.Errorf(fault.Failed, "a service needs systemd, which only Linux has").WithHint("%s", withoutSystemd[runtime.GOOS])
	}
	v.system, _ = cmd.Flags().GetBool("system")
	if v.system {
		v.path, v.home = filepath.Join(systemUnits, unitName), systemHome
		if a.readSettingValue(cmd, setting{key: "home"}, nil).joinedText() == "" {
			return v, nil // the data directory of the installing user is irrelevant
		}
	}
	home, err := a.findDataDirectory(cmd)
	if err != nil {
		return v, err
	}
	if v.home = home.joinedText(); v.system {
		return v, nil
	}
	config := cmp.Or(a.io.Env("XDG_CONFIG_HOME"), filepath.Join(a.io.Env("HOME"), ".config"))
	if !filepath.IsAbs(config) {
		return v, usageError("there is no directory for this user's units").WithHint("set HOME, or XDG_CONFIG_HOME")
	}
	v.path = filepath.Join(config, "systemd", "user", unitName)
	return v, nil
}

var withoutSystemd = map[string]string{
	"darwin":  "let launchd run p2pshare daemon: p2pshare help manual daemon shows how",
	"windows": "let Windows start it at each login: p2pshare help manual daemon shows how",
	"linux":   "let the program that starts services here run p2pshare daemon; in a container, run it directly",
}

// requireSystemd returns an error if systemd is not running, as in most containers. It is called before any file
// is written.
func (a *app) requireSystemd(ctx context.Context) error {
	out, err := exec.CommandContext(ctx, "systemctl", "is-system-running").Output()
	if word := strings.TrimSpace(string(out)); errors.Is(err, exec.ErrNotFound) || word == "offline" {
		return fault.Errorf(fault.Failed, "systemd does not run here").WithHint("%s", withoutSystemd["linux"])
	}
	return ctx.Err()
}

// packagedUnitPath returns the path of the unit file that systemd uses, for example one from a package. It
// returns "" if the file was written by the command "p2pshare service install".
func (a *app) packagedUnitPath(ctx context.Context, v service) string {
	out, err := a.newSystemctl(ctx, v, "show", "--property=FragmentPath", "--value", unitName).Output()
	path := strings.TrimSpace(string(out))
	if err != nil || path == v.path || !filepath.IsAbs(path) {
		return ""
	}
	return path
}

// newSystemctl returns a systemctl command for the service. It sets XDG_RUNTIME_DIR if that is missing, as in a
// shell started by su or sudo, because systemctl needs it to find the user's services.
func (a *app) newSystemctl(ctx context.Context, v service, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, "systemctl", v.systemctlArgs(args...)...)
	if !v.system && a.io.Env("XDG_RUNTIME_DIR") == "" {
		c.Env = append(os.Environ(), fmt.Sprintf("XDG_RUNTIME_DIR=/run/user/%d", os.Getuid()))
	}
	return c
}

func (v service) systemctlArgs(args ...string) []string {
	if v.system {
		return args
	}
	return append([]string{"--user"}, args...)
}

func (a *app) runSystemctl(ctx context.Context, v service, args ...string) error {
	out, err := a.newSystemctl(ctx, v, args...).CombinedOutput()
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	said := cmp.Or(strings.TrimSpace(string(out)), err.Error())
	e := fault.Errorf(fault.Failed, "systemctl %s: %s", strings.Join(args, " "), fault.OneLine(said))
	if args[0] == "restart" {
		return e.WithHint("its log shows why: journalctl %s", strings.Join(v.systemctlArgs("--unit", unitName, "--lines", "20"), " "))
	}
	return e.WithHint("with --no-start, or --no-stop, only the unit %s is written or removed", share.Escape(v.path))
}

func (a *app) printServiceDone(what string, v service) {
	a.printResult(struct {
		Event string `json:"event"`
		Path  string `json:"path"`
	}{what, v.path}, "%s  %s", what, share.Escape(v.path))
}

// hasOwnUnit reports whether the unit file exists. It returns an error if the file was not written by "p2pshare
// service install".
func (v service) hasOwnUnit() (bool, error) {
	data, err := os.ReadFile(v.path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if !strings.HasPrefix(string(data), unitMark) {
		return false, fault.Errorf(fault.Refused, "%s was not written by p2pshare service install", share.Escape(v.path)).WithHint("move it away")
	}
	return true, nil
}

func (v service) writeUnit(unit string) error {
	if _, err := v.hasOwnUnit(); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(v.path), 0o755); err != nil {
		return err
	}
	return writeAtomically(v.path, []byte(unit), 0o644)
}

// confined contains the restrictions of every unit. They need no privileges, so a user's service manager can
// apply them as well. RestrictSUIDSGID is left out, because a download must inherit the setgid bit of a team's
// directory. Source: systemd.exec(5).
const confined = `NoNewPrivileges=yes
LockPersonality=yes
MemoryDenyWriteExecute=yes
RestrictRealtime=yes
RestrictNamespaces=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
LimitNOFILE=65536
`

// isolated contains additional restrictions for a system service with a dynamic user. The service can read
// the users' files, so that it can share them in place, but write only to its own directories.
const isolated = `DynamicUser=yes
StateDirectory=p2pshare p2pshare-files
StateDirectoryMode=0700
UMask=0077
CapabilityBoundingSet=
AmbientCapabilities=
ProtectSystem=strict
ProtectHome=read-only
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
PrivateDevices=yes
PrivateTmp=yes
RemoveIPC=yes
`

// unitText returns the text of the unit file. See systemd.service(5).
func (v service) unitText(program string) (string, error) {
	for _, word := range slices.Concat([]string{program, v.home}, v.settings, v.writes) {
		if hasControlCharacter(word) {
			return "", usageError("%s can't stand in a unit: it has a control character", share.Escape(word))
		}
	}
	var b strings.Builder
	writeLine := func(text string) { b.WriteString(text + "\n") }
	if !v.packaged {
		writeLine(unitMark)
	}
	writeLine("[Unit]\nDescription=p2pshare, which shares files between peers\nDocumentation=man:p2pshare(1)")
	wanted := "default.target"
	if v.system {
		wanted = "multi-user.target"
		writeLine("Wants=network-online.target\nAfter=network-online.target")
	}
	writeLine("\n[Service]\nType=notify")
	args := []string{"daemon"}
	if v.home != "" {
		args = []string{"--home", v.home, "daemon"}
	}
	writeLine("ExecStart=" + quoteUnitValue(program) + " " + quoteWords(args, quoteForUnit))
	for _, set := range v.settings {
		writeLine("Environment=" + quoteUnitValue(set))
	}
	writeLine("Restart=on-failure\nRestartSec=5\nTimeoutStartSec=5min\nTimeoutStopSec=30")
	b.WriteString(confined)
	switch {
	case v.user != "":
		writeLine("User=" + v.user) // user names can't be quoted here
	case v.system:
		b.WriteString(isolated)
		if len(v.writes) > 0 { // change the owner of these directories at each start, because the dynamic user's ID may change
			for _, dir := range v.writes {
				writeLine("ReadWritePaths=" + quoteUnitValue(dir))
			}
			writeLine("ExecStartPre=+chown --recursive --no-dereference --reference=" + systemHome + "/. -- " + quoteWords(v.writes, quoteForUnit))
		}
	}
	writeLine("\n[Install]\nWantedBy=" + wanted)
	return b.String(), nil
}

func hasControlCharacter(word string) bool {
	return strings.ContainsFunc(word, func(r rune) bool { return r < ' ' || r == 0x7f })
}

// quoteForUnit quotes one argument of a command line in a unit file. The caller must refuse control characters.
func quoteForUnit(word string) string { return strings.ReplaceAll(quoteUnitValue(word), "$", "$$") }

// quoteUnitValue quotes a value in a unit file. It does not double $, because systemd expands variables only in the
// arguments of a command.
func quoteUnitValue(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`).Replace(text) + `"`
}
