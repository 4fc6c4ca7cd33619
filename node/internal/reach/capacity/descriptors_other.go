//go:build !unix

package capacity

// Windows has no limit for a process, so this is the one of the service on Linux.
func countAllowedDescriptors() int64 { return 1 << 16 }
