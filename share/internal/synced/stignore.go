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

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/stignore"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// loadStignores implements disk.Rules.Foreign.
func (ld *localDisk) loadStignores(dir string) (filters []disk.Filter, err error) {
	for _, at := range excludes.ListStignoreDirs(ld.dir, dir) {
		lines, err := ld.updateStignore(at)
		if err == nil && len(lines) == 0 {
			continue
		}
		var rules *stignore.Rules
		if err == nil {
			rules, err = ld.parseStignore(at, lines)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", report.ErrIgnoreFile, err)
		}

		filters = append(filters, ld.newStignoreFilter(at, rules).excludes)
	}
	return filters, nil
}

type parsedStignore struct {
	lines []string
	rules *stignore.Rules
}

// parseStignore parses the lines only if they have changed, because each update needs the rules.
func (ld *localDisk) parseStignore(at string, lines []string) (*stignore.Rules, error) {
	if last := ld.stignores[at]; slices.Equal(last.lines, lines) {
		return last.rules, nil
	}
	rules, err := stignore.Parse(lines, ld.system.FoldCase)
	if err == nil {
		ld.stignores[at] = parsedStignore{lines, rules}
	}
	return rules, err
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

// excludes implements disk.Filter.
func (f *stignoreFilter) excludes(local string, isDir bool) bool {
	relative := strings.TrimPrefix(strings.TrimPrefix(path.Join(f.folder, names.Normalize(local)), f.base), "/")
	ignored, mayHaveExceptions := f.rules.Match(relative)
	if !isDir || !mayHaveExceptions {
		return ignored
	}
	if _, known := f.searched[local]; !known {
		f.searched[local] = f.hasException(local)
	}
	return !f.searched[local]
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

// updateStignore returns the lines that apply in the directory at. If its file has other ones than the record, it stores them, and
// has the whole folder compared again.
func (ld *localDisk) updateStignore(at string) ([]string, error) {
	stored := ld.store.getRecord().Stignores[at]
	lines, exists, err := excludes.ReadStignore(ld.dir, at)
	if err != nil || !exists || slices.Equal(lines, stored) {
		return stored, err
	}
	ld.schedule.scanAll()
	ld.schedule.applyNow()
	ld.store.mu.Lock()
	defer ld.store.mu.Unlock()
	all := map[string][]string{} // copies of the record share the former map
	maps.Copy(all, ld.store.record.Stignores)
	all[at] = lines
	if len(lines) == 0 {
		delete(all, at)
	}
	ld.store.record.Stignores = all
	ld.store.saveRecord()
	return lines, nil
}
