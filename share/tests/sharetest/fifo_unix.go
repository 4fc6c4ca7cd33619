//go:build unix

package sharetest

import "syscall"

func MakeFIFO(path string) error { return syscall.Mkfifo(path, 0o600) }
