package synced

import (
	"errors"
	"io/fs"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/losses"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Answer is the user's decision about files that have vanished, or come from a backup.
type Answer string

const (
	Accept  Answer = "accept"  // make the other devices like this one
	Restore Answer = "restore" // make this device like the others
	Dismiss Answer = "dismiss" // take the lost files off the list; it answers no question

	// acceptVanished is Accept for a question that has not mentioned a backup. It must not undo the changes of other devices.
	acceptVanished Answer = "accept vanished"
)

// LimitTo returns the answer as far as it concerns the question that the user has seen.
func (a Answer) LimitTo(asked error) Answer {
	if key, _ := report.KeyOf(asked); a == Accept && key != report.KeySyncRestored {
		return acceptVanished
	}
	return a
}

// question is the error of a folder that waits for an Answer.
type question string

func (q question) Error() string { return string(q) }

// isQuestion reports whether err is a question, or wraps one.
func isQuestion(err error) bool {
	_, is := errors.AsType[question](err)
	return is
}

// doubts are changes that may be accidents; see losses.Doubts.
type doubts losses.Doubts

func (d doubts) countLost() int64 { return losses.Count(d) }

// justWritten is how close the time of a file is to that of its last change if a program has just saved it.
const justWritten = time.Minute

// isOlder reports whether a file may have been replaced by an older version, for example from a backup. A file that was just
// saved is not, even if its predecessor came from a device whose clock is ahead.
func isOlder(info fs.FileInfo, was state.LocalFile) bool {
	now := disk.IdentityOf(info)
	changed := time.Unix(0, now.Ctime)
	if now.Settable() {
		changed = time.Now()
	}
	return index.IsFile(was.ID) && !info.IsDir() && now.Mtime < was.Identity.Mtime && changed.Sub(info.ModTime()) > justWritten
}

// isEmptied reports whether a file that matters has lost all of its bytes.
func isEmptied(p names.Path, info fs.FileInfo, was state.LocalFile) bool {
	return state.CountsAsLossIfGone(p, was) && was.Identity.Size > 0 && !info.IsDir() && info.Size() == 0
}
