//go:build !linux

package lan

// Changes detects changes of the network interfaces on Linux. On other systems, Any always returns true.
type Changes struct{}

func (*Changes) Any() bool { return true }

func (*Changes) Close() {}
