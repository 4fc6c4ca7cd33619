package placing

import (
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// A disk may change the bytes of a file without a trace in its times. Only a verification finds that. The damaged file then counts as
// an outdated version, which the next update replaces. It is kept among the user's files, because it may be an edit after all.

// ReadingVerdict is the result of JudgeReading, and says why.
type ReadingVerdict string

const (
	ReadingIsEqual   ReadingVerdict = "it has the recorded content"
	ReadingIsEdit    ReadingVerdict = "a program has changed it"
	ReadingIsUnclear ReadingVerdict = "it has kept its size and time, but a program may have done that"
	ReadingIsDamage  ReadingVerdict = "no program can change a file without changing its ctime"
)

// JudgeReading decides whether a file that was read again is damaged, so that the copy of another device may replace it.
func JudgeReading(was, found catalog.FileRecord) ReadingVerdict {
	switch before, now := was.Identity, found.Identity; {
	case found.ID == was.ID:
		return ReadingIsEqual
	case now.Size != before.Size || now.Mtime != before.Mtime:
		return ReadingIsEdit
	case !IsSame(before, now) || now.Settable() || now.Ctime == disk.CtimeUnknown:
		return ReadingIsUnclear
	}
	return ReadingIsDamage
}
