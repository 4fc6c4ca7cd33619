package synced

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// A device frees a file in three steps: Disclaim, AskToVerify and Discard. Of two devices that do so at once, at least one asks
// after the other has disclaimed the file, and so keeps its copy.

// Files has the versions of some files by their paths.
type Files = map[names.Path]index.Version

// Disclaim keeps this device from verifying the files for others, until end is called.
func (h Handle) Disclaim(files Files) (end func()) {
	return h.f.holdings.disclaim(slices.Collect(maps.Keys(files)))
}

// AskToVerify returns those of at most messages.AskedMax files that a device has just read at their paths. apart is true if these
// are known to be other files than the ones here.
func (h Handle) AskToVerify(ctx context.Context, device peer.ID, files Files) (verified Files, apart bool, err error) {
	mark, removeMark := placing.WriteMark(h.Dir)
	defer removeMark()
	x := h.f.exchange
	answer, err := x.askSlowly(ctx, device, messages.Summary{Op: messages.OpVerify, Mark: mark}, files, messages.AskedMax)
	if err != nil {
		return nil, false, err
	}
	return maps.Collect(answer.IndexNews.Versions.All()), mark != "", nil
}

// AskWhichArePresent returns those of at most messages.AskedMax contents that a device can send by its records.
func (h Handle) AskWhichArePresent(ctx context.Context, device peer.ID, ids []content.ID) ([]content.ID, error) {
	answer, err := h.f.exchange.askWhichArePresent(ctx, peer.AddrInfo{ID: device}, ids)
	return answer.IDs, err
}

// VerifyHere reads the files on this device, and returns those that have the contents of their versions.
func (h Handle) VerifyHere(ctx context.Context, files Files) Files {
	return h.f.holdings.verifyFiles(ctx, files)
}

// Discard deletes unchanged files and empty directories on this device only, in the given order. It returns why the others stay. The
// records go first, so that a crash leaves files that the next scan finds again, and nothing that looks like a deletion. confirm is
// called with each file when it has left its path; after an error, the file stays.
func (e Editor) Discard(ctx context.Context, paths []names.Path, confirm func(names.Path) error) (failures map[names.Path]error, err error) {
	u := e.u
	records := map[names.Path]state.LocalFile{}
	locals := map[names.Path]string{}
	if err := u.Open(); err != nil {
		return nil, err
	}
	defer u.Close()
	failures = map[names.Path]error{}
	for _, p := range paths {
		records[p], locals[p] = u.state.Here.Get(p), u.state.FindLocalPath(p)
		if !u.isDirIntact(index.Parent(p)) {
			failures[p] = inuse.ErrChangedMeanwhile
		}
	}
	err = e.Commit(func() {
		for _, p := range paths {
			u.state.SetLocalFile(p, state.LocalFile{})
			u.state.Choose(p, state.Away)
		}
	})
	for _, p := range paths {
		failures[p] = cmp.Or(err, failures[p])
		if failures[p] == nil {
			failures[p] = u.discardEntry(ctx, locals[p], records[p], func() error { return confirm(p) })
		}
		if failures[p] != nil {
			u.store.setLocalFile(p, records[p])
		}
	}
	return failures, cmp.Or(err, u.recordRemovalsAndSave(context.WithoutCancel(ctx)))
}

func (u *update) discardEntry(ctx context.Context, local string, was state.LocalFile, confirm func() error) error {
	u.board.noteOwnWrite(local)
	if was.ID == index.Dir {
		return disk.RemoveDir(u.Root, local)
	}
	s, err := u.checkReplaceable(ctx, local, was)
	if err != nil || s == nil {
		return cmp.Or(err, inuse.ErrChangedMeanwhile)
	}
	if err := u.Batch.Discard(s, confirm); err != nil {
		return err
	}
	u.dropped[u.makeAbsolute(local)] = true
	u.guard.noteDeparture()
	return nil
}

// ChooseNothing returns the choice for Syncer.Join that leaves out the whole folder.
func ChooseNothing() map[names.Path]bool { return map[names.Path]bool{".": false} }

// applyFirstChoice leaves out what the user has not chosen when joining, as soon as the index is known.
func (up *updater) applyFirstChoice(root *os.Root) error {
	only := up.store.getRecord().Only
	if len(only) == 0 {
		return nil
	}
	if maps.Equal(only, ChooseNothing()) {
		only = nil
	}
	e := Editor{State: up.store.state, u: up.newUpdate(root)}
	if err := e.Commit(func() { up.store.state.LeaveOut(".", only, e.IsSetAside) }); err != nil {
		return err
	}
	return up.store.saveFirstChoiceApplied()
}
