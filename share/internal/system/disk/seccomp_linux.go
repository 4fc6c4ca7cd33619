package disk

import (
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// statx is unix.Statx, but returns an error on a system that would kill the process for that call, as Android does before 11.
func statx(dir int, path string, flags, mask int, st *unix.Statx_t) error {
	if !survivesStatx() {
		return unix.ENOSYS
	}
	return unix.Statx(dir, path, flags, mask, st)
}

var (
	survivesStatx   = sync.OnceValue(func() bool { return survivesCall(unix.SYS_STATX) })
	survivesOpenat2 = sync.OnceValue(func() bool { return survivesCall(unix.SYS_OPENAT2) })
)

// survivesCall lets a child process try a system call if this process has a filter for those. No call tells what a filter
// forbids, and Go can't recover from its signal. Containers also have filters, and must keep their birth times.
func survivesCall(number uintptr) bool {
	if mode, err := unix.PrctlRetInt(unix.PR_GET_SECCOMP, 0, 0, 0, 0); err != nil || mode != unix.SECCOMP_MODE_FILTER {
		return true
	}

	child, err := startProbe(number)
	var status unix.WaitStatus
	if err == nil {
		_, err = unix.Wait4(child, &status, 0, nil) // the handlers of Go restart this call
	}
	if err != nil {
		return runtime.GOOS != "android"
	}
	return status.Exited()
}

// startProbe blocks all signals for the child, so that the filter kills it before a handler of Go can print anything.
func startProbe(number uintptr) (child int, _ error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	var all, before unix.Sigset_t
	for i := range all.Val {
		all.Val[i] = ^all.Val[i]
	}
	if err := unix.PthreadSigmask(unix.SIG_SETMASK, &all, &before); err != nil {
		return 0, err
	}
	defer unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil)

	pid, errno := forkAndCall(number)
	if errno != 0 {
		return 0, errno
	}
	return int(pid), nil
}

// forkAndCall returns only in the parent. The child has no runtime, so it may only make system calls.
//
//go:nosplit
//go:norace
func forkAndCall(number uintptr) (pid uintptr, errno syscall.Errno) {
	pid, _, errno = syscall.RawSyscall6(unix.SYS_CLONE, uintptr(unix.SIGCHLD), 0, 0, 0, 0, 0)
	if pid != 0 || errno != 0 {
		return pid, errno
	}

	syscall.RawSyscall6(unix.SYS_PRCTL, unix.PR_SET_DUMPABLE, 0, 0, 0, 0, 0) // no core file
	syscall.RawSyscall6(number, 0, 0, 0, 0, 0, 0)
	syscall.RawSyscall6(unix.SYS_EXIT_GROUP, 0, 0, 0, 0, 0, 0)
	return 0, 0
}
