package renames

import (
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

// Likenesses are traits of new files. A deleted file with one of them may live on in such a file.
type Likenesses map[string]bool

// listTraits returns the name of a file without its extension, and then its kind, if it has one.
func listTraits(p names.Path) []string {
	name := path.Base(string(p))
	traits := []string{strings.TrimSuffix(name, path.Ext(name)) + "/"}
	switch ext := path.Ext(name); {
	case index.IsInGitDir(p): // without its new pack, a repository needs its old objects
		return []string{"/git"}
	case ext == name:
		return []string{name + "/"}
	case ext != "":
		return append(traits, strings.ToLower(ext))
	}
	return traits
}

// Add notes the name of a new file, and also its kind if withKind is true.
func (l Likenesses) Add(p names.Path, withKind bool) {
	for i, trait := range listTraits(p) {
		l[trait] = l[trait] || i == 0 || withKind
	}
}

// Has reports whether the file at p has one of the traits.
func (l Likenesses) Has(p names.Path) bool {
	return len(l) > 0 && slices.ContainsFunc(listTraits(p), func(trait string) bool { return l[trait] })
}
