//go:build !linux

package raftlog

import "os"

// allocateSpace allocates the bytes from one offset to another, filled with zeros. f has no data at these offsets
// yet, so an error damages nothing.
func allocateSpace(f *os.File, from, to int64) error { return zeroFill(f, from, to) }

// dropPageCache does nothing, because cached pages can't be dropped on this system.
func dropPageCache(string) error { return nil }

// disableCopyOnWrite does nothing, because it is only needed on Linux.
func disableCopyOnWrite(string) {}

func syncData(f *os.File) error { return f.Sync() }
