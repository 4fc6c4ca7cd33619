package gateway

import (
	"context"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// readPinnedTimes returns the times of the files in a directory that a group of this peer has pinned. It returns none
// for other directories, or if no member sends them.
func (g *Gateway) readPinnedTimes(ctx context.Context, m share.Meant) map[share.Path]time.Time {
	list, isPinned := g.findListOfTimes(ctx, m.ID)
	if !isPinned {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	times := map[share.Path]time.Time{}
	for path, modified := range g.cfg.Library.ReadTimes(ctx, list, share.OpenOptions{Peers: g.cfg.Coord.PinSources(m.ID)}) {
		if strings.HasPrefix(string(path), string(m.Path)) {
			times[path] = modified
		}
		if len(times) == 2*archiveFiles { // the list also has lines for directories
			break
		}
	}
	return times
}

// findListOfTimes asks no other peer.
func (g *Gateway) findListOfTimes(ctx context.Context, dir content.ID) (list content.ID, found bool) {
	if g.cfg.Coord == nil || g.cfg.OnlyLocal {
		return list, false
	}
	for _, group := range g.cfg.Coord.Groups() {
		pins, _, _ := g.cfg.Coord.Client(group.ID()).PinsOf(ctx, []content.ID{dir}, coord.ReadOptions{Stale: true}, false) // empty after an error
		for _, p := range pins {
			if lists := p.Source.AttrsIDs(); len(lists) > 0 {
				return lists[0], true
			}
		}
	}
	return list, false
}
