package gateway

import (
	"context"
	"net/http"

	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// addDirDates adds the dates of the directory with the ID in dir to m, which is that directory or a part of it. A pin's
// dates come first, as in get.
func (g *Gateway) addDirDates(ctx context.Context, dir share.What, m share.Meant) share.Meant {
	if list, isPinned := g.findPinnedListOfTimes(ctx, dir.ID); isPinned {
		return m.WithDates(report.Dates{List: list}, g.cfg.Coord.PinSources(dir.ID)...)
	}
	dates, _ := g.dates.getOrLoad(dir.ID.Hex(), func() (report.Dates, error) { // the error only keeps the result out of the cache
		return g.cfg.Library.FindDates(ctx, dir, g.openOptions()), ctx.Err()
	})
	return m.WithDates(dates)
}

// findPinnedListOfTimes asks no other peer.
func (g *Gateway) findPinnedListOfTimes(ctx context.Context, dir content.ID) (list content.ID, found bool) {
	if g.cfg.Coord == nil {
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

// wantsDates reports whether the answer to a request for m has dates. A player that seeks does not wait for them.
func wantsDates(r *http.Request, m share.Meant) bool {
	return !WantsThumbnail(r) && (m.Kind == share.KindDir || r.Header.Get("Range") == "")
}

// setLastModified sets the date that wget and curl -R give to the file m. Conditional requests use only the ETag, because a
// new version can have an older date.
func (g *Gateway) setLastModified(w http.ResponseWriter, r *http.Request, m share.Meant) {
	if !wantsDates(r, m) {
		return
	}
	timeOf, end := g.cfg.Library.FetchTimes(r.Context(), m)
	defer end()
	if at := timeOf(""); !at.IsZero() {
		w.Header().Set("Last-Modified", at.UTC().Format(http.TimeFormat))
	}
}
