package cli_test

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// refusals lists what a system may refuse, by the name that scripts use. Each entry is a system call, the offset of one
// of its arguments in the data of a filter, the value of this argument, and the answer.
var refusals = map[string]struct{ call, offset, value, answer uint32 }{
	// Android 11 and later
	"netlink":    {unix.SYS_BIND, thirdArg, unix.SizeofSockaddrNetlink, refuse(unix.EACCES)},
	"faccessat2": {unix.SYS_FACCESSAT2, thirdArg, unix.X_OK, unix.SECCOMP_RET_TRAP},
	"openat2":    {unix.SYS_OPENAT2, callNumber, unix.SYS_OPENAT2, unix.SECCOMP_RET_TRAP},
	// Android 8 to 10
	"statx": {unix.SYS_STATX, callNumber, unix.SYS_STATX, unix.SECCOMP_RET_TRAP},
	// old kernels, and systems that imitate Linux
	"reuseport": {unix.SYS_SETSOCKOPT, thirdArg, unix.SO_REUSEPORT, refuse(unix.ENOPROTOOPT)},
	"ipv6":      {unix.SYS_SOCKET, firstArg, unix.AF_INET6, refuse(unix.EAFNOSUPPORT)},
	// old network disks
	"locks": {unix.SYS_FLOCK, secondArg, unix.LOCK_EX | unix.LOCK_NB, refuse(unix.ENOLCK)},
}

const callNumber, firstArg, secondArg, thirdArg = 0, 16, 24, 32

func refuse(err syscall.Errno) uint32 { return unix.SECCOMP_RET_ERRNO | uint32(err) }

// runWithout runs a program on a system that refuses something. Its arguments are names in refusals, separated by
// commas, and the program with its arguments.
func runWithout() {
	runtime.LockOSThread() // the filter is for this thread, which then becomes the program
	const load, equals, answer = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	var filter []unix.SockFilter
	for name := range strings.SplitSeq(os.Args[1], ",") {
		r := refusals[name]
		filter = append(filter,
			unix.SockFilter{Code: load, K: 0}, // the number of the system call
			unix.SockFilter{Code: equals, K: r.call, Jf: 3},
			unix.SockFilter{Code: load, K: r.offset},
			unix.SockFilter{Code: equals, K: r.value, Jf: 1},
			unix.SockFilter{Code: answer, K: r.answer})
	}
	filter = append(filter, unix.SockFilter{Code: answer, K: unix.SECCOMP_RET_ALLOW})
	path, err := exec.LookPath(os.Args[2])
	if err == nil {
		err = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	}
	if err == nil {
		program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
		err = unix.Prctl(unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)), 0, 0)
	}
	if err == nil {
		err = syscall.Exec(path, os.Args[2:], os.Environ())
	}
	fmt.Fprintln(os.Stderr, "without:", err)
	os.Exit(125)
}
