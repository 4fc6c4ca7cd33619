//go:build !windows

package disk

import "os"

// The functions below do nothing on this system, where a dot at the beginning of its name hides a file.

func SetHidden(root *os.Root, name string, hidden bool) {}

func (fileOwner) restoreAttributes(*os.File) {}
