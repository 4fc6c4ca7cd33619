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
	"github.com/p2pshare/p2pshare/share/report"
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
			if h.f.disclaimed[p] += n; h.f.disclaimed[p] == 0 {
				delete(h.f.disclaimed, p)
			}
		}
	}
	h.f.withLock(func() { count(1) })
	return func() { h.f.withLock(func() { count(-1) }) }
}

// AskToVerify returns those of at most messages.AskedMax files that a device has just read at their paths. It returns
// messages.ErrOutdated if the device's release can't do that.
func (h Handle) AskToVerify(ctx context.Context, device peer.ID, files Files) (Files, error) {
	c, closeConn, err := h.f.dialAndGreetDevice(ctx, peer.AddrInfo{ID: device})
	if err != nil {
		return nil, err
	}
	defer closeConn()
	var outdated bool
	if h.f.withLock(func() { outdated = h.f.devices[device] == nil || h.f.devices[device].lacks(members.CanVerify) }); outdated {
		return nil, messages.ErrOutdated
	}
	answer, err := h.f.askDevice(c, messages.Summary{Op: messages.OpVerify}, index.NewsOf(files), messages.AskedMax)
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
	answer, err := h.f.askWhichArePresent(ctx, peer.AddrInfo{ID: device}, ids)
	return answer.IDs, err
}

// answerVerify answers messages.OpVerify, and keeps the stream alive meanwhile.
func (f *folder) answerVerify(ctx context.Context, c *messages.Conn, asked Files) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan Files)
	go func() { result <- f.verifyFiles(ctx, asked) }()
	for {
		select {
		case files := <-result:
			f.withLock(func() { // after the reading, during which the user may have begun to free them
				maps.DeleteFunc(files, func(p names.Path, v index.Version) bool {
					return f.disclaimed[p] > 0 || f.state == nil || !f.state.HasCurrent(p, v.ID)
				})
			})
			return c.WriteMessage(messages.Summary{}, f.getMembers(), index.NewsOf(files))
		case <-time.After(messages.Heartbeat):
			if c.WriteMessage(messages.Summary{Op: messages.OpWait}, members.Set{}, index.News{}) != nil {
				cancel()
			}
		}
	}
}

// VerifyHere reads the files on this device, and returns those that have the contents of their versions.
func (h Handle) VerifyHere(ctx context.Context, files Files) Files {
	return h.f.verifyFiles(ctx, files)
}

func (f *folder) verifyFiles(ctx context.Context, files Files) Files {
	root, err := os.OpenRoot(f.dir)
	if err != nil {
		return nil
	}
	defer root.Close()
	locals, verified := map[names.Path]string{}, Files{}
	var exclude []disk.Pattern
	f.withLock(func() {
		for p, v := range files {
			if exclude = f.exclude; f.state != nil && f.state.HasCurrent(p, v.ID) {
				locals[p] = f.state.FindLocalPath(p)
			}
		}
	})
	rules := disk.NewRules(root, f.syncer.System.On(root), exclude, func(report.Problem) {})
	for p, local := range locals {
		if excluded, err := rules.Excludes(local, false); excluded || err != nil { // the user may delete it without a trace
			continue
		}
		if file, err := f.hashFile(ctx, root, local); err == nil && file.Record.ID == files[p].ID {
			verified[p] = files[p]
		}
	}
	return verified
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
		if records[p], locals[p] = u.state.Here.Get(p), u.state.FindLocalPath(p); !u.isDirIntact(index.Parent(p)) {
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
		if failures[p] = cmp.Or(err, failures[p]); failures[p] == nil {
			failures[p] = u.discardEntry(ctx, locals[p], records[p])
		}
		if failures[p] != nil {
			u.setLocalFile(p, records[p])
		}
	}
	return failures, cmp.Or(err, u.recordRemovalsAndSave(context.WithoutCancel(ctx)))
}

func (u *update) discardEntry(ctx context.Context, local string, was state.LocalFile) error {
	if u.noteOwnWrite(local); was.ID == index.Dir {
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
	u.vanished.most--
	return nil
}

// applyFirstChoice leaves out what the user has not chosen when joining, as soon as the index is known.
func (f *folder) applyFirstChoice(root *os.Root) error {
	only := f.getRecord().Only
	if len(only) == 0 {
		return nil
	}
	e := Editor{State: f.state, u: f.newUpdate(root)}
	if err := e.Commit(func() { f.state.LeaveOut(".", only, e.IsSetAside) }); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.record.Only = nil
	return f.saveRecord()
}
