package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

var withoutSystemd = map[string]string{
	"darwin":  "let launchd run p2pshare daemon: p2pshare help manual daemon shows how",
	"windows": "let Windows start it at each login: p2pshare help manual daemon shows how",
	"linux":   "let the program that starts services here run p2pshare daemon; in a container, run it directly",
}

// requireSystemd returns an error if systemd is not running, as in most containers. It is called before any file
// is written.
func requireSystemd(ctx context.Context) error {
	out, err := exec.CommandContext(ctx, "systemctl", "is-system-running").Output()
	if word := strings.TrimSpace(string(out)); errors.Is(err, exec.ErrNotFound) || word == "offline" {
		return fault.Errorf(fault.Failed, "systemd does not run here").WithHint("%s", withoutSystemd["linux"])
	}
	return ctx.Err()
}

// queryState returns systemd's state of the unit, for example active, inactive or failed.
func queryState(ctx context.Context, con *console.Console, inst installation) string {
	out, err := newSystemctl(ctx, con, inst, "is-active", unitName).Output()
	if word := strings.TrimSpace(string(out)); word != "" && len(word) < 32 {
		return share.Escape(word)
	}
	if err != nil {
		return "installed; systemd does not answer"
	}
	return "installed"
}

// packagedUnitPath returns the path of the unit file that systemd uses, for example one from a package. It
// returns "" if the file was written by the command "p2pshare service install".
func packagedUnitPath(ctx context.Context, con *console.Console, inst installation) string {
	out, err := newSystemctl(ctx, con, inst, "show", "--property=FragmentPath", "--value", unitName).Output()
	path := strings.TrimSpace(string(out))
	if err != nil || path == inst.path || !filepath.IsAbs(path) {
		return ""
	}
	return path
}

func runSystemctl(ctx context.Context, con *console.Console, inst installation, args ...string) error {
	out, err := newSystemctl(ctx, con, inst, args...).CombinedOutput()
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	said := cmp.Or(strings.TrimSpace(string(out)), err.Error())
	e := fault.Errorf(fault.Failed, "systemctl %s: %s", strings.Join(args, " "), fault.OneLine(said))
	if args[0] == "restart" {
		return e.WithHint("its log shows why: journalctl %s", strings.Join(inst.systemctlArgs("--unit", unitName, "--lines", "20"), " "))
	}
	return e.WithHint("with --no-start, or --no-stop, only the unit %s is written or removed", share.Escape(inst.path))
}

// newSystemctl returns a systemctl command for the service. It sets XDG_RUNTIME_DIR if that is missing, as in a
// shell started by su or sudo, because systemctl needs it to find the user's services.
func newSystemctl(ctx context.Context, con *console.Console, inst installation, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, "systemctl", inst.systemctlArgs(args...)...)
	if !inst.system && con.IO.Env("XDG_RUNTIME_DIR") == "" {
		c.Env = append(os.Environ(), fmt.Sprintf("XDG_RUNTIME_DIR=/run/user/%d", os.Getuid()))
	}
	return c
}

func (inst installation) systemctlArgs(args ...string) []string {
	if inst.system {
		return args
	}
	return append([]string{"--user"}, args...)
}

// lingerMax is the timeout for loginctl.
const lingerMax = 10 * time.Second

// enableLinger lets this user's services run without a login.
func enableLinger(ctx context.Context, con *console.Console) {
	ctx, cancel := context.WithTimeout(ctx, lingerMax)
	defer cancel()
	name := strconv.Itoa(os.Getuid())
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	if out, err := exec.CommandContext(ctx, "loginctl", "--no-ask-password", "enable-linger").CombinedOutput(); err != nil {
		con.PrintNote("the service ends when %s logs out, and starts at the next login: to run it always, use sudo loginctl enable-linger %s (%s)",
			share.Escape(name), share.Escape(name), fault.OneLine(strings.TrimSpace(string(out))))
		return
	}
	con.PrintNote("it runs from boot on, also when %s is not logged in; loginctl disable-linger ends that", share.Escape(name))
}

// NotifySystemd reports the state of the daemon to systemd: see sd_notify(3). It does nothing if systemd did
// not start this process.
func NotifySystemd(con *console.Console, state string) {
	path := con.IO.Env("NOTIFY_SOCKET") // a leading @ means an abstract socket; net.DialUnix also accepts this form
	if path == "" {
		return
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: path, Net: "unixgram"})
	if err == nil {
		defer c.Close()
		_, err = c.Write([]byte(state))
	}
	if err != nil {
		con.Logger().Warn("notifying systemd failed", "err", err)
	}
}
