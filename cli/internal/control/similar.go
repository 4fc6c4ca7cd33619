package control

import (
	"maps"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

const (
	similarWordMin = 4 // minimum length in bytes of a single word that is compared
	similarMax     = 3 // maximum number of suggestions
)

// pickSimilarNames returns the names that the user may have meant by a word that was not found. It compares the whole names and
// their single words. It omits names that terminals can't display.
func pickSimilarNames(word string, known []string) (similar []string) {
	typed := share.Name(word).Lookup()
	word = names.PlainForm(word)
	byForm := map[string]string{} // by the plain form that is compared
	for _, name := range known {
		whole := names.PlainForm(name)
		if share.Escape(name) != name || share.Name(name).Lookup() == typed {
			continue
		}
		byForm[whole] = name
		for _, part := range listParts(whole) {
			if byForm[part] == "" && len(part) >= similarWordMin {
				byForm[part] = name
			}
		}
	}
	for _, form := range fault.Nearest(word, slices.Sorted(maps.Keys(byForm))) {
		if len(similar) < similarMax && !slices.Contains(similar, byForm[form]) {
			similar = append(similar, byForm[form])
		}
	}
	return similar
}

// listParts returns a name without its extension, and its single words.
func listParts(name string) []string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return append([]string{strings.TrimSuffix(name, path.Ext(name))}, strings.FieldsFunc(name, isSeparator)...)
}
