package exclusion

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// The walk of send and pin knows the rules above its root only if they belong to a present share. So a directory that a wildcard has named would
// overrule the others for its entries.

// judgeInside adds the doubts about the entries of a named directory.
func (j *judge) judgeInside(ctx context.Context, dir string) {
	applied, hasOwnPatterns := j.findApplied(dir)
	patterns, hasRules := j.rebaseRulesAbove(dir, applied)
	if !hasRules {
		return
	}
	if hasOwnPatterns || len(j.Kept[dir]) > 0 { // an exception could undo one of them
		patterns = slices.DeleteFunc(patterns, isException)
	}

	// The patterns can't express all rules, such as those of an ignore file in dir. So single entries correct them.
	matches := disk.NewFilter(dir, patterns)
	covered := map[string]bool{}
	var corrections []string
	j.walkIncluded(ctx, dir, applied, func(local string, isDir bool) (goesOn bool) {
		reason := j.judgeEntry(dir, local, isDir)
		if reason != noDoubt {
			covered[local] = true
			j.addDoubt(filepath.Join(dir, filepath.FromSlash(local)), reason)
		}

		switch isMatched := matches(local, isDir); {
		case covered[local] && !isMatched:
			corrections = append(corrections, disk.MakePathPattern(local))
		case !covered[local] && isMatched:
			corrections = append(corrections, "!"+disk.MakePathPattern(local))
		}
		return !covered[local]
	})

	if len(covered) > 0 {
		slices.Sort(corrections)
		j.found.Patterns[dir] = slices.Concat(patterns, slices.Compact(corrections))
	}
}

func isException(pattern string) bool { return strings.HasPrefix(pattern, "!") }

// findApplied returns the rules that reach dir in any case, and whether its own share has or had patterns.
func (j *judge) findApplied(dir string) (_ Rules, hasOwnPatterns bool) {
	var list []catalog.Exclusion
	for _, form := range j.spellings.Find(dir) {
		for at := range listUpwards(form) {
			for _, s := range j.shared[at] {
				if at == form || !s.HasEnded {
					list = append(list, catalog.Exclusion{Dir: s.Dir, Patterns: s.Patterns})
				}
				hasOwnPatterns = hasOwnPatterns || (at == form && len(s.Patterns) > 0)
			}
		}
	}
	return Rules{root: j.spellings.Find(dir), spellings: j.spellings, inherited: Merge(list)}, hasOwnPatterns
}

// rebaseRulesAbove returns the rules above dir that are not applied, as patterns for dir. hasRules is false if there is none, not
// even for another place.
func (j *judge) rebaseRulesAbove(dir string, applied Rules) (patterns []string, hasRules bool) {
	isApplied := map[string]bool{}
	for _, above := range applied.listDirsAbove() {
		isApplied[j.spellings.Find(above.Dir).Real()] = true
	}

	isDone := map[disk.DirAbove]bool{}
	for _, form := range j.spellings.Find(dir) {
		for _, above := range slices.Backward(slices.Collect(listUpwards(form))[1:]) {
			real := j.spellings.Find(above).Real()
			at := disk.DirAbove{Dir: real, ToRoot: makeLocal(above, form)}
			if isDone[at] {
				continue
			}
			isDone[at] = true

			var list []disk.Pattern
			if !isApplied[real] {
				list = slices.Clip(j.ignores.ListPatterns(above))
			}
			for _, s := range j.shared[above] {
				if s.HasEnded {
					ended, _ := disk.ReadPatterns(s.Patterns) // add has checked them
					list = append(list, ended...)
				}
			}

			hasRules = hasRules || len(list) > 0
			patterns = append(patterns, disk.Rebase(list, above, at.ToRoot)...)
		}
	}
	return patterns, hasRules
}

// judgeEntry judges an entry of dir by the rules around it.
func (j *judge) judgeEntry(dir, local string, isDir bool) Reason {
	var forms []string
	for _, form := range j.spellings.Find(dir) {
		forms = append(forms, filepath.Join(form, filepath.FromSlash(local)))
	}
	return j.judgeByRules(forms, isDir)
}

// walkIncluded calls visit, maybe twice, for the entries of dir that the command would include. If visit returns false, the entries
// below are skipped. Errors are left to the command.
func (j *judge) walkIncluded(ctx context.Context, dir string, applied Rules, visit func(local string, isDir bool) (goesOn bool)) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer root.Close()

	own, _ := disk.ReadPatterns(j.Kept[dir])
	isSkipped := map[string]bool{}
	w := &disk.Walker{
		Root: root, Hidden: j.Hidden, Exclude: own, Inherited: applied.ForWalk(nil),
		Skip:    func(string, disk.Identity, bool) bool { return false },
		Problem: func(report.Problem) {},
		Visit:   func(disk.WalkEntry) error { return nil },
		Visits:  func(local string) bool { return !isSkipped[path.Dir(local)] },
	}
	w.Inherited.NoteIncluded = func(local string, isDir bool) {
		if isSkipped[path.Dir(local)] || !visit(local, isDir) {
			isSkipped[local] = true
		}
	}
	w.Walk(ctx)
}
