package placing

import (
	"cmp"
	"path"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/gitdir"
	"github.com/p2pshare/p2pshare/share/names"
)

// Awaited are files that have not arrived. A deletion waits while one of them may be the successor of the deleted file, and not for
// the others. The zero value is empty.
type Awaited struct {
	contents map[content.ID]bool
	alike    map[likeness]bool
}

// likeness is what a file keeps when it is moved or converted.
type likeness struct {
	author string
	stem   string // its name without the extension
}

// Add records an awaited file. Its ID may be zero. isNew is true if it replaces no file. The author is the device that has made it.
func (a *Awaited) Add(p names.Path, id content.ID, author string, isNew bool) {
	if a.contents == nil {
		a.contents = map[content.ID]bool{}
		a.alike = map[likeness]bool{}
	}
	if !id.IsZero() {
		a.contents[id] = true
	}
	if isNew || gitdir.Contains(p) {
		a.alike[findLikeness(p, author)] = true
	}
}

// HasSuccessorOf reports whether a file that the author has deleted may live on in an awaited one. ids are its last contents.
func (a *Awaited) HasSuccessorOf(p names.Path, author string, ids ...content.ID) bool {
	for _, id := range ids {
		if a.contents[id] {
			return true
		}
	}
	return len(a.alike) > 0 && a.alike[findLikeness(p, author)]
}

func findLikeness(p names.Path, author string) likeness {
	if gitdir.Contains(p) { // without its new pack, a repository needs its old objects
		return likeness{author, "/git"}
	}
	name := path.Base(string(p))
	return likeness{author, cmp.Or(strings.TrimSuffix(name, path.Ext(name)), name)}
}
