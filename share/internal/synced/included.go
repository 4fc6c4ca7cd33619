package synced

import (
	"errors"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/stignore"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// A .stignore may include files that are synced like any other. Other devices do not know that these have rules, so an undo or a
// conflict may replace them. This device keeps the rules that end in such a way, until the user removes the line #include.

const keptListsMax = 100

var errManyKeptLists = errors.New("the files that .stignore includes were replaced too often, so it must list the rules itself")

// includeChange is a change of an included file.
type includeChange struct {
	isMissing, isOlder bool
	isUnscanned        bool // it was made here, and the facts below are about the version before
	isChosen           bool // by an undo, by settling a conflict, or in place of a lost version
	hasConflict        bool
	amongMany          bool // most files of the folder are being replaced
}

// isEdit reports whether a person has changed the rules.
func (c includeChange) isEdit() bool {
	switch {
	case c.isMissing || c.isOlder:
		return false
	case c.isUnscanned:
		return true
	}
	return !c.isChosen && !c.hasConflict && !c.amongMany
}

// wereIncludesEdited reports whether a person has made all changes of the files that the .stignore in the directory at includes.
func (ld *localDisk) wereIncludesEdited(at string, before, now stignore.Included) bool {
	s := ld.store.state
	for name, mtime := range now {
		if former, isKnown := before[name]; !isKnown || former == mtime {
			continue
		}
		local := path.Join(at, name)
		p := s.ParseLocalPath(local)
		v := s.Get(p)
		here := s.Here.Get(p)
		onDisk, err := disk.Identify(ld.makeAbsolute(local))
		change := includeChange{
			isMissing:   err != nil || mtime == 0,
			isOlder:     mtime < before[name],
			isUnscanned: v.ID == here.ID && !here.Identity.SameVersion(onDisk),
			isChosen:    v.Cause != "" || v.GivenUp,
			hasConflict: slices.ContainsFunc(s.Copies(), func(c names.Path) bool { return index.FindOriginal(c) == p }),
			amongMany:   isMostRewritten(s, v),
		}
		if !change.isEdit() {
			return false
		}
	}
	return true
}

// chooseKeptPatterns returns the value of state.Includes.Kept after the patterns have changed from before to now. A pattern that is
// back needs no keeping, so that a later edit can end it.
func chooseKeptPatterns(former [][]string, before, now []string, isEdit bool) (kept [][]string) {
	findRest := stignore.Without
	if !isEdit {
		former = appendList(former, before)
		findRest = stignore.FindEnded
	}
	for _, lines := range former {
		kept = appendList(kept, findRest(lines, now))
	}
	return kept
}

// appendList leaves lists unchanged, and adds no empty or repeated list.
func appendList(lists [][]string, lines []string) [][]string {
	if len(lines) == 0 || slices.ContainsFunc(lists, func(other []string) bool { return slices.Equal(other, lines) }) {
		return lists
	}
	return append(slices.Clip(lists), lines)
}
