package saving

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// includePatterns are patterns that select files in a directory. An entry is wanted if a pattern matches it or one
// of its parent directories. Without patterns, all entries are wanted.
//
// A pattern from IncludeExactly has its path as the key, so that thousands of them need not be tried for each entry.
// All other patterns have the key anyPath.
type includePatterns map[string][]disk.Pattern

const anyPath = ""

var (
	globEscaper   = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)
	globUnescaper = strings.NewReplacer(`\\`, `\`, `\*`, `*`, `\?`, `?`, `\[`, `[`)
)

// IncludeExactly returns the pattern that selects only the file or directory at p, whatever characters p has.
func IncludeExactly(p names.Path) string { return "/" + globEscaper.Replace(string(p)) }

// parseIncludes parses patterns with the syntax of a .p2pignore file. A pattern without '/' matches names in
// any directory. A pattern with '/' matches a path from the top of the requested directory. A pattern that
// ends in '/' only matches directories.
func parseIncludes(globs []string) (includePatterns, error) {
	patterns := includePatterns{}
	for _, glob := range globs {
		p, err := disk.ParsePattern(glob)
		if err != nil {
			return nil, fmt.Errorf("include %w", err)
		}

		key := findExactPath(glob)
		patterns[key] = append(patterns[key], p)
	}
	return patterns, nil
}

// findExactPath returns the path for which IncludeExactly returns glob, or anyPath if there is none.
func findExactPath(glob string) string {
	p, err := names.ParsePath(globUnescaper.Replace(strings.TrimPrefix(glob, "/")))
	if err != nil || IncludeExactly(p) != glob {
		return anyPath
	}
	return string(p)
}

// CheckIncludes returns an error that names the first invalid pattern.
func CheckIncludes(globs []string) error {
	_, err := parseIncludes(globs)
	return err
}

func (in includePatterns) matchPath(p names.Path, dir bool) bool {
	if len(in) == 0 {
		return true
	}

	for local := string(p); local != "."; local, dir = path.Dir(local), true {
		matches := func(pattern disk.Pattern) bool { return pattern.Matches(local, dir) }
		if slices.ContainsFunc(in[local], matches) || slices.ContainsFunc(in[anyPath], matches) {
			return true
		}
	}
	return false
}
