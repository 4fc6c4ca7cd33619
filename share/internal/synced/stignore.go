package synced

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/synced/stignore"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// loadStignores implements disk.Rules.Foreign.
func (ld *localDisk) loadStignores(dir string) (filters []disk.Filter, err error) {
	all, err := ld.listStignoreFilters(dir)
	for _, f := range all {
		filters = append(filters, f.excludes)
	}
	return filters, err
}

// peekStignores is loadStignores for screens and uploads. It stores nothing and needs no state, so it works outside the loop.
func (ld *localDisk) peekStignores(dir string) (filters []disk.Filter, _ error) {
	record := ld.store.getRecord()
	for _, at := range excludes.ListStignoreDirs(ld.dir, dir) {
		lines, _, exists, err := excludes.ReadStignore(ld.dir, at, record.Includes[at].Times)
		if err != nil || !exists {
			lines = record.Stignores[at]
		}
		all, err := ld.parseStignore(at, appendList(record.Includes[at].Kept, lines))
		if err != nil {
			return nil, err
		}
		for _, rules := range all {
			filters = append(filters, ld.newStignoreFilter(at, rules).excludesWholly)
		}
	}
	return filters, nil
}

// listStignoreFilters returns the rules that begin to apply at dir.
func (ld *localDisk) listStignoreFilters(dir string) (filters []*stignoreFilter, err error) {
	for _, at := range excludes.ListStignoreDirs(ld.dir, dir) {
		lists, err := ld.updateStignore(at)
		if err == nil && len(lists) == 0 {
			continue
		}
		var all []*stignore.Rules
		if err == nil {
			all, err = ld.parseStignore(at, lists)
		}
		if err != nil {
			awaited := excludes.FindAwaitedInclude(ld.dir, err)
			return nil, &disk.UnknownRulesError{Awaited: awaited, Err: fmt.Errorf("%w: %w", report.ErrIgnoreFile, err)}
		}
		for _, rules := range all {
			filters = append(filters, ld.newStignoreFilter(at, rules))
		}
	}
	return filters, nil
}

type parsedStignore struct {
	lists [][]string
	rules []*stignore.Rules
}

// parseStignore parses the lists only if they have changed, because each update needs the rules.
func (ld *localDisk) parseStignore(at string, lists [][]string) (all []*stignore.Rules, _ error) {
	if last := ld.stignores[at]; slices.EqualFunc(last.lists, lists, slices.Equal) {
		return last.rules, nil
	}
	for _, lines := range lists {
		rules, err := stignore.Parse(lines, ld.system.FoldCase)
		if err != nil {
			return nil, err
		}
		all = append(all, rules)
	}
	ld.stignores[at] = parsedStignore{lists, all}
	return all, nil
}

// stignoreFilter applies the rules of one directory to local paths, during one scan or update.
type stignoreFilter struct {
	disk         *localDisk
	rules        *stignore.Rules
	base, folder string          // absolute paths of that directory and of the folder, in NFC
	searched     map[string]bool // the results of hasException
}

func (ld *localDisk) newStignoreFilter(at string, rules *stignore.Rules) *stignoreFilter {
	normalize := func(dir string) string { return names.Normalize(filepath.ToSlash(dir)) }
	return &stignoreFilter{ld, rules, normalize(ld.makeAbsolute(at)), normalize(ld.dir), map[string]bool{}}
}

func (f *stignoreFilter) makeRelative(local string) string {
	return strings.TrimPrefix(strings.TrimPrefix(path.Join(f.folder, names.Normalize(local)), f.base), "/")
}

// excludes implements disk.Filter.
func (f *stignoreFilter) excludes(local string, isDir bool) bool {
	ignored, mayHaveExceptions := f.rules.Match(f.makeRelative(local))
	if !isDir || !mayHaveExceptions {
		return ignored
	}
	if _, known := f.searched[local]; !known {
		f.searched[local] = f.hasException(local)
	}
	return !f.searched[local]
}

// excludesWholly is like excludes, but keeps each directory that may have exceptions.
func (f *stignoreFilter) excludesWholly(local string, isDir bool) bool {
	ignored, mayHaveExceptions := f.rules.Match(f.makeRelative(local))
	return ignored && !(isDir && mayHaveExceptions)
}

// hasException reports whether an ignored directory has an entry that is not ignored, in the state or on the disk.
func (f *stignoreFilter) hasException(dir string) bool {
	s := f.disk.store.state
	for p := range s.Tree().Children(s.ParseLocalPath(dir)) {
		if id := cmp.Or(s.Get(p).ID, s.Here.Get(p).ID); !id.IsZero() && !f.excludes(s.FindLocalPath(p), id == index.Dir) {
			return true
		}
	}
	entries, _ := os.ReadDir(f.disk.makeAbsolute(dir)) // what can't be read is not sent
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !f.excludes(path.Join(dir, e.Name()), e.IsDir()) })
}

// selectDeletable returns those of the entries of dir that patterns with (?d) allow to delete, with all that is below them.
func (ld *localDisk) selectDeletable(root *os.Root, dir string, entries []string) map[string]bool {
	if len(entries) == 0 {
		return nil
	}
	var filters []*stignoreFilter
	for at, isTop := dir, false; !isTop; at, isTop = path.Dir(at), at == "." {
		more, _ := ld.listStignoreFilters(at) // rules that can't be read allow nothing
		filters = append(filters, more...)
	}
	deletable := map[string]bool{}
	for _, name := range entries {
		fs.WalkDir(root.FS(), path.Join(dir, name), func(local string, _ fs.DirEntry, err error) error {
			allows := func(f *stignoreFilter) bool { return f.rules.IsDeletable(f.makeRelative(local)) }
			deletable[name] = err == nil && slices.ContainsFunc(filters, allows)
			if !deletable[name] {
				return fs.SkipAll
			}
			return nil
		})
	}
	return deletable
}

// updateStignore returns the lists of patterns that apply in the directory at. If its files differ from the record, it stores them,
// and has the whole folder compared again.
func (ld *localDisk) updateStignore(at string) ([][]string, error) {
	record := ld.store.getRecord()
	stored := record.Stignores[at]
	before := record.Includes[at]
	lines, times, exists, err := excludes.ReadStignore(ld.dir, at, before.Times)
	if err != nil || !exists || (slices.Equal(lines, stored) && maps.Equal(times, before.Times)) {
		return appendList(before.Kept, stored), err
	}
	if len(lines) < len(stored) && ld.isRuleFileBeingSaved(at, times) {
		ld.schedule.awaitRules(time.Now())
		return appendList(appendList(before.Kept, stored), lines), nil
	}
	now := state.Includes{Times: times}
	if len(times) > 0 {
		now.Kept = chooseKeptPatterns(before.Kept, stored, lines, ld.wereIncludesEdited(at, before.Times, times))
	}
	if len(now.Kept) > keptListsMax {
		return nil, errManyKeptLists
	}
	ld.schedule.scanAll()
	ld.schedule.applyNow()
	ld.store.saveStignore(at, lines, now)
	return appendList(now.Kept, lines), nil
}

// savingMax is how long an empty file with rules counts as being saved, because many editors empty a file before they write it.
const savingMax = time.Minute

// isRuleFileBeingSaved reports whether the .stignore in the directory at, or a file that it includes, has just been emptied.
func (ld *localDisk) isRuleFileBeingSaved(at string, included stignore.Included) bool {
	files := slices.AppendSeq([]string{excludes.StignoreFile}, maps.Keys(included))
	return slices.ContainsFunc(files, func(name string) bool {
		info, err := os.Stat(ld.makeAbsolute(path.Join(at, name)))
		return err == nil && info.Size() == 0 && time.Since(info.ModTime()).Abs() < savingMax
	})
}
