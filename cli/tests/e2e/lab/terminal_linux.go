package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Terminal is a pseudo-terminal on which a command runs.
type Terminal struct {
	master *os.File
	Shown  Output
	cmd    *exec.Cmd
	read   sync.WaitGroup
}

// OnTerminal runs a command of p on a terminal, with its network flags. change may redirect some of its
// streams, or switch the styles on.
func (p *Peer) OnTerminal(t *testing.T, columns uint16, change func(*exec.Cmd), args ...string) *Terminal {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), CommandMax)
	t.Cleanup(cancel)
	c := p.Command(ctx, slices.Concat(args, p.Flags)...)
	c.Args = slices.DeleteFunc(c.Args, func(a string) bool { return a == "--json" })
	c.Env = append(c.Env, "TERM=xterm", "NO_COLOR=1")
	master, slave := OpenTerminal(t, columns)
	c.Stdin = slave
	c.Stdout = slave
	c.Stderr = slave
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	change(c)
	err := c.Start()
	slave.Close()
	if err != nil {
		t.Fatal(err)
	}
	term := ReadTerminal(master, c)
	t.Cleanup(func() {
		c.Process.Kill()
		term.End()
	})
	return term
}

// OpenTerminal creates a pseudo-terminal with this many columns.
func OpenTerminal(t *testing.T, columns uint16) (master, slave *os.File) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("there are no pseudo-terminals here: %v", err)
	}
	raw, err := master.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	number := 0
	controlErr := raw.Control(func(fd uintptr) {
		number, err = unix.IoctlGetInt(int(fd), unix.TIOCGPTN)
		err = errors.Join(err, unix.IoctlSetPointerInt(int(fd), unix.TIOCSPTLCK, 0),
			unix.IoctlSetWinsize(int(fd), unix.TIOCSWINSZ, &unix.Winsize{Row: 40, Col: columns}))
	})
	if err := errors.Join(err, controlErr); err != nil {
		t.Fatal(err)
	}
	slave, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	return master, slave
}

// ReadTerminal collects the output of a running command on a terminal.
func ReadTerminal(master *os.File, c *exec.Cmd) *Terminal {
	term := &Terminal{master: master, cmd: c}
	term.read.Go(func() { io.Copy(&term.Shown, master) }) // ends with EIO when the last slave is closed
	return term
}

// Await waits until the output after the first n bytes matches.
func (term *Terminal) Await(t *testing.T, n int, match *regexp.Regexp) string {
	t.Helper()
	deadline := time.After(CommandMax)
	for {
		text, more := term.Shown.After(n)
		if match.MatchString(text) {
			return text
		}
		select {
		case <-more:
		case <-deadline:
			t.Fatalf("the terminal does not show what matches %q:\n%q", match, text)
		}
	}
}

// Write types keys.
func (term *Terminal) Write(t *testing.T, keys string) {
	t.Helper()
	if _, err := term.master.WriteString(keys); err != nil {
		t.Fatal(err)
	}
}

// End waits until the command ends, and returns its exit code.
func (term *Terminal) End() int {
	term.cmd.Wait()
	term.read.Wait()
	term.master.Close()
	return term.cmd.ProcessState.ExitCode()
}
