package synced

import (
	"context"
	"maps"
	"os"
	"path"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Only a person ends an ignore rule. The conflict copies of an ignore file count as well (see disk.IsIgnoreFile), nothing is sent
// while an ignore file is on its way, and an ignore file stays as long as its directory does.

// newRules returns all rules that apply on this device. Only the loop calls it.
func (f *folder) newRules(root *os.Root, problem func(report.Problem)) *disk.Rules {
	rules := disk.NewRules(root, f.system, f.exclude, problem)
	rules.Original = findOriginal
	rules.Foreign = func(dir string) ([]disk.Filter, error) { return f.loadStignores(dir, problem) }
	return rules
}

func findOriginal(local string) string { return string(index.FindOriginal(names.Path(local))) }

// isIgnoreFile reports whether a path on the disk or in the index is that of an ignore file.
func isIgnoreFile[T ~string](p T) bool { return disk.IsIgnoreFile(path.Base(string(p))) }

// specialPaths has the paths of a state that need more care than others, so that no step has to search all paths for them.
type specialPaths struct {
	ignoreFiles map[names.Path][]names.Path // by directory: the ignore files that it has or had
	gitIndexes  map[names.Path]bool         // the files that may be an index of git, and that readUnknownGitIndexes has not seen
}

func newSpecialPaths() specialPaths {
	return specialPaths{ignoreFiles: map[names.Path][]names.Path{}, gitIndexes: map[names.Path]bool{}}
}

// noteIfSpecial is called with each path whose version has changed.
func (s specialPaths) noteIfSpecial(p names.Path) {
	if dir := index.Parent(p); isIgnoreFile(p) && !slices.Contains(s.ignoreFiles[dir], p) {
		s.ignoreFiles[dir] = append(s.ignoreFiles[dir], p)
	}
}

// isIgnoreFileChanging reports whether an ignore file of a directory has just lost lines, as while an editor saves it,
// or whether another one is still to arrive.
func (s *scan) isIgnoreFileChanging(in *os.Root, dir names.Path) bool {
	return slices.ContainsFunc(s.state.ignoreFiles[dir], func(p names.Path) bool {
		was, wanted := s.state.here[p], s.state.Get(p).ID
		if wanted.IsZero() {
			return false
		}
		info, err := in.Lstat(s.state.findLocalName(p))
		return err != nil || osfile.IsRegular(info) && (wanted != was.ID || info.Size() < was.Identity.Size)
	})
}

// holdBackUnsureEdits takes the edited files below a changing ignore file out of s.found, because it may exclude them. They had to
// be read first: a file that is equal to the version in the index reveals nothing, and would be downloaded if it waited. A file
// that the user wants restored is not sent either, and a restart would forget that answer if the file waited.
func (s *scan) holdBackUnsureEdits() {
	s.found = slices.DeleteFunc(s.found, func(e *foundFile) bool {
		id := e.now.ID
		if !e.unsure || !index.IsFile(id) || id == s.state.here[e.path].ID || id == s.state.Get(e.path).ID || s.vanished.answered[e.path] == Restore {
			return false
		}
		s.holdsBack = true
		s.reportProblem(e.local, errNoRules)
		return true
	})
}

// dropNewlyExcluded takes the entries out of s.found that a rule excludes by now. The user may have written the rule after the scan
// has read the ignore file, and the entry before the scan has reached its directory.
func (s *scan) dropNewlyExcluded() {
	rules := s.newRules(s.root, func(report.Problem) {})
	s.found = slices.DeleteFunc(s.found, func(e *foundFile) bool {
		excluded, err := rules.Excludes(e.local, e.info.IsDir())
		if excluded = excluded || err != nil && !isIgnoreFile(e.local); excluded {
			s.rescan[e.local] = s.scope[e.local]
		}
		return excluded
	})
}

// guardIgnoreFiles is called before the index changes, and its result afterwards. That enters the ignore files on this disk again
// that another device has deleted or replaced together with their directory, if the directory stays. The person there has meant
// the directory, and not the rules. It does the same if a version with other rules is lost. The caller holds mu during both calls.
func (f *folder) guardIgnoreFiles() (restore func()) {
	type stamps struct{ file, dir index.Stamp }
	s, before := f.state, map[names.Path]stamps{}
	for dir, files := range s.ignoreFiles {
		for _, p := range files {
			before[p] = stamps{s.Get(p).Stamp, s.Get(dir).Stamp}
		}
	}
	return func() {
		arrived := sync.OnceValue(func() map[content.ID]bool { // the contents of the ignore files that have changed
			contents := map[content.ID]bool{}
			for _, p := range slices.Concat(slices.Collect(maps.Values(s.ignoreFiles))...) {
				if v := s.Get(p); index.IsFile(v.ID) && v.Stamp != before[p].file {
					contents[v.ID] = true
				}
			}
			return contents
		})
		var doomed []names.Path
		for p, was := range before {
			here, v, dir := s.here[p], s.Get(p), s.Get(index.Parent(p))
			if !index.IsFile(here.ID) || v.ID == here.ID || dir.ID != index.Dir && index.Parent(p) != "." {
				continue
			}
			madeAgain := dir.Stamp != was.dir && dir.Was != index.Dir
			forgotten := v == index.Version{} && index.Parent(p) != "." // so it may have gone with its directory
			lostRules := slices.ContainsFunc(s.ignoreFiles[index.Parent(p)], func(other names.Path) bool {
				return s.Get(other).GivenUp && s.Get(other).Stamp != before[other].file
			})
			// The index may have been set back by another backup, and then never had the rules of this one.
			unrelated := (f.restored || f.record.RestoredAt != 0) && v.Stamp != was.file && v.Was != here.ID && index.IsFile(v.ID)
			// The first release does not say that the directory has gone as well. Its deletions have no mode.
			leftWithDir := v.ID.IsZero() && v.Stamp != was.file && (s.wasEmptied(index.Parent(p)) || v.Mode == 0 && arrived()[v.Was])
			if madeAgain || lostRules || unrelated || leftWithDir || v.ID.IsZero() && (v.WithDir || forgotten) {
				doomed = append(doomed, p)
			}
		}
		slices.Sort(doomed)
		for _, p := range doomed {
			v := f.newVersionFromLocalFile(p)
			v.Was, v.Time = content.ID{}, s.here[p].Identity.Mtime // as a new file, it conflicts with a replacement
			s.Edit(p, v)
		}
	}
}

// wasEmptied reports whether other devices have deleted most entries that a directory has on this disk, besides its ignore files.
func (s *state) wasEmptied(dir names.Path) bool {
	deleted, left := 0, 0
	for p, was := range s.here {
		switch {
		case index.Parent(p) != dir || was.ID.IsZero() || isIgnoreFile(p):
		case s.Get(p).ID.IsZero():
			deleted++
		default:
			left++
		}
	}
	return deleted > left
}

// awaitsOtherRules reports whether p is an ignore file that must stay until a new one beside it has arrived. That may be the
// conflict copy with its rules.
func (u *update) awaitsOtherRules(p names.Path) bool {
	own := u.state.here[p].ID
	return isIgnoreFile(p) && index.IsFile(own) && slices.ContainsFunc(u.state.ignoreFiles[index.Parent(p)], func(other names.Path) bool {
		id := u.state.Get(other).ID
		return index.IsFile(id) && id != own && u.state.here[other].ID.IsZero() && index.FindOriginal(other) != other
	})
}

// leavesWithItsDir reports whether p is an ignore file in a directory that is to be removed. It must leave last, because the files
// that it excludes would be sent if the directory can't be removed.
func (u *update) leavesWithItsDir(p names.Path) bool {
	dir := index.Parent(p)
	return isIgnoreFile(p) && index.IsFile(u.state.here[p].ID) && u.state.here[dir].ID == index.Dir && u.state.Get(dir).ID != index.Dir &&
		!u.isBehindLink(u.state.findLocalPath(p))
}

// isLeavingIgnoreFile reports whether removeIgnoreFiles will remove the entry of dir that has this name on the disk.
func (u *update) isLeavingIgnoreFile(dir names.Path, name string) bool {
	return slices.ContainsFunc(u.state.ignoreFiles[dir], func(p names.Path) bool { return u.state.findLocalName(p) == name && u.leavesWithItsDir(p) })
}

// removeIgnoreFiles removes the ignore files of a directory that has nothing else left.
func (u *update) removeIgnoreFiles(ctx context.Context, dir names.Path) error {
	for _, p := range u.state.ignoreFiles[dir] {
		if u.leavesWithItsDir(p) {
			if err := u.removeEntry(ctx, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// markExcluded records that p is excluded, if it is a directory that was synced. The scan does not look into such a directory, so it can't
// know when its files have vanished. The user may have deleted them to gain space, which must not reach the other devices when the
// rule ends. The mark ends when the directory is entered again; see wasExcluded.
func (s *scan) markExcluded(p names.Path) {
	if was := s.state.here[p]; was.ID == index.Dir && !was.Excluded {
		was.Excluded = true
		s.setLocalFile(p, was)
	}
}

// wasExcluded reports whether p is below a directory that was excluded when this device last looked.
func (s *state) wasExcluded(p names.Path) bool {
	for dir := index.Parent(p); dir != "."; dir = index.Parent(dir) {
		if s.here[dir].Excluded {
			return true
		}
	}
	return false
}
