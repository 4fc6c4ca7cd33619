package offer

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If a router gets a new address during a transfer, only the code leads the two peers together again. Its maker attends the
// meeting in the Mainline DHT until the offer ends. The peer that has typed the code goes back there while it has no connection.

const (
	usedCodesMax = 64
	// presenceEvery is how often the connection to the maker of a code is looked at.
	presenceEvery = time.Second
	// reunionMax is how long this peer waits in the Mainline DHT after each loss.
	reunionMax = time.Hour
)

// codeUse names a transfer for which this peer has proved a code.
type codeUse struct {
	maker   peer.ID
	offerID string // empty for a request, because the offer that answers it has another ID
}

// usedCode is never stored, because it holds the words.
type usedCode struct {
	rendezvous func() names.Rendezvous
	expires    time.Time
}

// rememberCode locks d.mu, and keeps the code with which Find has got o.
func (d *Desk) rememberCode(o report.Offer, rendezvous func() names.Rendezvous) {
	use := codeUse{o.From, o.ID}
	switch {
	case o.Sync != nil: // the devices of a folder meet without a code
		return
	case o.Receive:
		use.offerID = ""
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	limit.MakeRoom(d.usedCodes, usedCodesMax)
	d.usedCodes[use] = usedCode{rendezvous, o.Expires}
}

// KeepMeetingSender meets the sender of o again whenever it is lost, until ctx ends or stop is called. It does nothing unless
// Find has returned o.
func (d *Desk) KeepMeetingSender(ctx context.Context, o report.Offer) (stop func()) {
	d.mu.Lock()
	code, ok := d.usedCodes[codeUse{o.From, o.ID}]
	d.mu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	var meeting sync.WaitGroup
	if ok {
		meeting.Go(func() { d.keepMeeting(ctx, o.From, code) })
	}
	return func() {
		cancel()
		meeting.Wait()
	}
}

// keepMeetingReceiver is KeepMeetingSender for an offer that answers a request. Later offers to that peer don't use the code.
func (s directOffer) keepMeetingReceiver(ctx context.Context) {
	d := s.desk
	use := codeUse{maker: s.To}
	d.mu.Lock()
	code, ok := d.usedCodes[use]
	delete(d.usedCodes, use)
	d.mu.Unlock()
	if ok && time.Now().Before(code.expires) {
		d.keepMeeting(ctx, s.To, code)
	}
}

func (d *Desk) keepMeeting(ctx context.Context, maker peer.ID, code usedCode) {
	n := d.cfg.Node
	if !n.HasMainline() {
		return
	}
	isLost := func() bool { return !n.Connected(maker) && !d.cfg.Blocked(maker) }
	runDuringLosses(ctx, isLost, func(ctx context.Context) {
		for range n.FindInMainline(ctx, func() []byte { return code.rendezvous().MainlineSecret() }) { // the search itself dials
		}
	})
}

// runDuringLosses calls meet each time isLost becomes true, and ends it when that is over, or after reunionMax.
func runDuringLosses(ctx context.Context, isLost func() bool, meet func(context.Context)) {
	look := time.Tick(presenceEvery)
	for chans.Await(ctx, look) == nil {
		if !isLost() {
			continue
		}
		loss, end := context.WithTimeout(ctx, reunionMax)
		var meeting sync.WaitGroup
		meeting.Go(func() { meet(loss) })
		for ctx.Err() == nil && isLost() {
			chans.Await(ctx, look)
		}
		end()
		meeting.Wait()
	}
}
