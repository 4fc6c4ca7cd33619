package console

import (
	"context"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/desktop"
)

// showMax is how long the file manager may take to answer.
const showMax = 5 * time.Second

// FindFileManager returns a function that shows a file in the file manager, or nil if there is none. The
// function never opens the file itself, because that could run it.
func (c *Console) FindFileManager() func(ctx context.Context, path string) error {
	// A daemon that systemd has started may lack DISPLAY, but reaches the desktop through D-Bus.
	hasBus := c.IO.Env("DBUS_SESSION_BUS_ADDRESS") != "" && filepath.IsAbs(FindProgram("xdg-open"))
	if runtime.GOOS != "windows" && runtime.GOOS != "darwin" && !HasDesktop(c.IO.Env) && !hasBus {
		return nil
	}
	return func(ctx context.Context, path string) error {
		ctx, cancel := context.WithTimeout(ctx, showMax)
		defer cancel()
		if hasBus && desktop.ShowViaBus(ctx, c.IO.Env, path) == nil {
			return nil
		}
		words := chooseFileManagerCommand(runtime.GOOS, path)
		show := exec.Command(FindProgram(words[0]), words[1:]...)
		show.Dir = filepath.Dir(path)
		if err := c.startOnDesktop(ctx, show); err != nil {
			return fault.Errorf(fault.Failed, "no file manager could be started: %s", fault.OneLine(err.Error())).OfKind("not_here")
		}
		return nil
	}
}

// chooseFileManagerCommand returns the command that shows path. It must run in the directory that contains path.
func chooseFileManagerCommand(system, path string) []string {
	switch {
	case system == "darwin":
		return []string{"open", "-R", path}
	case system == "windows" && strings.ContainsAny(path, ",="): // Explorer would take the rest for another file, and open it
		return []string{"explorer", "."}
	case system == "windows":
		return []string{"explorer", "/select,", path}
	}
	return []string{"xdg-open", filepath.Dir(path)}
}
