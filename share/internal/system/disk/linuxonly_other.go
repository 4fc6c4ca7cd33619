//go:build !linux

package disk

import (
	"io/fs"
	"os"
	"time"
)

// The functions below do nothing on this system, because it has no such system calls, or this program does
// not use them.

func CloneFile(to, from *os.File) bool { return false }

func VolumeID(string, uint64) string { return "" }

func IsRemovable(string, uint64) bool { return false }

func StartWriteback(*os.File, bool) {}

func FillsCache(int64) bool { return false }

func supportsSyncfs(*os.File) bool { return false }

func syncWholeFileSystem(*os.File) error { return nil }

func findWriteError(*os.Root) error { return nil }

// CompactInfo returns info.
func CompactInfo(info fs.FileInfo) fs.FileInfo { return info }

func (*OpenDir) tryRenameNew(*os.Root, string, string) (renamed bool) { return false }

func (*OpenDir) TryWriteNew(*os.Root, string, []byte, fs.FileMode, Attrs, *TreeSync) (_ Identity, isWritten bool) {
	return Identity{}, false
}

func trySetTime(*os.File, time.Time) (set bool) { return false }
