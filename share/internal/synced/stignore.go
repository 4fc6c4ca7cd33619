package synced

import (
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/stignore"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// loadStignores implements disk.Rules.Foreign.
func (ld *localDisk) loadStignores(dir string, problem func(report.Problem)) (filters []disk.Filter, err error) {
	for _, at := range excludes.ListStignoreDirs(ld.dir, dir) {
		lines, err := ld.updateStignore(at)
		if err == nil && len(lines) == 0 {
			continue
		}
		var rules *stignore.Rules
		if err == nil {
			rules, err = stignore.Parse(lines, ld.system.FoldCase)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", report.ErrIgnoreFile, err)
		}
		for _, line := range rules.Limited {
			problem(report.Problem{Path: names.Escape(path.Join(at, excludes.StignoreFile)), Key: "entry.pattern", Pattern: true,
				Why: fmt.Sprintf("\"%s\" brings nothing back from an ignored directory: write whole paths, as in !/photos/2026", names.Escape(line))})
		}
		filters = append(filters, ld.newStignoreFilter(at, rules))
	}
	return filters, nil
}

// newStignoreFilter applies the rules of the directory at to local paths.
func (ld *localDisk) newStignoreFilter(at string, rules *stignore.Rules) disk.Filter {
	base, folder := names.Normalize(filepath.ToSlash(ld.makeAbsolute(at))), names.Normalize(filepath.ToSlash(ld.dir))
	return func(local string, dir bool) bool {
		return rules.Excludes(strings.TrimPrefix(strings.TrimPrefix(path.Join(folder, local), base), "/"), dir)
	}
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
