package synced

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/members"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// exchange talks to the other devices of a folder, and collects their news for the loop. pull.go has the side that asks, and
// serve.go the side that answers. It changes neither the index nor the user's files.
type exchange struct {
	site
	store       *store
	board       *board
	holdings    *holdings
	newsArrived chans.Bell // rings when a device has reported a change

	// store.mu guards the fields below.
	members members.Set
	devices map[peer.ID]*device
	inbox   []delivery
	heard   bool // a device has answered since the state was loaded
	retry   bool // a device may have content now that was missing

	hasUnsavedContacts bool // see storeUnsavedContacts
}

// device is another member of the folder. Its fields are guarded by store.mu.
type device struct {
	state.Contact
	appeared  chans.Bell   // rings when the device was heard from, so that a dial may succeed now
	confirmed confirmation // newer than the sets in Contact, which are only for the record

	online  bool
	tried   bool  // a dial has ended since this peer was started, and not only because one side was busy
	refusal error // one of messages.Refusals, messages.ErrMalformed or errTooManyRuns; nil: none

	ending   members.Ending // with messages.ErrRemoved
	known    index.Known
	expected bool // it is about to answer, for example because it has just invited this device
	answers  bool // it has answered the greeting of the open stream; its news may take long to arrive
	behind   bool
	waits    bool
	failure  report.SyncFailure
	asks     bool
	paused   bool   // as its last greeting has said
	reading  bool   // the same, or its last answer to a pull
	conn     string // ID of the connection of the stream

	hangUp     func()        // ends the open stream; nil: there is none
	asksFor    *state.Folder // the state for which the open stream asks
	appearedAt time.Time     // when appeared has last rung for a sign of the device
	merged     chan struct{} // of its last delivery
	runsPaid   time.Time     // see admitRuns

	isAdded   bool      // it has become a member while this process had the folder
	listedAt  time.Time // when this process has learned of the device
	pulledAt  time.Time // when it has last answered a pull; zero: not since this peer was started
	scannedAt time.Time // when it has last sent messages.OpSettle, which it does after a scan
	told      progress  // of this device, in the last answer to a pull
	learned   progress  // the same for the answer before, which has arrived for certain
}

// isConnecting reports whether the device may be about to come online.
func (d *device) isConnecting() bool {
	mayAnswer := d.answers || !d.tried || time.Since(d.appearedAt) < catchUpMax
	return mayAnswer && !d.online && !d.paused
}

// firstMeetingMax is how long it may take after a start to find a device on the local network, if its last address has failed.
const firstMeetingMax = 2 * time.Second

// isSought reports whether it is too early after the start to call the device offline.
func (d *device) isSought() bool {
	isNew := d.pulledAt.IsZero() && d.refusal == nil && !d.paused
	return isNew && (d.isConnecting() || time.Since(d.listedAt) < firstMeetingMax)
}

// joiningMax is how long a device may take to store a folder to which it was added.
const joiningMax = 10 * time.Second

// isJoining reports whether err only means that the device was just added, and has not stored the folder yet.
func (d *device) isJoining(err error) bool {
	isNew := d.isAdded && d.pulledAt.IsZero() && time.Since(d.listedAt) < joiningMax
	return isNew && errors.Is(err, messages.ErrUnknown)
}

// isFresh reports whether the device has missed no heartbeat, as it does while this one sleeps.
func (d *device) isFresh() bool { return time.Since(d.Seen) < messages.Heartbeat+retryMin }

// delivery is the news of one device, for the loop.
type delivery struct {
	news   index.News
	state  *state.Folder // for which they were requested
	merged chan struct{} // closed by the loop

	apartSince time.Time // the device was offline from then on; zero: it was not
	isEarly    bool      // see early.go
	hasRest    bool      // see completesEarlyIndex
}

// takeNews empties the inbox, and reports whether missing files should be tried again. The caller holds mu.
func (x *exchange) takeNews() (inbox []delivery, retry bool) {
	inbox = x.inbox
	retry = x.retry
	x.inbox = nil
	x.retry = false
	return inbox, retry
}

// saveDevices stores the record with what is known about the devices. The caller holds mu.
func (x *exchange) saveDevices() error {
	x.hasUnsavedContacts = false
	x.store.noteContacts(x.devices)
	return x.store.saveRecord()
}

// storeDevices is saveDevices for a caller that does not hold mu.
func (x *exchange) storeDevices() {
	x.store.withLock(func() { x.saveDevices() })
}

// dropAllNews empties the inbox of a loop that has ended.
func (x *exchange) dropAllNews() {
	x.store.withLock(func() { x.takeNews() })
}

// noteHeard records that the news of a device were merged. The caller holds mu.
func (x *exchange) noteHeard() { x.heard = true }

// forgetHeard is called when the state was replaced. The caller holds mu.
func (x *exchange) forgetHeard() { x.heard = false }

// restartPulls asks all devices again, because the state was replaced. They have no news by their own knowledge, so they would stay
// silent until their next heartbeat. A stream that asks for the new state already stays, or its device would count as offline.
func (x *exchange) restartPulls() {
	var hangUps []func()
	x.store.withLock(func() {
		for _, d := range x.devices {
			if d.hangUp != nil && d.asksFor != x.store.state {
				d.expected = true
				hangUps = append(hangUps, d.hangUp)
			}
		}
	})
	for _, hangUp := range hangUps {
		hangUp()
	}
}

// forgetAttempts makes the devices count as not dialled yet.
func (x *exchange) forgetAttempts() {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	for _, d := range x.devices {
		d.tried = false
	}
}

// expectsNewsSoon reports whether news wait for the loop, or a device is about to come online.
func (x *exchange) expectsNewsSoon() bool {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	for _, d := range x.devices {
		if d.isConnecting() {
			return true
		}
	}
	return len(x.inbox) > 0
}

// awaitsNews reports whether changes of other devices are about to arrive, or to be applied. The caller holds mu.
func (x *exchange) awaitsNews() bool {
	for _, d := range x.devices {
		if d.expected {
			return true
		}
	}
	return len(x.inbox) > 0 || !x.board.settled
}

// mayDeviceAnswerSoon reports whether a device may answer soon. The caller holds mu.
func (x *exchange) mayDeviceAnswerSoon() bool {
	for _, d := range x.devices {
		if d.online || d.answers || !d.tried {
			return true
		}
	}
	return false
}

// nameDevice returns the name of a member for the user. The caller holds mu.
func (x *exchange) nameDevice(p peer.ID) string {
	return cmp.Or(string(x.syncer.Book.Petname(p)), names.Escape(x.members.ByPeer[p].Name), names.ShortPeer(p))
}

// nameAuthor implements Handle.NameAuthor.
func (x *exchange) nameAuthor(by string) (name string) {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	namesakes := 0
	for p, m := range x.members.ByPeer {
		if m.Name == by {
			name = x.nameDevice(p)
			namesakes++
		}
	}
	if namesakes != 1 {
		return names.Escape(by)
	}
	return name
}

// knowsChangesOfAll reports whether all devices have answered since the start, and their news are merged.
func (x *exchange) knowsChangesOfAll() bool {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	for _, d := range x.devices {
		if d.known == nil || !x.store.state.Known.Covers(d.known) {
			return false
		}
	}
	return true
}

// listOnline returns the devices that answer now.
func (x *exchange) listOnline() (online []peer.AddrInfo) {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	for p, d := range x.devices {
		if d.online {
			online = append(online, peer.AddrInfo{ID: p})
		}
	}
	slices.SortFunc(online, func(a, b peer.AddrInfo) int { return cmp.Compare(a.ID, b.ID) })
	return online
}

func (x *exchange) getMembers() (m members.Set) {
	x.store.withLock(func() { m = x.members })
	return m
}

// nameReadingDevice returns the name of a device that is reading its files for the first time, or "".
func (x *exchange) nameReadingDevice() string {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	for p, d := range x.devices {
		if d.reading {
			return x.nameDevice(p)
		}
	}
	return ""
}
