package requests

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// A device may take verifyMin to verify some files, and a further second for each verifyBytesPerSecond.
	verifyMin            = 2 * time.Minute
	verifyBytesPerSecond = 256 << 10
	// askTries is how often a busy device is asked which contents it has.
	askTries = 5
)

// holder is another device that has just verified some files.
type holder struct {
	report.SyncedDevice
	apart   bool // its files are known to be other ones than those here
	doubted bool // one of them has vanished together with the one here
}

// findHolders returns a holder for each of the files that has one, and why the others have none.
func findHolders(ctx context.Context, h synced.Handle, files synced.Files) (holders map[names.Path]*holder, whyNone error) {
	holders = map[names.Path]*holder{}
	whyNone = errOnlyHere
	open := maps.Clone(files)
	for _, d := range listOnline(h.Describe()) {
		if len(open) == 0 {
			break
		}
		verified, apart, err := askToVerify(ctx, h, d.Peer, open)
		if errors.Is(err, messages.ErrSameFolder) {
			whyNone = errSameFolder
		}
		found := &holder{SyncedDevice: d, apart: apart}
		for p, v := range open {
			if verified[p].ID == v.ID {
				holders[p] = found
				delete(open, p)
			}
		}
	}
	return holders, whyNone
}

func askToVerify(ctx context.Context, h synced.Handle, device peer.ID, files synced.Files) (verified synced.Files, apart bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, verifyMin+time.Duration(sumSizes(files)/verifyBytesPerSecond)*time.Second)
	defer cancel()
	return h.AskToVerify(ctx, device, files)
}

// confirmCopy is called when a file has left its path here. If no mark has shown that the holder has other files, because of a full
// disk, it must verify the first such file once more.
func (d *holder) confirmCopy(ctx context.Context, h synced.Handle, p names.Path, v index.Version) error {
	if !d.apart && !d.doubted {
		verified, _, _ := askToVerify(ctx, h, d.Peer, synced.Files{p: v}) // after an error, it has verified nothing
		d.doubted = verified[p].ID != v.ID
		d.apart = !d.doubted && v.Size > 0 // an empty file needs no download
	}
	if d.doubted {
		return errOnlyHere
	}
	return nil
}

// askWhichArePresent returns the contents that a device can send by its records, as far as it answers.
func askWhichArePresent(ctx context.Context, h synced.Handle, device peer.ID, ids []content.ID) (present []content.ID) {
	for batch := range slices.Chunk(ids, messages.AskedMax) {
		var had []content.ID
		err := messages.ErrBusy
		for range retry.Attempts(ctx, retry.Plan{Min: time.Second / 4, Max: time.Second, Tries: askTries}) {
			had, err = h.AskWhichArePresent(ctx, device, batch)
			if !errors.Is(err, messages.ErrBusy) {
				break
			}
		}
		if err != nil {
			break
		}
		present = append(present, had...)
	}
	return present
}

// CountSoleFiles returns how many files the folder may lose with a device, because the others have freed them or never fetched them.
// Devices that are offline do not count as having them.
func CountSoleFiles(ctx context.Context, h synced.Handle, leaving peer.ID) (count int64, err error) {
	folder := h.Describe()
	isSelf := leaving == h.Syncer.Node.ID()
	staying := slices.DeleteFunc(folder.Devices, func(d report.SyncedDevice) bool { return d.Peer == leaving })
	othersWantAll := isSelf && !slices.ContainsFunc(staying, func(d report.SyncedDevice) bool { return d.Partial })
	otherHasAll := slices.ContainsFunc(staying, func(d report.SyncedDevice) bool { return d.Current && keepsAll(d) })
	thisHasAll := !isSelf && folder.Elsewhere == 0
	if othersWantAll || otherHasAll || thisHasAll {
		return 0, nil
	}

	files := map[content.ID]int64{}
	err = h.Read(func(s *state.Folder) {
		for p, v := range s.All() {
			if index.IsFile(v.ID) && s.IsAway(p) != isSelf {
				files[v.ID]++
			}
		}
	})
	for _, d := range listOnline(report.Synced{Devices: staying}) {
		for _, id := range askWhichArePresent(ctx, h, d.Peer, slices.Collect(maps.Keys(files))) {
			delete(files, id)
		}
	}

	for _, n := range files {
		count += n
	}
	return count, errors.Join(err, ctx.Err())
}
