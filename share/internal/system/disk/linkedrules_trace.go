package disk

import (
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/names"
)

// linkTree has the entries that a wildcard is compared with: the links of a survey, and the directories above them. The keys are
// the real path of a directory, and a name in NFC. The value is that name on the disk.
type linkTree map[string]map[string]string

func (t linkTree) addLinks(dir string, entries []fs.DirEntry) {
	for _, e := range entries {
		if e.Type()&(fs.ModeSymlink|fs.ModeIrregular) != 0 { // a junction of Windows is irregular
			t.add(filepath.Join(dir, e.Name()))
		}
	}
}

func (t linkTree) add(entry string) {
	dir, name := filepath.Dir(entry), filepath.Base(entry)
	if dir == entry {
		return
	}

	if t[dir] == nil {
		t[dir] = map[string]string{}
		t.add(dir)
	}
	t[dir][names.Normalize(name)] = name
}

// traceList calls found for each link that a pattern of the list goes through. list.Dir must be real. hasMetLink also counts the
// links that lead nowhere.
func (t linkTree) traceList(list PatternList, foldsCase func(dir string) bool, found func(target string, rule linkedRule)) (hasMetLink bool) {
	byDirs := map[string][]Pattern{}
	for _, p := range list.Patterns {
		if p.mayGoThroughLink() {
			byDirs[p.dirs] = append(byDirs[p.dirs], p)
		}
	}
	if len(byDirs) == 0 {
		return false
	}

	tr := tracer{tree: t, fold: foldsCase(list.Dir), leadsTo: map[string]string{}, through: map[tracedDir][]Pattern{}}
	base := tracedDir{real: list.Dir}
	for dirs, group := range byDirs {
		tr.group = group
		tr.steps = strings.Split(dirs, "/")
		tr.isVisited = map[tracedStep]bool{}
		tr.visit(base, 0)
	}
	if len(tr.through) == 0 {
		return tr.hasMetLink
	}

	all := tr.index(list.Patterns)
	for link, through := range tr.through {
		found(comparablePath(link.real), linkedRule{link.spelled, tr.index(through), all, list.Note})
	}
	return true
}

// anyDirs is the step of a pattern that matches any number of directories.
const anyDirs = "**"

// tracer follows the directories in the patterns of one list.
type tracer struct {
	tree    linkTree
	fold    bool
	leadsTo map[string]string       // the results of findDir
	through map[tracedDir][]Pattern // the patterns by the links that they go through

	hasMetLink bool

	group     []Pattern // the patterns that are being followed, which have the same directories
	steps     []string  // those directories
	isVisited map[tracedStep]bool
}

type tracedDir struct {
	spelled string // the path from the directory of the list, in NFC
	real    string
}

type tracedStep struct {
	real string
	step int
}

func (tr *tracer) index(list []Pattern) *patterns {
	if tr.fold {
		return newPatterns("", list, nil).ignoringCase()
	}
	return newPatterns("", list, nil)
}

// visit applies a step, and those after it, to the entries of dir.
func (tr *tracer) visit(dir tracedDir, step int) {
	if step == len(tr.steps) || tr.isVisited[tracedStep{dir.real, step}] {
		return
	}
	tr.isVisited[tracedStep{dir.real, step}] = true

	text, next := tr.steps[step], step+1
	if text == anyDirs {
		tr.visit(dir, next)
		next = step
	}
	meansAllDepths := text == anyDirs && step == 0

	matching, isWildcard := tr.listMatches(dir.real, text)
	for _, name := range matching {
		entry := filepath.Join(dir.real, name)
		to := tracedDir{path.Join(dir.spelled, names.Normalize(name)), tr.findDir(entry, !meansAllDepths)}
		isCircle := isWildcard && IsWithin(dir.real, to.real) // no walk has such a path
		if to.real == "" || isCircle {
			continue
		}

		if to.real != entry {
			tr.recordLink(to)
		}
		tr.visit(to, next)
	}
}

// listMatches returns the names in dir that one step may match.
func (tr *tracer) listMatches(dir, text string) (matching []string, isWildcard bool) {
	if name, ok := ReadNamedPath(`/` + text); ok {
		if onDisk, isListed := tr.tree[dir][name]; isListed {
			return []string{onDisk}, false
		}
		if name == "." || !filepath.IsLocal(name) || filepath.Base(name) != name {
			return nil, false
		}
		return []string{name}, false
	}

	p, err := ParsePattern(text)
	for name, onDisk := range tr.tree[dir] {
		if err == nil && p.matchesText(name, true, tr.fold) {
			matching = append(matching, onDisk)
		}
	}
	slices.Sort(matching)
	return matching, true
}

// findDir returns the real path of the directory that an entry is or leads to, or "".
func (tr *tracer) findDir(entry string, followsLink bool) string {
	if tr.tree[entry] != nil {
		return entry
	}
	if !followsLink {
		return ""
	}

	real, isKnown := tr.leadsTo[entry]
	if !isKnown {
		real = tr.readRealDir(entry)
		tr.leadsTo[entry] = real
	}
	return real
}

func (tr *tracer) readRealDir(entry string) string {
	info, err := Lstat(entry)
	if err == nil && osfile.IsLink(info) {
		tr.hasMetLink = true
		entry = spelling.Real(entry)
		info, err = Stat(entry)
	}
	if err != nil || !info.IsDir() {
		return ""
	}
	return entry
}

func (tr *tracer) recordLink(link tracedDir) {
	for _, p := range tr.group {
		if !p.matchesText(link.spelled, true, tr.fold) {
			tr.through[link] = append(tr.through[link], p)
		}
	}
}
