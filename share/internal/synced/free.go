package synced

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/inuse"
	"github.com/p2pshare/p2pshare/share/internal/synced/members"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// A device frees a file in three steps: Disclaim, AskToVerify and Discard. Of two devices that do so at once, at least one asks
// after the other has disclaimed the file, and so keeps its copy.

// Files has the versions of some files by their paths.
type Files = map[names.Path]index.Version

// Disclaim keeps this device from verifying the files for others, until end is called.
func (h Handle) Disclaim(files Files) (end func()) {
	paths := slices.Collect(maps.Keys(files))
	count := func(n int) {
		for _, p := range paths {
			h.f.holdings.disclaimed[p] += n
			if h.f.holdings.disclaimed[p] == 0 {
				delete(h.f.holdings.disclaimed, p)
			}
		}
	}
	h.f.store.withLock(func() { count(1) })
	return func() { h.f.store.withLock(func() { count(-1) }) }
}

// AskToVerify returns those of at most messages.AskedMax files that a device has just read at their paths. It returns
// messages.ErrOutdated if the device's release can't do that.
func (h Handle) AskToVerify(ctx context.Context, device peer.ID, files Files) (Files, error) {
	c, closeConn, err := h.f.exchange.dialAndGreetDevice(ctx, peer.AddrInfo{ID: device})
	if err != nil {
		return nil, err
	}
	defer closeConn()
	var outdated bool
	if h.f.store.withLock(func() {
		outdated = h.f.exchange.devices[device] == nil || h.f.exchange.devices[device].lacks(members.CanVerify)
	}); outdated {
		return nil, messages.ErrOutdated
	}
	answer, err := h.f.exchange.askDevice(c, messages.Summary{Op: messages.OpVerify}, index.NewsOf(files), messages.AskedMax)
	for err == nil && answer.Op == messages.OpWait {
		answer, err = c.ReadMessage(messages.AskedMax)
	}
	if err != nil {
		return nil, err
	}
	return maps.Collect(answer.IndexNews.Versions.All()), nil
}

// AskWhichArePresent returns those of at most messages.AskedMax contents that a device has by its records.
func (h Handle) AskWhichArePresent(ctx context.Context, device peer.ID, ids []content.ID) ([]content.ID, error) {
	answer, err := h.f.exchange.askWhichArePresent(ctx, peer.AddrInfo{ID: device}, ids)
	return answer.IDs, err
}

// answerVerify answers messages.OpVerify, and keeps the stream alive meanwhile.
func (x *exchange) answerVerify(ctx context.Context, c *messages.Conn, asked Files) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan Files)
	go func() { result <- x.holdings.verifyFiles(ctx, asked) }()
	for {
		select {
		case files := <-result:
			x.store.withLock(func() { // after the reading, during which the user may have begun to free them
				maps.DeleteFunc(files, func(p names.Path, v index.Version) bool {
					return x.holdings.disclaimed[p] > 0 || x.store.state == nil || !x.store.state.HasCurrent(p, v.ID)
				})
			})
			return c.WriteMessage(messages.Summary{}, x.getMembers(), index.NewsOf(files))
		case <-time.After(messages.Heartbeat):
			if c.WriteMessage(messages.Summary{Op: messages.OpWait}, members.Set{}, index.News{}) != nil {
				cancel()
			}
		}
	}
}

// VerifyHere reads the files on this device, and returns those that have the contents of their versions.
func (h Handle) VerifyHere(ctx context.Context, files Files) Files {
	return h.f.holdings.verifyFiles(ctx, files)
}

// Discard deletes unchanged files and empty directories on this device only, in the given order. It returns why the others stay. The
// records go first, so that a crash leaves files that the next scan finds again, and nothing that looks like a deletion.
func (e Editor) Discard(ctx context.Context, paths []names.Path) (failures map[names.Path]error, err error) {
	u, records, locals := e.u, map[names.Path]state.LocalFile{}, map[names.Path]string{}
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
			failures[p] = u.discardEntry(ctx, locals[p], records[p])
		}
		if failures[p] != nil {
			u.store.setLocalFile(p, records[p])
		}
	}
	return failures, cmp.Or(err, u.recordRemovalsAndSave(context.WithoutCancel(ctx)))
}

func (u *update) discardEntry(ctx context.Context, local string, was state.LocalFile) error {
	if u.board.noteOwnWrite(local); was.ID == index.Dir {
		return disk.RemoveDir(u.Root, local)
	}
	s, err := u.checkReplaceable(ctx, local, was)
	if err != nil || s == nil {
		return cmp.Or(err, inuse.ErrChangedMeanwhile)
	}
	if err := u.Batch.Discard(s); err != nil {
		return err
	}
	u.dropped[u.makeAbsolute(local)] = true
	u.guard.most--
	return nil
}

// applyFirstChoice leaves out what the user has not chosen when joining, as soon as the index is known.
func (up *updater) applyFirstChoice(root *os.Root) error {
	only := up.store.getRecord().Only
	if len(only) == 0 {
		return nil
	}
	e := Editor{State: up.store.state, u: up.newUpdate(root)}
	if err := e.Commit(func() { up.store.state.LeaveOut(".", only, e.IsSetAside) }); err != nil {
		return err
	}
	up.store.mu.Lock()
	defer up.store.mu.Unlock()
	up.store.record.Only = nil
	return up.store.saveRecord()
}
