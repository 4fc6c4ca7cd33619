package synced

import (
	"maps"
	"path"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

// A device may give a second path to a content that it does not have: it carries an excluded or freed file along with its directory,
// or makes a conflict copy of it. If a user has overwritten or deleted that file meanwhile, the content is superseded, and nobody
// misses it. So it is withdrawn as soon as no device that is online can send it. A device that still has it reclaims it.

// supersededContents are the contents that users have replaced at paths that another device has changed as well. They belong
// to the loop.
type supersededContents map[content.ID]bool

// noteSupersededBefore is called before the index learns news, which may have settled a conflict already.
func (st *store) noteSupersededBefore(news index.News) {
	inCopies := sync.OnceValue(func() map[content.ID]bool {
		contents := map[content.ID]bool{}
		for _, p := range st.state.Copies() {
			contents[st.state.Get(p).ID] = true
		}
		return contents
	})

	carried := map[content.ID]string{}
	for p, other := range news.Versions.All() {
		if other.Cause == index.ByCarrying && index.IsFile(other.ID) {
			carried[other.ID] = path.Base(string(p))
		}

		own := st.state.Get(p)
		isLoss := own.GivenUp && !own.Withheld
		if index.IsFile(own.Was) && !isLoss && !inCopies()[own.Was] { // the winner of a conflict names the loser, which no user has replaced
			st.superseded[own.Was] = true
		}
	}
	st.noteDeletedAmong(carried)
}

// noteDeletedAmong notes which carried files a user has deleted. It gets their names by their contents. The news may lack their old
// paths, because two deletions of a path merge without a new change.
func (st *store) noteDeletedAmong(carried map[content.ID]string) {
	if len(carried) == 0 {
		return
	}
	for p, v := range st.state.All() {
		isDeleted := v.ID.IsZero() && v.Next == "" && !v.GivenUp
		if isDeleted && carried[v.Was] == path.Base(string(p)) {
			st.superseded[v.Was] = true
		}
	}
}

// noteSupersededOnDisk is called when the file at p no longer has the content was.
func (s *scan) noteSupersededOnDisk(p names.Path, was content.ID) {
	if index.IsFile(was) && s.state.Get(p).ID != was && !s.joining {
		s.store.superseded[was] = true
	}
}

// isSuperseded reports whether the index has a superseded content at p, which no user has put there.
func (st *store) isSuperseded(p names.Path) bool {
	v := st.state.Get(p)
	isSecondPath := v.Cause == index.ByCarrying || index.FindOriginal(p) != p
	return isSecondPath && st.superseded[v.ID]
}

func (c supersededContents) forgetAllBut(waiting placing.Contents) {
	maps.DeleteFunc(c, func(id content.ID, _ bool) bool {
		_, isWaiting := waiting[id]
		return !isWaiting
	})
}
