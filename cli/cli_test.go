package cli

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// runCommand returns what a command prints on stdout.
func runCommand(t *testing.T, args ...string) string {
	t.Helper()
	var out, err bytes.Buffer
	if code := Run(t.Context(), args, IO{In: strings.NewReader(""), Out: &out, Err: &err, Env: func(string) string { return "" }}); code != 0 {
		t.Fatalf("%q: exit %d: %s", args, code, &err)
	}
	return out.String()
}

// TestNohupIsKept runs in a separate process, because signal.Ignore can't be undone, and the processes of
// other tests would inherit it.
func TestNohupIsKept(t *testing.T) {
	testset.Slow(t)
	const own = "P2PSHARE_TEST_NOHUP"
	if os.Getenv(own) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^TestNohupIsKept$")
		cmd.Env = append(os.Environ(), own+"=true")
		if output, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, output)
		}
		return
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // the tests themselves may run under nohup
	if !slices.Contains(terminationSignals(), os.Signal(syscall.SIGHUP)) {
		t.Error("a hangup does not end a command")
	}
	signal.Ignore(syscall.SIGHUP)
	if slices.Contains(terminationSignals(), os.Signal(syscall.SIGHUP)) {
		t.Error("a hangup ends a command under nohup")
	}
}

func TestInterruptHidesErrorsThatItCaused(t *testing.T) {
	for _, tt := range []struct {
		err  error
		want fault.Code
	}{
		{errors.New("stream reset"), fault.Interrupted},
		{context.Canceled, fault.Interrupted},
		{context.DeadlineExceeded, fault.Interrupted},
		{share.ErrExists, fault.Refused},
	} {
		if got := fault.Of(asInterrupted(tt.err)).Code; got != tt.want {
			t.Errorf("asInterrupted(%v) has code %d, want %d", tt.err, got, tt.want)
		}
	}
}

// Each command must have a manual page, without text that roff would take for a macro.
func TestManPages(t *testing.T) {
	packaged, err := Packaged(Version)
	if err != nil {
		t.Fatal(err)
	}
	pages := 0
	macros := []string{".TH ", ".SH ", ".TP", ".B ", ".BR ", ".PP", ".nf", ".fi"}
	visitCommands(newRootCommand(new(console.Console)), func(cmd *cobra.Command) {
		pages++
		page := packaged["share/man/man1/"+strings.ReplaceAll(cmd.CommandPath(), " ", "-")+".1"]
		if cmd.Hidden { // no package has its page
			page = runCommand(t, append([]string{"man"}, commandWords(cmd)...)...)
		}
		for line := range strings.Lines(page) {
			known := slices.ContainsFunc(macros, func(macro string) bool { return strings.HasPrefix(line, macro) })
			if strings.HasPrefix(line, "'") || (strings.HasPrefix(line, ".") && !known) {
				t.Errorf("%s: %q", cmd.CommandPath(), line)
			}
		}
		for _, part := range []string{".SH NAME\n", ".SH SYNOPSIS\n", ".SH EXIT STATUS\n"} {
			if !strings.Contains(page, part) {
				t.Errorf("%s lacks %q", cmd.CommandPath(), part)
			}
		}
	})
	if pages < 30 {
		t.Errorf("%d pages", pages)
	}
}

// interruptingWriter calls the function at each write.
type interruptingWriter func()

func (interrupt interruptingWriter) Write(p []byte) (int, error) {
	interrupt()
	return len(p), nil
}

func TestInterruptAfterTheResultOfAddIsItsNormalEnd(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var stderr bytes.Buffer
	args := []string{"--home", t.TempDir(), "add", "cli.go", "--no-lan", "--no-dht", "--listen", "/ip4/127.0.0.1/tcp/0"}
	code := Run(ctx, args, IO{In: strings.NewReader(""), Out: interruptingWriter(interrupt), Err: &stderr, Env: func(string) string { return "" }})
	if code != 0 || !strings.Contains(stderr.String(), "has stopped sharing") {
		t.Errorf("exit %d: %s", code, &stderr)
	}
}
