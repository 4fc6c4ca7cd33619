package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

func (a *app) serviceInstallCommand() *cobra.Command {
	var print, noStart bool
	cmd := &cobra.Command{
		Use:   "install",
		Short: "Install the service, and start it now and at each boot",
		Long: `The service gets the settings that this command has from its flags and from the
environment. Like every daemon it also reads config.toml in its data directory.
Install it again to change the settings, or after you have replaced the program.`,
		Example: "  p2pshare service install --ipfs --max-up 10M\n  sudo p2pshare service install --system\n  p2pshare service install --print",
		Args:    expectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			v, err := a.serviceFromFlags(cmd)
			if err != nil {
				return err
			}
			if err := a.copySettingsToService(cmd, &v); err != nil {
				return err
			}
			if err := v.chooseUserAndDirs(); err != nil {
				return err
			}
			program, err := a.programPath()
			if err != nil {
				return err
			}
			runs := program
			if v.system && !isRunnableByAll(program) {
				runs = systemProgram
			}
			unit, err := v.unitText(runs)
			if err != nil {
				return err
			}
			if print {
				a.noteServiceProgram(program, runs)
				_, err := a.out.WriteString(unit)
				return err
			}
			return a.installService(cmd.Context(), v, program, runs, unit, !noStart)
		},
	}
	cmd.Flags().BoolVar(&print, "print", false, "print the unit file, and change nothing")
	cmd.Flags().BoolVar(&noStart, "no-start", false, "write the unit file, and do not call systemctl")
	addDaemonFlags(cmd)
	hideSettingFlags(cmd, "ipfs", "folder")
	return cmd
}

func (a *app) installService(ctx context.Context, v service, program, serviceProgram, unit string, start bool) error {
	if start {
		if err := a.requireSystemd(ctx); err != nil {
			return err
		}
	}
	if err := share.CheckMounted(v.home, v.home); err != nil {
		return err
	}
	if err := v.makeDirs(); err != nil {
		return err
	}
	a.noteReplacedService(v, unit)
	if serviceProgram != program {
		data, err := os.ReadFile(program)
		if err != nil {
			return err
		}
		if err := writeAtomically(serviceProgram, data, 0o755); err != nil {
			return err
		}
	}
	a.noteServiceProgram(program, serviceProgram)
	if err := v.writeUnit(unit); err != nil {
		return err
	}
	a.printServiceDone("installed", v)
	if !start {
		return nil
	}
	if !v.system {
		a.enableLinger(ctx)
	}
	if err := errors.Join(a.runSystemctl(ctx, v, "daemon-reload"), a.runSystemctl(ctx, v, "enable", unitName)); err != nil {
		return err
	}
	if pid := a.otherDaemonPID(ctx, v); pid != 0 {
		a.printNote("process %d runs a peer with this data directory: the service starts when that process ends", pid)
		return a.runSystemctl(ctx, v, "restart", "--no-block", unitName)
	}
	return a.runSystemctl(ctx, v, "restart", unitName) // also starts a stopped service
}

func (a *app) copySettingsToService(cmd *cobra.Command, v *service) error {
	s := &settings{home: v.home, values: map[string]value{}}
	for _, row := range settingTable {
		s.values[row.key] = a.readSettingValue(cmd, row, nil)
	}
	s.hideSecrets()
	if err := s.parseValues(); err != nil {
		return err
	}
	for _, row := range settingTable {
		if row.kind == secretSetting && len(s.values[row.key].texts) > 0 {
			a.printNote("%s is not written into the unit file, which others can read: write %s into %s", row.envName(), row.key, share.Escape(filepath.Join(v.home, configName)))
		}
	}
	return v.copyOverrides(s)
}

// copyOverrides gives the service the settings that s has from flags and from the environment.
func (v *service) copyOverrides(s *settings) error {
	for _, row := range settingTable {
		set := s.values[row.key]
		if len(set.texts) == 0 || set.from == configName || row.usage == "" { // secrets and the settings of other commands have no usage
			continue
		}
		text := strings.Join(set.texts, ",")
		if slices.Contains(pathKeys, row.key) {
			var err error
			if text, err = absolutePath(text); err != nil {
				return err
			}
		}
		if row.key == "folder" {
			v.folder = text
		}
		v.settings = append(v.settings, row.envName()+"="+text)
	}
	return nil
}

// plainName matches user names that need no quotes in a unit file. For other users the unit contains the user
// ID.
var plainName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]*$`) })

// chooseUserAndDirs determines the user of a system service. If a normal user owns the data directory, the service runs as
// that user. Otherwise it runs as a dynamic user, who can write only to the data directory and the download folder.
// chooseUserAndDirs then also sets these directories.
func (v *service) chooseUserAndDirs() error {
	if !v.system {
		return nil
	}
	if v.home != systemHome {
		if uid := nearestDirOwnerUID(v.home); uid > 0 && !isDynamicUID(uid) {
			v.user = strconv.Itoa(uid)
			if u, err := user.LookupId(v.user); err == nil && plainName().MatchString(u.Username) {
				v.user = u.Username
			}
			return nil
		}
		if err := checkEmptyOrDataDir(v.home); err != nil {
			return err
		}
		v.writes = append(v.writes, v.home)
	}
	switch {
	case v.folder != "":
		if err := checkEmptyOrDataDir(v.folder); err != nil {
			return err
		}
		v.writes = append(v.writes, v.folder)
	case v.home == systemHome:
		v.settings = append(v.settings, "P2PSHARE_FOLDER="+systemFolder)
	default:
		v.writes = append(v.writes, v.home+"-files")
		v.settings = append(v.settings, "P2PSHARE_FOLDER="+v.home+"-files")
	}
	return nil
}

// isDynamicUID reports whether uid is in the range that systemd uses for dynamic users. A directory with such an owner is
// from an earlier installation of the service.
func isDynamicUID(uid int) bool { return uid >= 61184 && uid <= 65519 }

// nearestDirOwnerUID returns the ID of the owner of dir or its closest existing parent; 0 is root.
func nearestDirOwnerUID(dir string) int {
	for ; ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil {
			return fileOwnerUID(info)
		} else if dir == filepath.Dir(dir) {
			return 0
		}
	}
}

func (v service) makeDirs() error {
	if v.user == "" {
		for _, dir := range v.writes { // the unit makes the dynamic user the owner of these directories
			if strings.HasPrefix(dir, "/tmp/") || strings.HasPrefix(dir, "/var/tmp/") {
				return fault.Errorf(fault.Refused, "the service can't use %s, because it has temporary directories of its own", share.Escape(dir)).
					WithHint("choose another directory, for example below /srv")
			}
			if err := os.MkdirAll(dir, 0o700); err != nil {
				return err
			}
		}
		return nil
	}
	if _, err := os.Stat(v.home); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	above := filepath.Dir(v.home)
	if err := (service{user: v.user, home: above}).makeDirs(); err != nil {
		return err
	}
	info, err := os.Stat(above)
	if err != nil {
		return err
	}
	return errors.Join(os.Mkdir(v.home, 0o700), copyOwner(info, v.home))
}

// checkEmptyOrDataDir returns an error if dir has files, because the service's user would become their owner. It accepts a
// data directory, and a directory of an earlier installation of the service.
func checkEmptyOrDataDir(dir string) error {
	if isDynamicUID(nearestDirOwnerUID(dir)) {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	isKey := func(e os.DirEntry) bool { return e.Name() == "identity.key" } // only a data directory has this file
	if len(entries) == 0 || slices.ContainsFunc(entries, isKey) {
		return nil
	}
	return fault.Errorf(fault.Refused, "%s has files already, and the service's own user would become their owner", share.Escape(dir)).
		WithHint("choose a directory that is empty or does not exist; or with --home the data directory of the person who is to run the peer")
}

// programPath returns the path of this program. It keeps a symbolic link, because the link may point to a
// newer version later.
func (a *app) programPath() (string, error) {
	program, err := os.Executable()
	if err != nil {
		return "", err
	}
	real, err := os.Stat(program)
	if err != nil {
		return "", fmt.Errorf("%w: it was replaced while it ran: try again", err)
	}
	called, err := exec.LookPath(os.Args[0])
	if err != nil {
		return program, nil
	}
	if called, err = filepath.Abs(called); err != nil {
		return program, nil
	}
	if info, err := os.Stat(called); err != nil || !os.SameFile(info, real) {
		return program, nil
	}
	return called, nil
}

// systemProgram is where the program is copied if a system service can't run it in place.
const systemProgram = "/usr/local/bin/p2pshare"

// unsuitableDirs lists directories that are not suitable for the program of a system service: they are
// emptied regularly, mounted at login, or not readable by other users.
var unsuitableDirs = []string{"/home", "/root", "/tmp", "/var/tmp", "/run", "/dev/shm"}

// isRunnableByAll reports whether all users can always run the program at its present path.
func isRunnableByAll(program string) bool {
	real, err := filepath.EvalSymlinks(program)
	if err != nil {
		return false
	}
	for _, path := range []string{program, real} {
		if slices.ContainsFunc(unsuitableDirs, func(dir string) bool { return strings.HasPrefix(path, dir+"/") }) {
			return false
		}
		for dir := path; ; dir = filepath.Dir(dir) {
			if info, err := os.Stat(dir); err != nil || info.Mode()&0o001 == 0 {
				return false
			}
			if dir == filepath.Dir(dir) {
				break
			}
		}
	}
	return true
}

// writeAtomically replaces a file. After a crash, the file has either the old or the new content.
func writeAtomically(path string, data []byte, mode os.FileMode) error {
	f, err := osfile.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Chmod(mode)); err != nil {
		return errors.Join(err, f.Close(), os.Remove(f.Name()))
	}
	return node.ReplaceFile(path, f)
}

func (a *app) noteServiceProgram(program, serviceProgram string) {
	switch {
	case serviceProgram != program:
		a.printNote("the service runs a copy of this program, %s, because others may not be able to read %s: install it again after an upgrade", serviceProgram, share.Escape(program))
	case strings.Contains(program, "go-build") || strings.HasPrefix(program, filepath.Clean(os.TempDir())+"/"):
		a.printNote("%s is a temporary file: install the program, and then its service", share.Escape(program))
	}
}

// noteReplacedService prints a note if the new unit replaces a service with another data directory.
func (a *app) noteReplacedService(v service, unit string) {
	old, err := os.ReadFile(v.path)
	if err != nil {
		return
	}
	_, before, _ := strings.Cut(restOfLineAfter(string(old), "ExecStart="), `"--home"`)
	_, now, _ := strings.Cut(restOfLineAfter(unit, "ExecStart="), `"--home"`)
	if before != now && before != "" {
		a.printNote("this replaces the service that ran with --home%s", share.Escape(strings.TrimSuffix(before, ` "daemon"`)))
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

// lingerMax is the timeout for loginctl.
const lingerMax = 10 * time.Second

// enableLinger lets this user's services run without a login.
func (a *app) enableLinger(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lingerMax)
	defer cancel()
	name := strconv.Itoa(os.Getuid())
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	if out, err := exec.CommandContext(ctx, "loginctl", "--no-ask-password", "enable-linger").CombinedOutput(); err != nil {
		a.printNote("the service ends when %s logs out, and starts at the next login: to run it always, use sudo loginctl enable-linger %s (%s)",
			share.Escape(name), share.Escape(name), fault.OneLine(strings.TrimSpace(string(out))))
		return
	}
	a.printNote("it runs from boot on, also when %s is not logged in; loginctl disable-linger ends that", share.Escape(name))
}

// otherDaemonPID returns the process ID of a daemon that uses the data directory but is not the service, or 0.
func (a *app) otherDaemonPID(ctx context.Context, v service) (pid int) {
	client, err := control.Connect(ctx, v.home)
	if err != nil {
		return 0
	}
	defer client.Close()
	if a.serviceState(ctx, v) == "active" || client.Hello().Service < api.ServiceServing {
		return 0
	}
	return client.Hello().PID
}
