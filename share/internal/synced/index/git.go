package index

import (
	"cmp"
	"regexp"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/share/internal/system/gitdir"
	"github.com/p2pshare/p2pshare/share/names"
)

// IsInGitDir reports whether p is one of git's own files.
func IsInGitDir(p names.Path) bool { return gitdir.Contains(p) }

// Origin returns the stamp of the change with which a person has given the file its present meaning.
func (v Version) Origin() Stamp { return cmp.Or(v.Since, v.Stamp) }

// settleRefresh decides between two versions if that loses nobody's work: one of them only repeats a change that the device of the
// other one knew, or both stage the same. known has the stamps of the device of other. It reports whether it has decided.
func (x *Index) settleRefresh(p names.Path, own, other Version, known Known) bool {
	ownIsOld := own.Since != Stamp{} && known.Has(own.Since)
	otherIsOld := other.Since != Stamp{} && x.Known.Has(other.Since)
	switch {
	case own.GivenUp || other.GivenUp, ownIsOld == otherIsOld && (own.Staged == 0 || own.Staged != other.Staged):
		return false
	case ownIsOld && !otherIsOld, ownIsOld == otherIsOld && winsConflict(other, own):
		x.enterWinner(p, other, own)
	default:
		x.enterWinner(p, own, other)
	}
	return true
}

// gitNotes matches the files in which git records no work of a person: caches, what it has fetched, and the logs of branches.
var gitNotes = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`/(objects/(info|pack|[0-9a-f]{2})|refs/(remotes|prefetch)|logs/refs/heads)/|` +
		`/(FETCH_HEAD|ORIG_HEAD|COMMIT_EDITMSG|gc\.log|gc\.pid|info/refs|logs/HEAD)$`)
})

// nameCopyInGitDir returns the path after which the conflict copies of one of git's files are called, or "" if it gets none. They
// lie directly in .git, as in ".git/refs-heads-main", because git would take a copy beside a branch for a broken branch.
func nameCopyInGitDir(p names.Path) names.Path {
	at := gitdir.FindEnd(p)
	if gitNotes().MatchString(string(p[at:])) {
		return ""
	}
	return p[:at+1] + names.Path(strings.ReplaceAll(string(p[at+1:]), "/", "-"))
}
