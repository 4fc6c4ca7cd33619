package watch

// dirsMax is the limit for watched directories. Each takes about 1 KiB of kernel memory, and the memory for
// its path.
const dirsMax = 1 << 15

// filesMax is the maximum number of files in a share for which the system's notifications are used. On Linux
// there is in fact no limit, because only the directories take up memory.
const filesMax = 1 << 62
