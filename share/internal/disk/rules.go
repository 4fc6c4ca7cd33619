package disk

import (
	"os"
	"path"
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Rules applies the ignore files of a directory to single paths, which need not exist. It reads each ignore file once. It is
// not safe for concurrent use.
type Rules struct {
	walker   Walker
	foldCase bool
	dirs     map[string]dirRules
	from, to string // see AfterRename; with a slash at the end
}

// dirRules are the rules for the entries of one directory.
type dirRules struct {
	ignored  *patterns
	excluded bool  // the directory itself is excluded
	err      error // one of its ignore files can't be read
}

// NewRules returns the rules of root. The patterns in exclude apply in addition, as in Walker. The function problem is called
// for invalid lines of ignore files.
func NewRules(root *os.Root, sys System, exclude []Pattern, problem func(report.Problem)) *Rules {
	r := &Rules{walker: Walker{Root: root, Problem: problem, excluded: newPatterns("", exclude, nil)}, foldCase: sys.FoldCase, dirs: map[string]dirRules{}}
	if r.foldCase {
		r.walker.excluded = r.walker.excluded.ignoringCase()
	}
	return r
}

// Excludes reports whether a path, or one of its parents, is excluded. It returns report.ErrIgnoreFile if that is unknown. An
// ignore file is only excluded together with its directory.
func (r *Rules) Excludes(local string, dir bool) (bool, error) {
	in := r.readDirRules(path.Dir(local))
	if in.excluded || path.Base(local) == IgnoreFile {
		return in.excluded, nil
	}
	return r.walker.isExcluded(names.Normalize(local), dir, in.ignored), in.err
}

func (r *Rules) readDirRules(dir string) dirRules {
	rules, known := r.dirs[dir]
	if known {
		return rules
	}
	base := ""
	if dir != "." {
		base, rules = dir+"/", r.readDirRules(path.Dir(dir))
		rules.excluded = rules.excluded || r.walker.isExcluded(names.Normalize(dir), true, rules.ignored)
	}
	at := r.findOnDisk(base)
	if _, err := r.walker.Root.Lstat(at + IgnoreFile); err == nil && !rules.excluded && rules.err == nil {
		var more []Pattern
		more, rules.err = r.walker.readIgnoreFile(at, IgnoreFile)
		if rules.ignored = newPatterns(base, more, rules.ignored); r.foldCase {
			rules.ignored = rules.ignored.ignoringCase()
		}
	}
	r.dirs[dir] = rules
	return rules
}

// AfterRename returns the rules as they will be when the directory from has been renamed.
func (r *Rules) AfterRename(from, to string) *Rules {
	after := *r
	after.dirs, after.from, after.to = map[string]dirRules{}, from+"/", to+"/"
	return &after
}

// findOnDisk returns the present path of a directory, which is empty or ends in a slash.
func (r *Rules) findOnDisk(base string) string {
	if rest, moves := strings.CutPrefix(base, r.to); moves {
		return r.from + rest
	}
	return base
}
