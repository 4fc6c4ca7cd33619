//go:build !linux && !windows

package watch

// dirsMax is the limit for watched directories. Each is an open file.
const dirsMax = 512

// filesMax is the maximum number of files in a share whose directories are watched. Systems with kqueue must
// keep each of these files open.
const filesMax = 1000
