package console

import (
	"os"

	"golang.org/x/sys/windows"
)

// followsEscapes reports whether a console follows escape codes. A legacy console would print them.
func followsEscapes(f *os.File) bool {
	var mode uint32
	return windows.GetConsoleMode(windows.Handle(f.Fd()), &mode) == nil && mode&windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING != 0
}
