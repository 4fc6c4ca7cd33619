package disk

import (
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
)

// If cur is a symbolic link to v1, the pattern /cur/key also excludes v1/key. A pattern that matches the link itself does not
// reach its target, and neither does one for a name at all depths. An exception counts only under the path that it matches.
//
// A link may lead to a directory that a walk visits before the ignore file. So these rules are collected before the walk.

// PatternList is the patterns of one ignore file, or the --exclude of one share.
type PatternList struct {
	Dir      string // absolute; the patterns are relative to it
	Patterns []Pattern
	// Note, if set, is called for an entry of the walk that the list excludes through a link.
	Note func(local string, isDir bool)
}

// linkedRules are the rules that reach the entries of a walk through links. Its paths are results of comparablePath. The zero value
// has no rules.
type linkedRules struct {
	root     string
	byTarget map[string][]linkedRule
	onTheWay map[string]bool // the targets, and the directories above them
}

// linkedRule is what a list of patterns says about the entries behind one link.
type linkedRule struct {
	link    string    // its path from the directory of the list, in NFC
	through *patterns // those that go through the link
	all     *patterns // the whole list, with its exceptions
	note    func(local string, isDir bool)
}

// comparablePath returns a real path in NFC, with '/' between its steps and at its end.
func comparablePath(real string) string {
	return strings.TrimSuffix(names.Normalize(filepath.ToSlash(real)), "/") + "/"
}

func (r *linkedRules) overlaps(target string) bool {
	return strings.HasPrefix(target, r.root) || strings.HasPrefix(r.root, target)
}

// add ignores a target that does not overlap the root.
func (r *linkedRules) add(target string, rule linkedRule) {
	if !r.overlaps(target) {
		return
	}
	if r.byTarget == nil {
		r.byTarget = map[string][]linkedRule{}
		r.onTheWay = map[string]bool{}
	}

	r.byTarget[target] = append(r.byTarget[target], rule)
	for end := range len(target) {
		if target[end] == '/' {
			r.onTheWay[target[:end+1]] = true
		}
	}
}

// excludes reports whether an entry of the walk is excluded under the path of a link.
func (r *linkedRules) excludes(local string, isDir bool) bool {
	return r.hasRuleAbove(local, func(rule linkedRule, rest string) bool {
		linked := rule.link + "/" + rest
		isExcluded := rule.through.excludesPath(linked, isDir) && rule.all.excludesPath(linked, isDir)
		if isExcluded && rule.note != nil {
			rule.note(local, isDir)
		}
		return isExcluded
	})
}

// mayReach reports whether the rules may exclude an entry, or one below it.
func (r *linkedRules) mayReach(local string) bool {
	return r.hasRuleAbove(local, func(linkedRule, string) bool { return true }) || r.onTheWay[r.root+names.Normalize(local)+"/"]
}

// hasRuleAbove reports whether accepts returns true for a rule whose target contains an entry. rest is the path from that target.
func (r *linkedRules) hasRuleAbove(local string, accepts func(rule linkedRule, rest string) bool) bool {
	if len(r.byTarget) == 0 {
		return false
	}

	entry := r.root + names.Normalize(local)
	for end := range len(entry) {
		if entry[end] != '/' {
			continue
		}
		for _, rule := range r.byTarget[entry[:end+1]] {
			if accepts(rule, entry[end+1:]) {
				return true
			}
		}
	}
	return false
}
