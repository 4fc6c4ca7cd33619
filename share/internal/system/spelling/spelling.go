// Package spelling answers: are two paths the same place, or does one lie inside the other?
//
// A place has several spellings if a symbolic link leads to it or to a directory above it, or if its disk ignores letter case.
// Records keep the path that the user has typed, because a link may be pointed elsewhere. So paths are resolved only to compare them.
//
// Begin with Locate. Read gets its arguments from the disk. An Index gets them from memory, and also finds the spellings under
// which a place may be stored. Paths are absolute. Hard links and bind mounts are separate places.
// Absolute decides what ".." means in a typed path.
package spelling

import (
	"iter"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/names"
)

// Forms are the spellings of one path: the typed one, and one more for each link or miscased name that is replaced.
type Forms []string

// Real returns the form without links, in the letter case of the disk. Its last parts need not exist.
func (f Forms) Real() string { return f[len(f)-1] }

// Read returns the forms that a path has on the disk now.
func Read(path string) Forms {
	forms, _ := resolve(filepath.Clean(path), newReader().readEntry)
	return forms
}

// Real is short for Read(path).Real().
func Real(path string) string { return Read(path).Real() }

// Locate returns the relative paths that lead from outer to inner, the real one first. It returns only "." if both are the same
// place, and nothing if inner is outside. There are several paths if inner goes through a link in outer.
func Locate(outer, inner Forms) (found []string) {
	if outer.IsSame(inner) {
		return []string{"."}
	}

	for _, dir := range slices.Backward(outer) {
		for _, path := range slices.Backward(inner) {
			local, err := filepath.Rel(dir, path)
			if err == nil && filepath.IsLocal(local) && !slices.Contains(found, local) {
				found = append(found, local)
			}
		}
	}
	return found
}

// Contains reports whether inner is the place f, or lies inside it.
func (f Forms) Contains(inner Forms) bool { return len(Locate(f, inner)) > 0 }

// IsSame reports whether both are the same place.
func (f Forms) IsSame(other Forms) bool { return f.Real() == other.Real() }

// Overlaps reports whether one of the two contains the other.
func (f Forms) Overlaps(other Forms) bool { return f.Contains(other) || other.Contains(f) }

// HaveSameName reports whether two spellings of a place end in the same name. A link such as "latest" gives a place a second name.
func HaveSameName(a, b string) bool {
	return a == b || names.Caseless(filepath.Base(a)) == names.Caseless(filepath.Base(b))
}

const (
	formsMax = 100     // ends a circle of links; no system follows as many
	bytesMax = 8 << 10 // a longer path is not resolved, because the time grows with the square of its length
)

// resolve returns the forms of a path. alias is its beginning up to the last part that was replaced, or "" if none was.
func resolve(path string, readEntry func(path string) entry) (forms Forms, alias string) {
	forms = Forms{path}
	for len(forms) < formsMax {
		target, rest := findFirstTarget(forms.Real(), readEntry)
		if target == "" {
			return forms, alias
		}

		forms = append(forms, filepath.Join(target, rest))
		alias = path[:max(len(alias), len(path)-len(rest))]
	}
	return Forms{path}, "" // a circle leads nowhere
}

// findFirstTarget returns what replaces the beginning of a path, and the rest of the path. target is empty if the path is real.
func findFirstTarget(path string, readEntry func(path string) entry) (target, rest string) {
	for step := range steps(path) {
		if e := readEntry(step); e.target != "" {
			return e.target, path[len(step):]
		}
	}
	return "", ""
}

// steps yields the root of a path, each directory below that, and the path itself.
func steps(path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !filepath.IsAbs(path) || len(path) > bytesMax {
			return
		}

		rootEnd := min(len(filepath.VolumeName(path))+1, len(path))
		for end := rootEnd; end <= len(path); end++ {
			endsStep := end == rootEnd || end == len(path) || os.IsPathSeparator(path[end])
			if endsStep && !yield(path[:end]) {
				return
			}
		}
	}
}
