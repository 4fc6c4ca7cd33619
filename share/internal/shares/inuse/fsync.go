package inuse

import (
	"cmp"
	"os"
	"path"
	"runtime"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// writtenWithin is longer than systems keep written data only in memory.
const writtenWithin = time.Minute

// IsRecent reports whether a file may not be on the disk yet.
func IsRecent(file disk.Identity) bool {
	return time.Since(time.Unix(0, cmp.Or(file.Ctime, file.Mtime))) < writtenWithin
}

// FsyncFiles waits until files that were just written are on the disk. Otherwise a power failure could leave them damaged,
// which would look like a later edit, and would replace the complete copies on the other devices. It ignores errors: a file that
// this disk can't store is better off on the other devices.
//
// Windows flushes a file only for a program that has it open for writing. Most other programs could not open or start the file
// meanwhile, so FsyncFiles does nothing there.
func FsyncFiles(root *os.Root, locals []string) {
	if len(locals) == 0 || runtime.GOOS == "windows" {
		return
	}
	flush, err := disk.OpenTreeSync(root, int64(len(locals)))
	if err != nil {
		return
	}
	defer flush.Close()
	defer flush.Sync()

	needsEach := map[string]bool{} // by directory
	for _, local := range locals {
		dir := path.Dir(local)
		if _, isKnown := needsEach[dir]; !isKnown {
			needsEach[dir] = flush.NeedsEachFileIn(dir)
		}
		if !needsEach[dir] {
			continue
		}
		if file, _, err := OpenFile(root, local); err == nil {
			flush.Found(file)
			file.Close()
		}
	}
}
