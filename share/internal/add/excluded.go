package add

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// innerExcludes are the patterns with which the user has added a directory inside that of a job. They also apply to the job.
type innerExcludes struct {
	dir      string // absolute
	patterns []disk.Pattern
}

// excludedError is the reason why an entry is left out that matches innerExcludes.
type excludedError struct{ dir string }

func (e *excludedError) Error() string {
	return fmt.Sprintf("your share %s excludes it; to pass it on, add or send it separately", names.Escape(filepath.Base(e.dir)))
}

func (e *excludedError) ProblemKey() string { return KeyRestricted }

// loadInnerExcludes sets a.innerExcludes.
func (a *addJob) loadInnerExcludes() error {
	if !a.isDir {
		return nil
	}
	inside, err := a.adder.Catalog.SharesInside(a.path)
	for _, r := range inside {
		o, _ := OptionsOf(r)
		patterns, _ := disk.ReadPatterns(o.Exclude) // they were valid when the share was added
		if len(patterns) > 0 {
			a.innerExcludes = append(a.innerExcludes, innerExcludes{r.Path, patterns})
		}
	}
	return err
}

// checkNotExcluded returns an excludedError if a share inside the job's directory excludes the entry at path.
func (a *addJob) checkNotExcluded(path string, isDir bool) error {
	for _, inner := range a.innerExcludes {
		local, isInside := strings.CutPrefix(path, inner.dir+string(filepath.Separator))
		matches := func(p disk.Pattern) bool { return p.Matches(filepath.ToSlash(local), isDir) }
		if isInside && slices.ContainsFunc(inner.patterns, matches) {
			return &excludedError{inner.dir}
		}
	}
	return nil
}
