package console

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"strings"
	"time"
)

// launchMax is how long systemd may take to start a program.
const launchMax = 5 * time.Second

// startOnDesktop starts a browser or a file manager, and does not wait for its end.
func (c *Console) startOnDesktop(ctx context.Context, program *exec.Cmd) error {
	if isRestrictedService(c.IO.Env) {
		return startThroughSystemd(ctx, c.IO.Env, program)
	}
	if err := program.Start(); err != nil {
		return err
	}
	go program.Wait() // ends when the user closes the window, which may be after this process has ended
	return nil
}

// isRestrictedService reports whether children would inherit the restrictions of a systemd unit, with which a browser
// can't build its sandbox. The variable alone is no proof, because some terminals are units.
func isRestrictedService(env func(string) string) bool {
	status, _ := os.ReadFile("/proc/self/status") // systems without this file have no systemd
	return env("INVOCATION_ID") != "" && bytes.Contains(status, []byte("NoNewPrivs:\t1"))
}

// startThroughSystemd runs a program in a unit of its own.
func startThroughSystemd(ctx context.Context, env func(string) string, program *exec.Cmd) error {
	ctx, cancel := context.WithTimeout(ctx, launchMax)
	defer cancel()
	args := []string{"--user", "--quiet", "--collect", "--property=KillMode=process"} // the browser outlives xdg-open
	for _, name := range []string{"DISPLAY", "WAYLAND_DISPLAY", "XAUTHORITY"} {
		if value := env(name); value != "" {
			args = append(args, "--setenv="+name+"="+value)
		}
	}
	args = append(args, "--")
	for _, word := range program.Args {
		args = append(args, strings.ReplaceAll(word, "$", "$$")) // systemd expands variables
	}
	return exec.CommandContext(ctx, FindProgram("systemd-run"), args...).Run()
}
