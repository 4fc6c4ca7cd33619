package help

import (
	"os"
	"os/exec"
	"os/signal"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

// pageColumnsMin is the minimum width of a page, even on a narrower terminal.
const pageColumnsMin = 40

// showManualPage prints a page of the manual as plain text. On a terminal it uses the user's pager.
func showManualPage(con *console.Console, markdown string) error {
	columns := helpColumns
	if width := console.TerminalWidth(con.IO.Out, ""); width != nil {
		columns = min(columns, max(width(), pageColumnsMin))
	}
	page := renderPage(markdown, columns)
	if console.IsTerminal(con.IO.Out) && runPager(con, page) {
		return nil
	}
	_, err := con.Out.WriteString(page)
	return err
}

// runPager shows text in the program set by PAGER, or in less. It returns false if that program fails.
func runPager(con *console.Console, text string) (shown bool) {
	words := strings.Fields(con.IO.Env("PAGER"))
	if len(words) == 0 {
		words = []string{"less"}
	}
	cmd := exec.Command(console.FindProgram(words[0]), words[1:]...)
	cmd.Stdin = strings.NewReader(text)
	cmd.Stdout = con.IO.Out
	cmd.Stderr = con.IO.Err
	if con.IO.Env("LESS") == "" {
		cmd.Env = append(os.Environ(), "LESS=FRX") // makes less exit immediately if the page fits on the screen
	}
	if cmd.Start() != nil {
		return false
	}
	signal.Ignore(os.Interrupt) // Ctrl-C is for the pager, which must restore the terminal before it exits
	defer signal.Reset(os.Interrupt)
	return cmd.Wait() == nil
}
