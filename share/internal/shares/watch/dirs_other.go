//go:build !linux && !windows

package watch

import "syscall"

// dirsMax is the limit for watched directories. Each is an open file.
const dirsMax = 512

// entriesMax limits the budget where a process may open many files, because all processes share the system's table of them.
const entriesMax = 4096

// newSystemBudget gives kqueue at most a quarter of the descriptors. Connections and transfers need the others.
func newSystemBudget() *entryBudget {
	var open syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &open); err != nil {
		return newEntryBudget(entriesMax)
	}
	return newEntryBudget(int(min(open.Cur/4, entriesMax)))
}
