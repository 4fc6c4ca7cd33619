package synced

import (
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A file is not deleted while its successor is missing, or the other devices would have neither. The device of the user does not
// enter the deletion before it has read the successor. The others do not carry it out before they have saved the successor.

var errSuccessor = report.WithKey(errors.New("it stays until the file that replaces it has arrived"), "entry.successor", nil)

// likenesses are traits of new files. A deleted file with one of them may live on in such a file.
type likenesses map[string]bool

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

func (l likenesses) add(p names.Path, withKind bool) {
	for i, trait := range listTraits(p) {
		l[trait] = l[trait] || i == 0 || withKind
	}
}

func (l likenesses) has(p names.Path) bool {
	return len(l) > 0 && slices.ContainsFunc(listTraits(p), func(trait string) bool { return l[trait] })
}

// findSuccessors sets goneFile.next. A file that was only moved, but can't be read now, gets its last content at the new path, so
// that the other devices can move theirs.
func (s *scan) findSuccessors() {
	byInode := map[uint64]*goneFile{}
	for i, g := range s.gone {
		if g.deleted && index.IsFile(g.was.ID) && g.was.Identity.Ino != 0 {
			byInode[g.was.Identity.Ino] = &s.gone[i]
		}
	}
	for _, e := range s.found {
		now := disk.IdentityOf(e.info)
		g := byInode[now.Ino]
		if g == nil || e.info.IsDir() {
			continue
		}
		if same, _ := s.isSameFile(g.was.Identity, e.place); !same && e.now.ID != g.was.ID {
			continue
		}
		g.next = e
		moved := path.Base(g.local) == e.info.Name() || now.Size == g.was.Identity.Size && now.Mtime == g.was.Identity.Mtime
		if e.unread != nil && moved && (g.was.DiskMode == 0 || !isMoreOpen(e, g.was)) && s.state.here[e.path].ID.IsZero() && s.state.Get(e.path).ID.IsZero() {
			e.now.ID, e.now.Identity = g.was.ID, g.was.Identity
		}
	}
}

// awaited are the files that an update has not saved.
type awaited struct {
	paths    map[names.Path]bool
	contents map[content.ID]bool
	alike    map[string]likenesses // of the new ones, by the device that has made them
	offline  map[string]bool       // the devices that have made a new one which nobody can send now
}

func (u *update) collectAwaited(wanted []names.Path) awaited {
	a := awaited{map[names.Path]bool{}, map[content.ID]bool{}, map[string]likenesses{}, map[string]bool{}}
	for _, p := range wanted {
		v, was := u.state.Get(p), u.state.here[p]
		if !index.IsFile(v.ID) || v.ID == was.ID {
			continue
		}
		if a.paths[p], a.contents[v.ID] = true, true; !was.ID.IsZero() && !index.IsInGitDir(p) {
			continue
		}
		if a.alike[v.By] == nil {
			a.alike[v.By] = likenesses{}
		}
		a.alike[v.By].add(p, !u.tooLarge[p]) // the user may be deleting similar files to make room
		a.offline[v.By] = a.offline[v.By] || u.unavailable[p]
	}
	return a
}

// renamesMax is the number of renames of one file that are followed.
const renamesMax = 100

// lacksSuccessor reports whether the deleted file at p may live on in one that has not arrived.
func (u *update) lacksSuccessor(p names.Path, a awaited) bool {
	v, was := u.state.Get(p), u.state.here[p]
	if !index.IsFile(was.ID) {
		return false
	}
	for next, i := v.Next, 0; next != "" && i < renamesMax; next, i = u.state.Get(next).Next, i+1 {
		if a.paths[next] {
			return true
		}
	}
	return a.contents[was.ID] || a.contents[v.Was] || a.offline[v.By] || a.alike[v.By].has(p)
}
