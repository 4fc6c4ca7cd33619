//go:build !darwin

package disk

import "os"

// syncWithoutFlush syncs a file or directory. Only macOS has a call that leaves it in the cache of the drive.
func syncWithoutFlush(f *os.File) error { return f.Sync() }
