package state

import "github.com/p2pshare/p2pshare/share/internal/system/disk"

// RewriteCount recognizes a folder that was restored, together with the data directory, while this peer did not run.
type RewriteCount struct {
	Untouched int   // files with the recorded ctime
	Rewritten int   // files that may have been written again, with the same size
	Replaced  int   // those of them that are certainly new files
	First     int64 // the earliest ctime of those
}

// RewrittenMin is the number of files from which a folder can look restored.
const RewrittenMin = 3

// CountFile compares a file with its record. If the record has no ctime, because the file was read right after a change,
// another inode or mtime still proves that the file was written again.
func (c *RewriteCount) CountFile(was, now disk.Identity) {
	like := now.Like(was)
	like.Dev = was.Dev                            // it may change when a disk is mounted again
	if was.Ctime == now.Ctime || was.Ctime == 0 { // earlier versions have recorded no ctime on Windows
		c.Untouched++
	} else if was.Size == now.Size && was != like {
		c.Rewritten++
	}
}

// LooksRestored reports whether no file is untouched, and some were written again.
func (c RewriteCount) LooksRestored() bool { return c.Untouched == 0 && c.Rewritten >= RewrittenMin }
