package console

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// EnableSingleKeyInput makes a console pass on each key at once, without showing it. restore undoes this.
func EnableSingleKeyInput(in any) (restore func(), err error) {
	f, ok := in.(*os.File)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	console := windows.Handle(f.Fd())
	var before uint32
	if err := windows.GetConsoleMode(console, &before); err != nil {
		return nil, err
	}
	return func() { windows.SetConsoleMode(console, before) },
		windows.SetConsoleMode(console, before&^(windows.ENABLE_LINE_INPUT|windows.ENABLE_ECHO_INPUT))
}
