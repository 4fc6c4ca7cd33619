package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/report"
)

// Rules applies the ignore files of a directory to single paths, which need not exist. It reads each ignore file once. It is
// not safe for concurrent use.
type Rules struct {
	// Original, if set, returns the path by which a file is judged.
	Original func(local string) string
	// Foreign, if set, is called once with each directory that is not excluded. It returns the rules that other programs have for
	// the paths below it. Neither they nor the ignore files can bring back what the other excludes.
	Foreign func(dir string) ([]Filter, error)
	// Names, if set, lists the directories.
	Names *NameCache
	// Links, if set, makes a pattern that goes through a link hold at the real place too.
	Links *KnownLinks

	walker   Walker
	foldCase bool
	isSpared func(dir string) bool // may be nil; see IgnoresAround.IsSpared
	dirs     map[string]dirRules
	traced   tracedLists
}

// Filter reports whether a path from the root is excluded. The path is spelled as on the disk.
type Filter func(local string, dir bool) bool

// dirRules are the rules for the entries of one directory.
type dirRules struct {
	ignored  *patterns
	foreign  []Filter
	excluded bool  // the directory itself is excluded
	err      error // one of its ignore files can't be read
}

// NewRules returns the rules of root. The patterns in exclude apply in addition, as in Walker. The function problem is called
// for invalid lines of ignore files.
func NewRules(root *os.Root, sys System, exclude []Pattern, problem func(report.Problem)) *Rules {
	r := &Rules{walker: Walker{Root: root, Problem: problem, Exclude: exclude, excluded: newPatterns("", exclude, nil)}, foldCase: sys.FoldCase, dirs: map[string]dirRules{}}
	if r.foldCase {
		r.walker.excluded = r.walker.excluded.ignoringCase()
	}
	return r
}

// SetRoot replaces a root that was closed by another one for the same directory.
func (r *Rules) SetRoot(root *os.Root) { r.walker.Root = root }

// Excludes reports whether a path, or one of its parents, is excluded. It returns report.ErrIgnoreFile if that is unknown. An
// ignore file is only excluded together with its directory.
func (r *Rules) Excludes(local string, dir bool) (bool, error) {
	r.beginTracing()
	in := r.readDirRules(path.Dir(local))
	in.excluded = in.excluded || r.isInLinkedExclusion(local)
	if in.excluded || IsIgnoreFile(path.Base(local)) {
		return in.excluded, nil
	}
	err := cmp.Or(in.err, r.traced.err)
	if unknown, ok := errors.AsType[*UnknownRulesError](err); ok && unknown.needs(local, dir) {
		err = nil
	}
	if !dir && r.Original != nil {
		local = r.Original(local)
	}
	return r.excludesEntry(in, local, dir), err
}

// UnknownRulesError is an error of Rules.Foreign. It does not apply to the file that would end it, so that this file can be saved.
type UnknownRulesError struct {
	Awaited string // the path of that file from the root; empty: there is none
	Err     error
}

func (e *UnknownRulesError) Error() string { return e.Err.Error() }
func (e *UnknownRulesError) Unwrap() error { return e.Err }

// needs reports whether an entry is the awaited file, or a directory above it.
func (e *UnknownRulesError) needs(local string, dir bool) bool {
	if dir {
		return strings.HasPrefix(e.Awaited, local+"/")
	}
	return local == e.Awaited
}

func (r *Rules) excludesEntry(in dirRules, local string, dir bool) bool {
	return r.walker.isExcluded(local, dir, in.ignored) || slices.ContainsFunc(in.foreign, func(excludes Filter) bool { return excludes(local, dir) })
}

func (r *Rules) readDirRules(dir string) dirRules {
	var levels Descent
	defer levels.Close()
	return r.readRulesFromTop(&levels, dir)
}

func (r *Rules) readRulesFromTop(levels *Descent, dir string) dirRules {
	rules, known := r.dirs[dir]
	if known {
		return rules
	}
	if dir != "." {
		rules = r.readRulesFromTop(levels, path.Dir(dir))
		isSpared := r.isSpared != nil && r.isSpared(dir)
		rules.excluded = rules.excluded || (!isSpared && r.excludesEntry(rules, dir, true))
	}
	if !rules.excluded && rules.err == nil {
		rules.err = r.addOwnRules(levels, &rules, dir)
	}
	r.dirs[dir] = rules
	return rules
}

// addOwnRules adds the rules of the files in dir to those that it has inherited.
func (r *Rules) addOwnRules(levels *Descent, rules *dirRules, dir string) error {
	base := ""
	if dir != "." {
		base = dir + "/"
	}
	entries, err := r.listEntries(levels, path.Clean(r.walker.moved.findOnDisk(base)))
	if err != nil {
		return fmt.Errorf("%w: %w", report.ErrIgnoreFile, err)
	}
	ignored, err := r.walker.readIgnoreFiles(base, entries, rules.ignored)
	if err != nil {
		return err
	}
	for file := ignored; file != nil && ignored != rules.ignored; file = file.beside {
		r.trace(dir, file.list)
	}

	rules.ignored = ignored
	if r.foldCase {
		rules.ignored = ignored.ignoringCase()
	}
	if r.Foreign == nil {
		return nil
	}
	more, err := r.Foreign(dir)
	rules.foreign = slices.Concat(rules.foreign, more)
	return err
}

// listEntries returns the names in dir. It returns none if dir is no directory, or is closed to this user, because no file can be
// found in it then.
func (r *Rules) listEntries(levels *Descent, dir string) ([]string, error) {
	in, name := levels.Locate(r.walker.Root, dir)
	info, err := in.Lstat(name)
	if err == nil && !info.IsDir() { // a link may lead to one
		in, name = r.walker.Root, dir
		info, err = in.Stat(name)
	}
	if err != nil || !info.IsDir() {
		return nil, nil
	}

	read := ReadNames
	if r.Names != nil {
		read = r.Names.ReadNames
	}
	entries, err := read(in, name)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}

// AfterRename returns the rules as they will be when the directory from has been renamed.
func (r *Rules) AfterRename(from, to string) *Rules {
	after := *r
	after.dirs = map[string]dirRules{}
	after.forgetTraced()
	after.walker.moved = renamedDir{from + "/", to + "/"}
	return &after
}

// renamedDir has the present and the future path of a directory, each with a slash at the end. The zero value renames nothing.
type renamedDir struct{ from, to string }

// findOnDisk returns the present path of a directory, which is empty or ends in a slash.
func (d renamedDir) findOnDisk(base string) string {
	if rest, moves := strings.CutPrefix(base, d.to); moves {
		return d.from + rest
	}
	return base
}
