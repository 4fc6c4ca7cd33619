// Package errno has the system's error numbers for sockets and disks, for use with errors.Is. On Windows, the constants
// of package syscall have other values, which no system call returns.
package errno
