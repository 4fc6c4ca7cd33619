package cli

import (
	"fmt"
	"os"

	"github.com/inconshreveable/mousetrap"
	"golang.org/x/sys/windows"
)

// enableANSIEscapes makes the console follow escape codes, such as the one that erases a line. cmd.exe and PowerShell 5
// print them otherwise. If f is no console, it does nothing.
func enableANSIEscapes(f *os.File) {
	var mode uint32
	if h := windows.Handle(f.Fd()); windows.GetConsoleMode(h, &mode) == nil {
		windows.SetConsoleMode(h, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING)
	}
}

// isDoubleClicked reports whether the user has started the program in Explorer, and not in a terminal.
func isDoubleClicked() bool { return mousetrap.StartedByExplorer() }

// keepWindowOpen lets the user read what the program has printed, because the window closes when it ends.
func keepWindowOpen() {
	fmt.Print("\nPress Enter to close this window.")
	fmt.Scanln()
}
