package synced

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// If all other devices keep only a part of the folder, some files may be on this device alone. They say what they leave out, and this
// device counts the files that all of them do.

// Counting is followed by a pause of at least recountMin, which is recountFactor times as long as the counting.
const (
	recountMin    = 2 * time.Second
	recountFactor = 50
)

// listLeftOut returns the topmost entries that this device does not keep.
func (h *holdings) listLeftOut() (Files, error) {
	h.store.mu.Lock()
	defer h.store.mu.Unlock()
	s := h.store.state
	if s == nil {
		return nil, messages.ErrBusy
	}
	files := Files{}
	for p := range s.Lacking {
		if s.IsAway(p) && !s.IsAway(index.Parent(p)) {
			files[p] = s.Get(p)
		}
	}
	for _, p := range h.excluded {
		if v := s.Get(p); !v.ID.IsZero() {
			files[p] = v
		}
	}
	return files, nil
}

// keepCountingSoleFiles counts again after each change, until ctx ends.
func (x *exchange) keepCountingSoleFiles(ctx context.Context) {
	selections := map[peer.ID]selection{} // the last answers, which stay while a device is offline
	for {
		here := x.board.news.Next()
		there := x.newsArrived.Next()
		start := time.Now()
		count, _ := x.checkSelectiveDevices(ctx, selections)
		x.board.showNowhere(count.nowhere, count.nowhereSize)
		chans.Await(ctx, time.After(min(max(recountMin, recountFactor*time.Since(start)), retryMax)))
		select {
		case <-here:
		case <-there:
		case <-ctx.Done():
			return
		}
	}
}

// soleCount counts the files that all other devices leave out.
type soleCount struct {
	onlyHere             int64
	onlyHerePaths        []names.Path // the first of those, sorted
	nowhere, nowhereSize int64        // this device has freed them
}

func (c *soleCount) addOnlyHere(p names.Path) {
	c.onlyHere++
	i, _ := slices.BinarySearch(c.onlyHerePaths, p)
	c.onlyHerePaths = slices.Insert(c.onlyHerePaths, i, p)[:min(c.onlyHere, pathsShown)]
}

// checkSelectiveDevices updates selections, and then stores what follows from them: first the files that nobody takes, so that a
// confirmation never hides them.
func (x *exchange) checkSelectiveDevices(ctx context.Context, selections map[peer.ID]selection) (count soleCount, known bool) {
	answers := x.askForSelections(ctx, selections)
	count, known = x.countSoleFiles(selections, answers)
	if known {
		x.storeSoleFiles(count.onlyHere)
	}
	x.confirmSelections(selections)
	return count, known
}

// countSoleFiles is given the number of devices that have just answered. The count is not known while a device has not answered since
// the start.
func (x *exchange) countSoleFiles(selections map[peer.ID]selection, answers int) (count soleCount, known bool) {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	maps.DeleteFunc(selections, func(p peer.ID, _ selection) bool { return x.devices[p] == nil || x.devices[p].keepsAll() })
	if len(x.devices) == 0 || x.hasDeviceThatKeepsAll() { // the state says that there is no device
		return soleCount{}, true
	}
	if len(selections) < len(x.devices) || x.store.state == nil {
		return soleCount{}, false
	}

	var lists []map[names.Path]bool
	for _, s := range selections {
		lists = append(lists, s.leftOut)
	}
	count, orphans := findLeftOutByAll(x.store.state, lists)
	if answers < len(x.devices) { // a device may have fetched them since its last answer
		return soleCount{onlyHere: count.onlyHere}, true
	}
	if len(orphans) > 0 {
		x.holdings.noteOrphans(orphans)
	}
	return count, true
}

func (x *exchange) askWhatIsLeftOut(ctx context.Context, device peer.ID) (map[names.Path]bool, error) {
	ctx, cancel := patience.WithTimeout(ctx, redialMax)
	defer cancel()
	answer, err := x.askSlowly(ctx, device, messages.Summary{Op: messages.OpLeftOut}, nil, messages.VersionsMax)
	paths := map[names.Path]bool{}
	for p := range answer.IndexNews.Versions.All() {
		paths[p] = true
	}
	return paths, err
}

// findLeftOutByAll counts the files that no other device keeps, and returns the orphans; see adoptOrphans.
func findLeftOutByAll(s *state.Folder, lists []map[names.Path]bool) (count soleCount, orphans []names.Path) {
	for top := range lists[0] {
		if index.IsAtOrBelowAny(index.Parent(top), lists[0]) {
			continue
		}
		for p, v := range s.AtAndBelow(top) {
			isKeptBy := func(leftOut map[names.Path]bool) bool { return !index.IsAtOrBelowAny(p, leftOut) }
			switch {
			case !index.IsFile(v.ID) || slices.ContainsFunc(lists[1:], isKeptBy):
			case s.HasCurrent(p, v.ID):
				count.addOnlyHere(p)
			case s.IsAway(p) && v.Cause != "":
				orphans = append(orphans, p)
			case s.IsAway(p):
				count.nowhere++
				count.nowhereSize += v.Size
			}
		}
	}
	return count, orphans
}

// adoptOrphans makes this device want the files that an undo or a rename has put where no device keeps them. They may be only among
// old versions.
func (up *updater) adoptOrphans() {
	orphans := up.holdings.takeOrphans()
	if len(orphans) == 0 {
		return
	}
	up.store.changeState(func() {
		for _, p := range orphans {
			up.store.state.Choose(p, state.Wanted)
		}
	})
	up.schedule.applyAfresh()
}

func (x *exchange) storeSoleFiles(count int64) {
	if changed := x.store.saveSoleFiles(count); changed {
		x.syncer.changed.Ring()
	}
}
