//go:build !windows

package console

func openWithWindowsShell(string) (started bool) { return false }
