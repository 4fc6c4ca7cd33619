package console

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/p2pshare/p2pshare/cli/internal/user/human"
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
	fmt.Fprint(c.IO.Err, fitTo(c.IO.Err, question))
	type result struct {
		line string
		err  error
	}
	read := make(chan result, 1)
	go func() {
		line, err := readLine(in)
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
	return r.line, r.err
}

// readLine returns a line without the spaces around it. If the line does not fit into the buffer of in, readLine skips all
// of it and returns bufio.ErrBufferFull, so that its end is never taken for an answer.
func readLine(in *bufio.Reader) (string, error) {
	line, err := in.ReadSlice('\n')
	if err != bufio.ErrBufferFull {
		return strings.TrimSpace(string(line)), err
	}
	for err == bufio.ErrBufferFull {
		_, err = in.ReadSlice('\n')
	}
	return "", cmp.Or(err, bufio.ErrBufferFull)
}

// IsYes reports whether a typed line is a clear yes. An empty line is not.
func IsYes(answer string) bool {
	return strings.EqualFold(answer, "y") || strings.EqualFold(answer, "yes")
}

// AskForConsent asks a question to which only the line y or yes agrees. hasAnswered is false if no line was typed.
func (c *Console) AskForConsent(ctx context.Context, question string) (agrees, hasAnswered bool) {
	answer, err := c.Ask(ctx, bufio.NewReaderSize(c.IO.In, AnswerMax), question+" "+c.errStyle.Bold("[y/N]")+" ")
	return err == nil && IsYes(answer), err == nil
}

// Confirm asks a question to which Enter means yes.
func (c *Console) Confirm(ctx context.Context, question string) bool {
	answer, err := c.Choose(ctx, question, "[Y/n]")
	return err == nil && (answer == "" || IsYes(answer))
}

// Choose asks a question that ends with its choices, and returns the answer.
func (c *Console) Choose(ctx context.Context, question, choices string) (string, error) {
	return c.Ask(ctx, bufio.NewReaderSize(c.IO.In, AnswerMax), question+" "+c.errStyle.Bold(choices)+" ")
}

// ReadLines returns the lines that the user types, without the spaces around them. A line of more than AnswerMax bytes
// arrives as an empty one. The goroutine ends with the process, because a read from a terminal can't be interrupted.
func ReadLines(in io.Reader) <-chan string {
	lines := make(chan string)
	go func() {
		buffered := bufio.NewReaderSize(in, AnswerMax)
		for {
			line, err := readLine(buffered)
			if err != nil && err != bufio.ErrBufferFull {
				return
			}
			lines <- line
		}
	}()
	return lines
}
