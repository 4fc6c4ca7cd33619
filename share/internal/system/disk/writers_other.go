//go:build !linux && !windows

package disk

import "os"

// HasWriter returns false, because this system does not reveal it.
func HasWriter(*os.File) bool { return false }
