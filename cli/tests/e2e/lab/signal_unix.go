//go:build !windows

package lab

import "syscall"

// SigHalt pauses a process, and SigGoOn resumes it.
const SigHalt, SigGoOn = syscall.SIGSTOP, syscall.SIGCONT
