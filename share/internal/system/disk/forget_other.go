//go:build !linux && !darwin

package disk

import "os"

// DropFromCache does nothing, because this system has no call that removes a file from its cache.
func DropFromCache(*os.File) {}
