package console

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/p2pshare/p2pshare/cli/internal/human"
)

// simulatedTerminal is a stream of IO that a test uses in place of a terminal.
type simulatedTerminal interface {
	TerminalSize() (width, height int)
}

// measureTerminal returns the size of a stream for which IsTerminal is true, or 0 if it is unknown.
func measureTerminal(stream any) (width, height int) {
	if t, ok := stream.(simulatedTerminal); ok {
		return t.TerminalSize()
	}
	width, height, _ = term.GetSize(int(stream.(*os.File).Fd()))
	return width, height
}

// IsTerminal reports whether a stream of IO is a terminal.
func IsTerminal(stream any) bool {
	if _, ok := stream.(simulatedTerminal); ok {
		return true
	}
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// IsInteractive reports whether the command may ask the user a question.
func (c *Console) IsInteractive() bool {
	return !c.JSON && !c.Quiet && IsTerminal(c.IO.In) && IsTerminal(c.IO.Err)
}

// TerminalWidth returns a function that returns the current width of w, or nil if w is not a terminal that
// can redraw a line.
func TerminalWidth(w io.Writer, termType string) func() int {
	if termType == "dumb" || !IsTerminal(w) {
		return nil
	}
	return func() int {
		width, _ := measureTerminal(w)
		if width <= 0 {
			return 80
		}
		return width
	}
}

// TerminalHeight returns the number of rows of w, at least human.ScreenRows, or 0 if w is not a terminal.
func TerminalHeight(w any) int {
	if !IsTerminal(w) {
		return 0
	}
	_, height := measureTerminal(w)
	return max(height, human.ScreenRows)
}

// AnswerMax is the maximum length of a short answer in bytes.
const AnswerMax = 64

// TypedMax is the maximum length of a typed line in bytes. It is long enough for a name or a link.
const TypedMax = 8 << 10

// Ask prints a question and reads a line. If ctx ends first, the reading goroutine stays blocked on the
// terminal, which is fine because the process then exits.
func (c *Console) Ask(ctx context.Context, in *bufio.Reader, question string) (string, error) {
	fmt.Fprint(c.IO.Err, question)
	type result struct {
		line []byte
		err  error
	}
	read := make(chan result, 1)
	go func() {
		line, err := in.ReadSlice('\n')
		read <- result{line, err}
	}()
	var r result
	select {
	case r = <-read:
	case <-ctx.Done():
		r.err = ctx.Err()
	}
	if r.err != nil {
		fmt.Fprintln(c.IO.Err) // add the missing line break after the question
	}
	return strings.TrimSpace(string(r.line)), r.err
}

// Confirm asks a question to which Enter means yes.
func (c *Console) Confirm(ctx context.Context, question string) bool {
	answer, err := c.Ask(ctx, bufio.NewReaderSize(c.IO.In, AnswerMax), question+" "+c.errStyle.Bold("[Y/n]")+" ")
	return err == nil && slices.Contains([]string{"", "y", "yes"}, strings.ToLower(answer))
}

// ReadKeys returns the bytes that the user types. Its goroutine ends with the process, because a read from a terminal
// can't be interrupted.
func ReadKeys(in io.Reader) <-chan byte {
	keys := make(chan byte)
	go func() {
		for key := make([]byte, 1); ; keys <- key[0] {
			if _, err := in.Read(key); err != nil {
				return
			}
		}
	}()
	return keys
}
