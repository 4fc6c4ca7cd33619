package links

import (
	"context"
	"encoding/json"
	"maps"
	"net/netip"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
)

// A guest may get or send one part of the files before this peer restarts, and the rest afterwards. That is one use of the offer,
// so the link stores what its guests have done.

type savedGuests struct {
	Loads     map[netip.Addr]savedLoad `json:"loads,omitempty"`
	Uploaders []string                 `json:"uploaders,omitempty"` // the result of programUploads.listUnfinished
}

// savedLoad stores a linkLoad.
type savedLoad struct {
	Items map[int]savedItem    `json:"items,omitempty"`
	Files fileSizes            `json:"files,omitempty"`
	Parts map[string]savedItem `json:"parts,omitempty"`
	Pick  share.OfferPick      `json:"pick"`
	Told  bool                 `json:"told,omitempty"`
}

// savedItem stores a loadedItem. Each range has its first byte and its end.
type savedItem struct {
	Whole  bool       `json:"whole,omitempty"`
	Got    [][2]int64 `json:"got,omitempty"`
	Recent [][2]int64 `json:"recent,omitempty"`
}

const (
	savePause = time.Second // minimum time between two saves, because a guest may download thousands of small files
	// cutWait is how long an ended link waits until the downloads that it has cut off are recorded.
	cutWait = 5 * time.Second
)

// keepSavingGuests saves after each change, until ctx ends.
func (l *servedLink) keepSavingGuests(ctx context.Context) {
	for changed := l.taken.changed.Next(); chans.Await(ctx, changed) == nil; {
		changed = l.taken.changed.Next()
		l.saveGuests()
		chans.Await(ctx, time.After(savePause))
	}
}

func (l *servedLink) saveGuestsAtEnd() {
	ctx, cancel := context.WithTimeout(context.Background(), cutWait)
	defer cancel()
	for changed := l.taken.changed.Next(); l.taken.unrecorded.Load() > 0 && chans.Await(ctx, changed) == nil; {
		changed = l.taken.changed.Next()
	}
	l.saveGuests()
}

func (l *servedLink) saveGuests() {
	l.saving.Lock()
	defer l.saving.Unlock()
	guests := savedGuests{Loads: l.taken.copyLoads(), Uploaders: l.uploads.listUnfinished()}
	if len(guests.Loads) == 0 && l.uploads.isEmpty() {
		return
	}
	data, _ := json.Marshal(guests)              // these types always encode
	l.contents.Library.SaveGuests(l.offer, data) // the offer may have ended, and a full disk must not stop the link
}

// recallGuests continues with the guests of an earlier process. Call it before the link is served.
func (l *servedLink) recallGuests() {
	var guests savedGuests
	data, err := l.contents.Library.LoadGuests(l.offer)
	if err != nil || json.Unmarshal(data, &guests) != nil { // most offers have none
		return
	}
	l.taken.restoreLoads(guests.Loads)
	for _, from := range guests.Uploaders {
		if release, err := l.contents.Library.AdmitGuest(l.offer, from); err == nil {
			l.uploads.resume(from)
			l.endUpload(from, retryPause, release)
		}
	}
}

func (t *linkLoads) copyLoads() map[netip.Addr]savedLoad {
	t.mu.Lock()
	defer t.mu.Unlock()
	loads := map[netip.Addr]savedLoad{}
	for from, g := range t.by {
		load := savedLoad{Items: map[int]savedItem{}, Files: maps.Clone(g.files), Parts: map[string]savedItem{}, Pick: g.pick, Told: g.told}
		for n, item := range g.items {
			if item.whole || len(item.recent) > 0 {
				load.Items[n] = item.toSaved()
			}
		}
		for path, part := range g.parts {
			load.Parts[path] = part.toSaved()
		}
		loads[from] = load
	}
	return loads
}

func (t *linkLoads) restoreLoads(loads map[netip.Addr]savedLoad) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for from, load := range loads {
		g := t.newLoad(load.Pick)
		g.told = load.Told
		maps.Copy(g.files, load.Files)
		for n := range g.items {
			g.items[n] = *load.Items[n].toLoaded()
		}
		for path, part := range load.Parts {
			g.parts[path] = part.toLoaded()
		}
		t.by[from] = g
	}
}

func (i *loadedItem) toSaved() savedItem {
	saved := savedItem{Whole: i.whole}
	for _, r := range i.got {
		saved.Got = append(saved.Got, [2]int64{r.first, r.end})
	}
	for _, r := range i.recent {
		saved.Recent = append(saved.Recent, [2]int64{r.first, r.end})
	}
	return saved
}

// toLoaded gives the recent responses the number 0, which is before all requests to this process.
func (saved savedItem) toLoaded() *loadedItem {
	i := &loadedItem{whole: saved.Whole}
	for _, r := range saved.Got {
		i.got = append(i.got, byteRange{r[0], r[1]})
	}
	for _, r := range saved.Recent {
		i.recent = append(i.recent, sentRange{byteRange: byteRange{r[0], r[1]}})
	}
	return i
}
