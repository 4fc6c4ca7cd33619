//go:build !linux

package disk

import (
	"io/fs"
	"os"
)

// The functions below do nothing on this system, because it has no such system calls, or this program does
// not use them.

func CloneFile(to, from *os.File) bool { return false }

func VolumeID(string, uint64) string { return "" }

func IsRemovable(string, uint64) bool { return false }

func StartWriteback(*os.File, bool) {}

func FillsCache(int64) bool { return false }

func HasWriter(*os.File) bool { return false }

// compactInfo returns info.
func compactInfo(info fs.FileInfo) fs.FileInfo { return info }
