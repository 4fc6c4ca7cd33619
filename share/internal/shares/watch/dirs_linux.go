package watch

// dirsMax is the limit for watched directories. Each takes about 1 KiB of kernel memory, and the memory for
// its path.
const dirsMax = 1 << 15

// newSystemBudget returns nil, because inotify needs nothing for the entries of a directory.
func newSystemBudget() *entryBudget { return nil }
