package disk

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/report"
)

// findLinkedRules needs w.above. It leaves all errors to the walk, which reports them.
func (w *Walker) findLinkedRules() linkedRules {
	dir, _ := filepath.Abs(w.Root.Name())
	s := linkSurvey{walker: *w, root: spelling.Real(dir), links: linkTree{}}
	s.walker.Problem = func(report.Problem) {}
	s.lists = []PatternList{{Dir: s.root, Patterns: w.Exclude}}

	s.readDirsAbove()
	id, _ := Identify(s.root)
	s.readDir(".", id, w.above)
	if w.Inherited.ListPatterns != nil {
		s.lists = append(s.lists, w.Inherited.ListPatterns()...)
	}

	rules := linkedRules{root: comparablePath(s.root)}
	for _, list := range s.lists {
		if slices.ContainsFunc(list.Patterns, Pattern.mayGoThroughLink) {
			list.Dir = spelling.Real(list.Dir)
			s.links.traceList(list, ignoresCase, rules.add)
		}
	}
	return rules
}

// linkSurvey collects the patterns and the links of a walk. It reads directories, but looks at no file in them.
type linkSurvey struct {
	walker Walker // a copy that reports no problems
	root   string // real
	lists  []PatternList
	links  linkTree
}

func (s *linkSurvey) readDirsAbove() {
	s.links.add(s.root)
	for _, above := range s.walker.Inherited.Above {
		dir := spelling.Real(above.Dir)
		entries, _ := os.ReadDir(dir)
		s.links.addLinks(dir, entries)
	}

	for file := s.walker.above; file != nil; file = file.around {
		s.addLists(file.above.Dir, file, func(local string, isDir bool) { s.walker.noteIgnored(local, isDir, file) })
	}
}

// addLists adds the ignore files of one directory.
func (s *linkSurvey) addLists(dir string, files *patterns, note func(local string, isDir bool)) {
	for file := files; file != nil; file = file.beside {
		s.lists = append(s.lists, PatternList{dir, file.list, note})
	}
}

// readDir reads a directory of the walk, and those below it that are not left out. id is its identity.
func (s *linkSurvey) readDir(local string, id Identity, ignored *patterns) {
	dir := filepath.Join(s.root, filepath.FromSlash(local))
	entries := s.listEntries(local, dir, id)
	s.links.addLinks(dir, entries)

	base := strings.TrimPrefix(local+"/", "./")
	if files := listIgnoreFiles(entries); len(files) > 0 {
		var err error
		ignored, err = s.walker.readIgnoreFiles(base, files, ignored)
		if err != nil {
			return
		}
		s.addLists(dir, ignored, nil)
	}

	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		if id, ok := s.enters(base+e.Name(), ignored); ok {
			s.readDir(base+e.Name(), id, ignored)
		}
	}
}

func (s *linkSurvey) listEntries(local, dir string, id Identity) (entries []fs.DirEntry) {
	if s.walker.Only == nil {
		entries, err := os.ReadDir(dir)
		if err == nil {
			s.walker.surveyed.add(local, dir, id, entries)
		}
		return entries
	}

	for _, name := range slices.Compact(slices.Sorted(slices.Values(s.walker.Only(local)))) {
		if info, err := Lstat(filepath.Join(dir, name)); err == nil {
			entries = append(entries, fs.FileInfoToDirEntry(info))
		}
	}
	return entries
}

func listIgnoreFiles(entries []fs.DirEntry) (files []string) {
	for _, e := range entries {
		if IsIgnoreFile(e.Name()) {
			files = append(files, e.Name())
		}
	}
	return files
}

// enters reports whether the walk may enter a directory, and returns its identity if so.
func (s *linkSurvey) enters(local string, ignored *patterns) (Identity, bool) {
	w := &s.walker
	name := path.Base(local)
	if w.ctx.Err() != nil || isInternalFileName(name) || (!w.Hidden && isHidden(name)) {
		return Identity{}, false
	}
	if (w.Visits != nil && !w.Visits(local)) || w.isExcluded(local, true, ignored) {
		return Identity{}, false
	}

	id, err := Identify(filepath.Join(s.root, filepath.FromSlash(local)))
	return id, err == nil && !w.Skip(local, id, true)
}
