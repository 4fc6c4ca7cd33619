package lab

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
)

// Program is the path of the tested program, which TestMain builds unless only the quick set runs.
var Program string

// Build builds the program, with additional flags for go build.
func Build(path string, flags ...string) error {
	args := slices.Concat([]string{"build", "-trimpath", "-ldflags=-w", "-o", path}, flags, []string{"github.com/p2pshare/p2pshare/cli/p2pshare"})
	c := exec.Command("go", args...)
	c.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("build the program: %w\n%s", err, out)
	}
	return nil
}

// RoleVariable is the environment variable with the role of a test binary that RoleCommand has started.
const RoleVariable = "E2E_ROLE"

// RoleCommand returns a command that runs the test binary in a namespace with one of the roles that TestMain knows.
func RoleCommand(t testing.TB, ns, role string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := CommandIn(t.Context(), ns, self)
	c.Env = append(os.Environ(), RoleVariable+"="+role)
	return c
}

// CommandIn returns a command that runs in a namespace, or in the current one if ns is empty. The process ID
// is that of the command itself, because ip replaces itself.
func CommandIn(ctx context.Context, ns string, args ...string) *exec.Cmd {
	if ns != "" {
		args = slices.Concat([]string{"ip", "netns", "exec", ns}, args)
	}
	return exec.CommandContext(ctx, args[0], args[1:]...)
}

// EarlierVariable is the environment variable with the path of a program of an earlier version, which .ci/mixed-versions
// sets. Without it, TestCodesWorkWithEarlierVersions runs only the current version.
const EarlierVariable = "EARLIER_VERSION"
