package synced

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

// serveStream answers the requests of one device about one folder. A stranger can't tell a folder that it may not have from one
// that does not exist.
func (s *Syncer) serveStream(ctx context.Context, stream network.Stream) error {
	c := newConn(stream)
	asked := node.Resting(ctx) // so that strangers can't take all slots
	first, err := c.readLine()
	f := s.findFolder(func(f *folder) bool { return f.id == first.Folder })
	var hello message
	if err == nil {
		c.familiar = f != nil && f.getMembers().hasEverAdded(c.Conn().RemotePeer())
		hello, err = c.readMessage(0)
	}
	if asked(); err == nil && f == nil {
		err = errUnknown
	} else if err == nil {
		err = f.serveDevice(ctx, c, hello)
	}
	var why ending
	if removed, ok := errors.AsType[removedError](err); ok {
		why = removed.ending
	}
	for text, known := range refusals {
		if errors.Is(err, known) {
			return c.writeMessage(summary{Error: text, Ending: why}, members{}, index.News{}) // after an error, the stream would be reset
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func (f *folder) serveDevice(ctx context.Context, c *conn, request message) error {
	p := c.Conn().RemotePeer()
	if request.Offer != "" && len(request.Name) <= nameBytesMax && f.syncer.Offers.Redeem(request.Offer, f.id, p) {
		if !slices.Contains(request.Can, canManyChanges) && !f.getMembers().fitsFirstRelease() {
			return errOutdatedHere
		}
		if err := f.commitMemberChange(memberChange{Add: p, Name: request.Name}); err != nil {
			return err
		}
	}
	var served *state
	for {
		if err := f.mergeMembersAndAuthorize(p, request.members); err != nil {
			return err
		}
		c.admitted = true
		changed := f.news.Next()
		answer, news, err := f.answerRequest(c, request, &served)
		if err == nil && request.Op != opWait {
			err = c.writeMessage(answer, f.getMembers(), news)
		}
		if err == nil && request.Op == opPull {
			err = awaitChangeAndNotify(ctx, c, changed)
		}
		if err == nil {
			request, err = c.readMessage(0)
		}
		if err != nil {
			return err
		}
	}
}

// answerRequest returns the answer to a member. served is the state that earlier answers on this stream came from. If the state
// was replaced since, the result is errBusy.
func (f *folder) answerRequest(c *conn, request message, served **state) (answer summary, news index.News, err error) {
	switch p := c.Conn().RemotePeer(); request.Op {
	case opHello:
		f.storeAddrs(p, request.Addrs)
		f.signalDeviceSeen(p, c.Conn().ID())
		f.noteAbilities(p, request.summary) // ignore the error: the device may still ask, and this one learns of the error when it asks
		return summary{Addrs: f.listAddrsToSend(p), Can: abilities}, news, nil
	case opWait:
		return answer, news, nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if *served == nil {
		*served = f.state
	}
	switch {
	case f.state == nil || f.state != *served || request.Op == opHas && (!f.settled || f.reads):
		return answer, news, errBusy
	case request.Op == opPull:
		answer.Behind = f.measureProgress().behind
		answer.Waits, answer.Asks = f.announced.waits, f.announced.asks
		f.announced.behind = f.announced.behind || answer.Behind
		return answer, f.state.NewsFor(request.news.Known, request.Digest), nil
	case request.Op == opHas && len(request.IDs) <= askedMax:
		return summary{IDs: f.selectPresent(request.IDs)}, index.News{Known: maps.Clone(f.state.Known)}, nil
	}
	return answer, news, errMalformed
}

// awaitChangeAndNotify waits for a change, and tells the device to ask again. Without a change, it sends a heartbeat.
func awaitChangeAndNotify(ctx context.Context, c *conn, changed <-chan struct{}) error {
	var end summary
	select {
	case <-changed:
		end.News = true
	case <-time.After(heartbeat):
	case <-ctx.Done():
		return ctx.Err()
	}
	return c.writeMessage(end, members{}, index.News{})
}

// signalDeviceSeen is called when a device was heard from, on the connection with this ID if it is not empty. If the device
// counts as offline, it is dialled again. If this side's stream uses another connection, that connection is checked, because it
// may be dead.
func (f *folder) signalDeviceSeen(p peer.ID, conn string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if d := f.devices[p]; d != nil && (!d.online || d.conn != conn) {
		d.appeared.Ring()
	}
}

func (f *folder) getMembers() (m members) {
	f.withLock(func() { m = f.members })
	return m
}

// mergeMembersAndAuthorize adds the membership changes that p has sent, if p is a member before or after these changes. So a new
// device can prove that it was added, and a leaving device can report that it leaves. It returns a refusal unless p is a member
// now.
func (f *folder) mergeMembersAndAuthorize(p peer.ID, changes []node.Envelope) error {
	if f.syncer.Book.Blocked(p, content.ID{}) {
		return errUnknown
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	more := f.members
	if len(changes) > 0 {
		more, _ = f.members.addChanges(changes...) // a change that is left out must not hold up the others
		if len(more.changes) > len(f.members.changes) && (f.members.includesDevice(p) || more.includesDevice(p)) {
			f.setMembers(more)
			f.saveRecord()
		}
	}
	switch {
	case f.members.includesDevice(p):
		return nil
	case more.unclear[p].Add != "":
		return errOutdated
	case more.hasEverAdded(p):
		return removedError{more.findEnding(p)}
	}
	return errUnknown
}

// removedError is errRemoved with its cause.
type removedError struct{ ending ending }

func (removedError) Error() string { return errRemoved.Error() }
func (removedError) Unwrap() error { return errRemoved }

// setMembers changes the set of devices. The caller holds mu.
func (f *folder) setMembers(m members) {
	f.members = m
	for p, d := range f.devices {
		if !m.includesDevice(p) {
			f.dropNews(d.merged)
			delete(f.devices, p)
		}
	}
	for p := range m.byPeer {
		if f.devices[p] == nil && p != f.syncer.Node.ID() {
			f.devices[p] = &device{contact: f.record.Contacts[p.String()]}
		}
	}
	f.retry = true // the last device that might have a missing file may be gone
	f.wakeUp()
	f.news.Ring()
	f.syncer.changed.Ring()
	f.syncer.Publisher.NotifyChange() // makes the server check again whether the running uploads are allowed
}

// commitMemberChange makes changes of the members in the name of this device, and stores them.
func (f *folder) commitMemberChange(changes ...memberChange) (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	as := f.members.byPeer[f.syncer.Node.ID()].id
	if as == "" {
		return errRemovedHere
	}
	signed := make([]node.Envelope, len(changes))
	for i, c := range changes {
		c.As = as
		if signed[i], _, err = signChange(f.syncer.Node.Key(), c); err != nil {
			return err
		}
	}
	more, err := f.members.addChanges(signed...)
	if len(more.changes) == len(f.members.changes) {
		return err
	}
	f.setMembers(more)
	return f.saveRecord()
}
