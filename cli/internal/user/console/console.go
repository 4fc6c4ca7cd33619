// Package console stands between a command and its user. It checks arguments and paths, prints results, progress and
// errors, asks questions, and opens the browser. It knows no settings, and starts no peer.
//
// Each command gets a [Console]. Begin reading at output.go, and then errors.go.
//
// # Output
//
// stdout contains only results, as text lines or, with --json, as one object per line. stderr contains progress, notes and
// errors. With -q there is no progress, and results that only confirm an action are not printed. Requested data, such as a
// listing or an ID, is always printed: commands write it to Console.Out, or use [PrintLines]. The caller escapes text from
// other peers with share.Escape.
//
// A terminal gets emphasis (style.go) and fewer details (brief.go). The output for a pipe must stay as scripts know it.
package console

import (
	"bufio"
	"context"
	"io"
	"log/slog"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
)

// IO holds the streams and the environment of a command.
type IO struct {
	In       io.Reader
	Out, Err io.Writer
	// Env returns the value of an environment variable, or "" if it is not set.
	Env func(string) string
	// Machine is the simulated computer of a test. Nil: the real one.
	Machine node.Machine
}

// Console is the connection of one command to its user. It is not safe for concurrent use.
type Console struct {
	IO      IO
	Out     *bufio.Writer // buffers the results for IO.Out; write errors are checked once, at the end
	Version string        // the version of the program

	JSON    bool // the flag --json
	Quiet   bool // the flag -q
	Verbose int  // how often the flag -v is given

	More     bool       // another result is printed immediately after this one, so Out need not be flushed
	NoteRows int        // rows of a terminal that the notes take
	ExitCode fault.Code // set by the first reported error

	// These fields are for Devices. Package config sets the first one, and package connect the others.
	Home       string        // the data directory
	Self       peer.ID       // the peer that the command uses
	OwnAliases *aliases.Book // nil unless that peer runs in this process

	outStyle, errStyle Style
	isOutTerminal      bool

	log  *slog.Logger    // set by OpenLog or Logger
	seen map[string]bool // see IsFirstTime

	verified *int // number of downloads since SumUpVerified; nil: each line says it
}

// New returns a console that uses these streams. The caller flushes Out at the end.
func New(streams IO) *Console {
	return &Console{IO: streams, Out: bufio.NewWriter(streams.Out), seen: map[string]bool{}, isOutTerminal: IsTerminal(streams.Out),
		outStyle: chooseStyle(streams.Out, streams.Env), errStyle: chooseStyle(streams.Err, streams.Env)}
}

// Connect is control.Connect on the command's machine.
func (c *Console) Connect(ctx context.Context, home string) (*control.Client, error) {
	return control.ConnectOn(ctx, c.IO.Machine, home, false)
}

// IsFirstTime reports whether this is the first call with this subject. A command uses it to print a note only once.
func (c *Console) IsFirstTime(subject string) bool {
	first := !c.seen[subject]
	c.seen[subject] = true
	return first
}
