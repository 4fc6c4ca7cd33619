package lab

import (
	"os/exec"
	"testing"
)

// Python is the interpreter that finds the modules of Debian's packages.
const Python = "/usr/bin/python3"

// HasLibtorrent reports whether libtorrent is installed.
func HasLibtorrent() bool { return exec.Command(Python, "-c", "import libtorrent").Run() == nil }

// NeedLibtorrent skips the test if libtorrent is missing.
func NeedLibtorrent(t testing.TB) {
	t.Helper()
	if !HasLibtorrent() {
		t.Skip("needs the Debian package python3-libtorrent")
	}
}
