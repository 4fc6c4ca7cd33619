//go:build !windows && !darwin

package disk

import "os"

// MarkForeign does nothing, because this system has no mark for files from other people.
func MarkForeign(*os.File) {}
