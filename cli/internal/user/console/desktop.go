package console

import (
	"os"
	"path/filepath"
)

// HasDesktop reports whether the environment names a display of X11 or Wayland.
func HasDesktop(env func(string) string) bool {
	return env("DISPLAY") != "" || env("WAYLAND_DISPLAY") != ""
}

// FindProgram returns the path of a program in PATH, or just the name if the program is not found. It replaces the search of
// exec.Command, which uses the system call faccessat2 on Linux. Android kills programs that make this call.
func FindProgram(name string) string {
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		path := filepath.Join(dir, name)
		if i, err := os.Stat(path); err == nil && filepath.IsAbs(path) && i.Mode().IsRegular() && i.Mode()&0o111 != 0 {
			return path
		}
	}
	return name
}
