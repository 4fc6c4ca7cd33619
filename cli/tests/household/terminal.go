package household

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// A command is one run of p2pshare, with its screen and its keyboard.
type command struct {
	device  *device
	args    []string
	typedAt time.Time
	// printedBy is the command on whose screen the person has found this one, or nil.
	printedBy     *command
	isInterrupted bool
	isScript      bool

	spelled   []string // args as the program gets them, perhaps with symbolic links
	linkedDir string   // the working directory if it is spelled with a link, or ""

	screen    *screen
	keyboard  *keyboard
	interrupt context.CancelFunc      // presses Ctrl-C
	end       context.CancelCauseFunc // is like another signal
	ended     chan struct{}
	exit      int       // valid after ended is closed
	endedAt   time.Time // valid after ended is closed
}

// start runs a command in a terminal or, if input is not nil, with pipes as in a script. It does not wait.
func (d *device) start(input io.Reader, args ...string) *command {
	ctx, end := context.WithCancelCause(context.Background())
	interrupt := func() { end(nil) }
	c := &command{device: d, args: args, typedAt: time.Now(), interrupt: interrupt, end: end, ended: make(chan struct{})}
	c.screen = &screen{changed: make(chan struct{}, 1), transcript: d.transcript}
	c.keyboard = &keyboard{lines: make(chan string, 1), ended: c.ended}
	streams := cli.IO{In: c.keyboard, Out: c.screen, Err: c.screen, Env: d.getenv, Machine: d.machine}
	if input != nil {
		c.isScript = true
		pipe := struct{ io.Writer }{c.screen}
		streams.In = input
		streams.Out = pipe
		streams.Err = pipe
	}

	c.spelled = slices.Clone(args)
	if d.speller != nil {
		d.speller.spellCommand(c)
	}

	d.commands = append(d.commands, c)
	go func() {
		defer close(c.ended)
		defer interrupt()
		c.exit = cli.Run(ctx, c.spelled, streams)
		c.endedAt = time.Now()
	}()
	return c
}

// verb returns the first argument that is neither a flag nor the value of one.
func (c *command) verb() string { return c.operands()[0] }

// operands returns the arguments without the flags and their values.
func (c *command) operands() (words []string) {
	for i, arg := range c.args {
		isValue := i > 0 && slices.Contains(flagsWithValue, c.args[i-1])
		if !isValue && !isFlag(arg) {
			words = append(words, arg)
		}
	}
	return words
}

// flagValue returns the value of a flag, or "".
func (c *command) flagValue(flag string) string {
	if i := slices.Index(c.args, flag); i >= 0 {
		return c.args[i+1]
	}
	return ""
}

// outputPath returns the value of -o as a key of files, or ".".
func (c *command) outputPath() string { return c.device.relativePath(c.flagValue("-o")) }

func (c *command) pressCtrlC() {
	c.isInterrupted = true
	c.interrupt()
}

func (c *command) isRunning() bool {
	select {
	case <-c.ended:
		return false
	default:
		return true
	}
}

func (c *command) hasEndedBefore(t time.Time) bool { return !c.isRunning() && c.endedAt.Before(t) }

// terminal makes a stream a terminal for p2pshare. It is so wide that no line is wrapped.
type terminal struct{}

func (terminal) TerminalSize() (width, height int) { return 1000, 50 }

// screen collects stdout and stderr.
type screen struct {
	terminal
	changed    chan struct{}
	transcript io.Writer // that of the device; may be nil

	mu   sync.Mutex
	text strings.Builder // guarded by mu
}

func (s *screen) Write(p []byte) (int, error) {
	if s.transcript != nil {
		s.transcript.Write(p)
		if bytes.HasPrefix(p, []byte("time=")) {
			return len(p), nil
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	chans.TrySend(s.changed, struct{}{})
	return s.text.Write(p)
}

func (s *screen) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

// keyboard is the stdin of a terminal.
type keyboard struct {
	terminal
	lines  chan string
	ended  <-chan struct{}
	unread string
}

func (k *keyboard) Read(p []byte) (int, error) {
	if k.unread == "" {
		select {
		case k.unread = <-k.lines:
		case <-k.ended:
			return 0, io.EOF
		}
	}
	n := copy(p, k.unread)
	k.unread = k.unread[n:]
	return n, nil
}

// typeLine types a line and Enter. The terminal shows it.
func (c *command) typeLine(line string) {
	io.WriteString(c.screen, line+"\n")
	c.keyboard.lines <- line + "\n"
}
