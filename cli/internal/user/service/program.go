package service

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// programPath returns the path of this program. It keeps a symbolic link, because the link may point to a
// newer version later.
func programPath() (string, error) {
	program, err := os.Executable()
	if err != nil {
		return "", err
	}
	program = preferStablePath(program)
	real, err := os.Stat(program)
	if err != nil {
		return "", fmt.Errorf("%w: it was replaced while it ran: try again", err)
	}
	called, err := exec.LookPath(os.Args[0])
	if err != nil {
		return program, nil
	}
	called, err = filepath.Abs(called)
	if err != nil {
		return program, nil
	}
	if info, err := os.Stat(called); err != nil || !os.SameFile(info, real) {
		return program, nil
	}
	return preferStablePath(called), nil
}

// systemProgram is where the program is copied if a system service can't run it in place.
const systemProgram = "/usr/local/bin/p2pshare"

// unsuitableDirs lists directories that are not suitable for the program of a system service: they are
// emptied regularly, mounted at login, or not readable by other users.
var unsuitableDirs = []string{"/home", "/root", "/tmp", "/var/tmp", "/run", "/dev/shm"}

// isRunnableByAll reports whether all users can always run the program at its present path.
func isRunnableByAll(program string) bool {
	real, err := filepath.EvalSymlinks(program)
	if err != nil {
		return false
	}
	for _, path := range []string{program, real} {
		if slices.ContainsFunc(unsuitableDirs, func(dir string) bool { return strings.HasPrefix(path, dir+"/") }) {
			return false
		}
		for dir := path; ; dir = filepath.Dir(dir) {
			if info, err := os.Stat(dir); err != nil || info.Mode()&0o001 == 0 {
				return false
			}
			if dir == filepath.Dir(dir) {
				break
			}
		}
	}
	return true
}

func noteServiceProgram(con *console.Console, program, serviceProgram string) {
	switch {
	case serviceProgram != program:
		con.PrintNote("the service runs a copy of this program, %s, because others may not be able to read %s: install it again after an upgrade", serviceProgram, share.Escape(program))
	case strings.Contains(program, "go-build") || strings.HasPrefix(program, filepath.Clean(os.TempDir())+"/"):
		con.PrintNote("%s is a temporary file: install the program, and then its service", share.Escape(program))
	}
}
