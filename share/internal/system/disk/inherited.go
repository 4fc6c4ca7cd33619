package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Inherited are the rules that reach the root of a walk from other directories. The zero value has none. Its functions may be
// called several times for one entry.
type Inherited struct {
	// Above has the directories above the root whose ignore files apply, the outermost first. They can't exclude the root itself.
	Above []DirAbove
	// Excludes, if set, is like Walker.Exclude. An exception in one of the two does not undo the other.
	Excludes Filter
	// ListPatterns, if set, returns the patterns that Excludes applies. It is called after Excludes has seen the directories.
	ListPatterns func() []PatternList

	// NoteIgnored, if set, is called for an entry that the ignore file of a directory in Above leaves out.
	NoteIgnored func(local string, isDir bool, by DirAbove)
	// NoteIncluded, if set, is called for each entry that is not left out.
	NoteIncluded func(local string, isDir bool)
}

// DirAbove is a directory that contains the root of a walk.
type DirAbove struct {
	Dir    string // absolute
	ToRoot string // the path from there to the root, which ends in '/'
}

// readIgnoreFilesAbove returns the patterns of the ignore files in w.Inherited.Above.
func (w *Walker) readIgnoreFilesAbove() (around *patterns, _ error) {
	quiet := *w // an invalid line is a problem of the other share
	quiet.Problem = func(report.Problem) {}

	for _, above := range w.Inherited.Above {
		fromRoot, err := filepath.Rel(w.Root.Name(), above.Dir)
		if err != nil { // it is on another drive of Windows
			continue
		}
		entries, err := listDirAbove(above.Dir)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", report.ErrIgnoreFile, err)
		}

		read, err := quiet.readIgnoreFiles(filepath.ToSlash(fromRoot)+"/", entries, around)
		if err != nil {
			return nil, err
		}
		if read != around {
			read.base = ""
			read.above = DirAbove{above.Dir, names.Normalize(above.ToRoot)}
			around = read
		}
	}
	return around, nil
}

func listDirAbove(dir string) ([]string, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()

	namesAbove.mu.Lock()
	defer namesAbove.mu.Unlock()
	return namesAbove.cache.ReadNames(root, ".")
}

// namesAbove spares each of thousands of shared directories a listing of their common parent.
var namesAbove struct {
	mu    sync.Mutex
	cache NameCache // guarded by mu
}

// NewFilter returns what a list of valid patterns leaves out of the directory dir. It judges an entry without its parents.
func NewFilter(dir string, texts []string) Filter {
	list, _ := ReadPatterns(texts)
	all := newPatterns("", list, nil)
	if all != nil && ignoresCase(dir) {
		all = all.ignoringCase()
	}
	return func(local string, isDir bool) bool { return all.excludesPath(names.Normalize(local), isDir) }
}

func ignoresCase(dir string) bool {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return false
	}
	defer root.Close()

	entries, _ := ReadNames(root, ".")
	return isCaseInsensitiveDir(root, entries)
}

// ReadNamedPath returns the one path, with '/', that a pattern leaves out. ok is false if the pattern may match several paths.
func ReadNamedPath(text string) (local string, ok bool) {
	p, err := ParsePattern(text)
	if err != nil || p.deep || strings.HasPrefix(text, "!") {
		return "", false
	}

	local = p.start
	for _, t := range p.tokens {
		if t.kind != tokenRune {
			return "", false
		}
		local += string(t.is)
	}
	return local, true
}
