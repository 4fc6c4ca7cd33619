package synced

import (
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Ransomware, or a command that has run on the wrong files, may turn an ignore file into other valid text. No person has ended its rules
// then. So the two versions become a conflict, in which the rules of both apply.

// rewrite is a new version of an ignore file.
type rewrite struct {
	chosen                bool // by an undo, or by settling a conflict
	before, after, common int  // numbers of rules
	plausible             bool // a new rule has a wildcard, or names an entry of the directory
	amongMany             bool // most files of the folder are being replaced
}

type rewriteVerdict string

const (
	rewriteIsEdit     rewriteVerdict = "a person has changed the rules"
	rewriteOfMany     rewriteVerdict = "rules have ended together with the contents of most files"
	rewriteIsNonsense rewriteVerdict = "all rules have ended, and the new ones match nothing"
)

func judgeRewrite(r rewrite) rewriteVerdict {
	switch {
	case r.chosen || r.common == r.before:
		return rewriteIsEdit
	case r.amongMany:
		return rewriteOfMany
	case r.common == 0 && r.after > 0 && !r.plausible:
		return rewriteIsNonsense
	}
	return rewriteIsEdit
}

// keepRulesIfRewritten is called before the staged file replaces the ignore file at p. It reports whether it has entered a conflict.
func (u *update) keepRulesIfRewritten(p names.Path, staged string) bool {
	v := u.state.Get(p)
	here := u.state.Here.Get(p)
	local := u.state.FindLocalPath(p)
	livesOn := slices.ContainsFunc(u.state.IgnoreFiles[index.Parent(p)], func(other names.Path) bool { return u.state.Get(other).ID == here.ID })
	if !index.IsFile(here.ID) || livesOn {
		return false
	}
	before, after := u.readRules(local), u.readRules(staged)
	facts := rewrite{chosen: v.Cause != "", before: len(before), after: len(after), amongMany: isMostRewritten(u.state, v)}
	for rule := range after {
		if before[rule] {
			facts.common++
		}
		_, err := u.Root.Lstat(path.Join(path.Dir(local), rule))
		facts.plausible = facts.plausible || err == nil || (utf8.ValidString(rule) && strings.Contains(rule, "*"))
	}
	verdict := judgeRewrite(facts)
	if verdict == rewriteIsEdit {
		return false
	}
	u.syncer.Log.Warn("the earlier rules of an ignore file stay", "dir", u.dir, "path", p, "why", verdict)
	own := u.store.newVersionFromLocalFile(p)
	copies := len(u.state.Copies())
	own.Was = content.ID{} // as a new file, it conflicts with its replacement
	u.store.changeState(func() { u.state.Edit(p, own) })
	isConflict := u.state.Get(p) != v || len(u.state.Copies()) > copies
	u.again = u.again || isConflict
	return isConflict
}

// readRules returns the lines of an ignore file that are no comments.
func (u *update) readRules(local string) map[string]bool {
	text, _ := disk.ReadIgnoreText(u.makeAbsolute(local)) // a file that can't be read lets nothing be sent
	rules := map[string]bool{}
	for _, line := range disk.SplitIgnoreText(text) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			rules[line] = true
		}
	}
	return rules
}

// rewriteWithin is how long a program may take to rewrite most files.
const rewriteWithin = 10 * time.Minute

// isMostRewritten reports whether the device of v has replaced most files at about the same time.
func isMostRewritten(s *state.Folder, v index.Version) bool {
	var rewritten int64
	for p, other := range s.All() {
		isReplacement := index.IsFile(other.ID) && index.IsFile(other.Was) && other.ID != other.Was && !index.IsInGitDir(p)
		if isReplacement && other.By == v.By && time.Duration(other.Time-v.Time).Abs() < rewriteWithin {
			rewritten++
		}
	}
	return rewritten > state.RewrittenMin && 2*rewritten > s.Counted+s.AwayFiles
}
