package disk

import (
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
)

// Rebase returns the texts that match in a subdirectory what the patterns of dir match there. local is its path, with '/'.
func Rebase(list []Pattern, dir, local string) (texts []string) {
	steps := strings.Split(names.Normalize(local), "/")
	fold := len(list) > 0 && ignoresCase(dir)

	for _, p := range list {
		sign := ""
		if p.keep {
			sign = "!"
		} else if strings.HasPrefix(p.text, "!") { // ReadPattern makes it again from the exception
			continue
		}

		for _, text := range p.rebase(steps, fold) {
			texts = append(texts, sign+text)
		}
	}
	return texts
}

// MayMatchBelow reports whether p can match an entry inside the directory at local, which is a path with '/'.
func (p Pattern) MayMatchBelow(local string) bool {
	return len(p.rebase(strings.Split(local, "/"), false)) > 0
}

// rebase returns the rests of a pattern after its first parts have matched the steps. A "**" allows several.
func (p Pattern) rebase(steps []string, fold bool) (texts []string) {
	if p.deep {
		return []string{p.text}
	}

	parts := strings.Split(strings.Trim(p.text, "/"), "/")
	starts := []int{0} // the parts that may match the next step
	for _, step := range steps {
		var next []int
		for _, at := range starts {
			for ; at < len(parts) && parts[at] == anyDirs; at++ {
				next = append(next, at)
			}
			if at+1 < len(parts) && matchesName(parts[at], step, fold) {
				next = append(next, at+1)
			}
		}
		slices.Sort(next)
		starts = slices.Compact(next)
	}

	for _, at := range starts {
		text := "/" + strings.Join(parts[at:], "/")
		if p.dirOnly {
			text += "/"
		}
		if isValidPattern(text) { // it is not if a class has a '/'
			texts = append(texts, text)
		}
	}
	return texts
}

func matchesName(glob, name string, fold bool) bool {
	p, err := ParsePattern(glob)
	return err == nil && p.matchesText(name, true, fold)
}
