package placing

import (
	"errors"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// oldFacts are what decides whether an old version may go. The user's own files in OwnDir never go.
type oldFacts struct {
	wanted     bool // the directory is to have its content at a path that lacks it
	expired    bool
	vital      bool // it was current for the longest time, or its file was deleted after it
	between    bool // its file has an earlier and a later version from the same day, and an undo is unlikely to need this one
	undoable   bool // undoing the last change of its file would bring it back
	aged       bool // the user has had time to notice that it was replaced
	superseded bool // a download is about to give its file a newer old version from the same day
}

// oldVerdict says why an old version stays, or may go. Those that may go do so in this order.
type oldVerdict int

const (
	staysWanted oldVerdict = iota
	staysVital
	staysRecent
	goesExpired
	goesBetween
	goesAged
	goesIfNeeded // only for a write that fails otherwise
)

func (v oldVerdict) mayGo() bool { return v >= goesExpired }

// judgeOld decides whether an old version may go.
func judgeOld(f oldFacts) oldVerdict {
	switch {
	case f.wanted:
		return staysWanted
	case f.expired:
		return goesExpired
	case f.vital:
		return staysVital
	case f.between:
		return goesBetween
	case f.aged && !f.undoable:
		return goesAged
	case f.aged || f.superseded:
		return goesIfNeeded
	}
	return staysRecent
}

// mayDelete completes the facts about a version, and judges it. Whether it is wanted comes last, because that may read the file.
func (a *Archive) mayDelete(v oldVersion) bool {
	v.facts.wanted = judgeOld(v.facts).mayGo() && a.isWanted(v)
	return judgeOld(v.facts).mayGo()
}

var errStays = errors.New("the old version must stay")

// deleteVersion is the only function that deletes an old version. It returns errStays unless judgeOld agrees.
func (a *Archive) deleteVersion(v oldVersion) error {
	if !a.mayDelete(v) {
		return errStays
	}
	return disk.Remove(a.Root, v.path())
}
