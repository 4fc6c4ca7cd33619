package offer

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
)

// A code consists of a public number and secret words, such as 4821-guitar-river-lamp. A receiver finds the
// sender by the DHT key of the number: on the local network, and in the DHTs, where the sender announces it
// until the offer ends. In the public IPFS DHT, strangers could search for all numbers and list the senders. There, the
// key is also made from the first word; see names.Rendezvous. Earlier versions search for the number only.

const (
	// numberDelay is how long an offer waits for a receiver before its number is announced in the public IPFS DHT.
	// Receivers with earlier versions search for 90 seconds.
	numberDelay = 30 * time.Second
	announceMax = 30 * time.Second // timeout of one announcement
	// A code is announced a second time after announceSoon, because the routing tables of the DHTs may have
	// been incomplete at first. Each further wait is twice as long, up to announceEvery. Records expire after
	// two days, but the servers that store them may go offline earlier.
	announceSoon  = 5 * time.Second
	announceEvery = time.Hour
)

// Matches answers searches on the local network. It reports whether this peer has an offer whose code has a
// DHT key that begins with prefix. Offers that have ended also match, so that the receiver learns why the
// code is refused.
func (d *Desk) Matches(prefix []byte) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.book.Sent {
		if !s.answers() {
			continue
		}
		code := s.fullCode()
		for _, number := range []string{code.Number, code.ShortNumber()} {
			key, err := multihash.Decode(names.Code{Number: number}.Key())
			if err == nil && bytes.HasPrefix(key.Digest, prefix) {
				return true
			}
		}
	}
	return false
}

// announce announces the code of an offer in the DHTs until ctx ends.
func (d *Desk) announce(ctx context.Context, id string) {
	o, ok := d.openOffer(id)
	if !ok { // the offer has just ended
		return
	}
	var public sync.WaitGroup
	defer public.Wait()
	public.Go(func() { d.announceInIPFS(ctx, id) })
	n, code := d.cfg.Node, (&sent{Offer: o}).fullCode()
	keys := []multihash.Multihash{code.Key()} // for earlier versions, whose users type the whole number
	if short := code.ShortNumber(); short != code.Number {
		keys = append(keys, names.Code{Number: short}.Key())
	}
	for wait := announceSoon; ; {
		changed := n.NextChange()
		bounded, cancel := context.WithTimeout(ctx, announceMax)
		sent := 0
		if n.WaitDHT(bounded) {
			for _, key := range keys {
				sent, _ = n.Provide(bounded, key, node.ReachAll)
			}
		}
		cancel()
		d.cfg.Log.Debug("a code was announced", "dhts", sent)
		select {
		case <-time.After(wait):
			if sent > 0 {
				wait = min(2*wait, announceEvery)
			}
		case <-changed:
			wait = announceSoon
		case <-ctx.Done():
			return
		}
	}
}

// announceInIPFS announces the code of an offer in the public IPFS DHT until ctx ends. The node may join this DHT while
// the offer is open.
func (d *Desk) announceInIPFS(ctx context.Context, id string) {
	n := d.cfg.Node
	for changed := n.NextChange(); !n.HasIPFS(); changed = n.NextChange() {
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
	first, later := d.keysInIPFS(id)
	defer n.StopProviding(slices.Concat(first, later)...)
	for _, keys := range [][]multihash.Multihash{first, later} {
		if err := n.KeepProvidingIPFS(keys...); err != nil {
			d.cfg.Log.Warn("announce a code", "err", err)
		}
		if !pause(ctx, numberDelay) {
			return
		}
	}
	<-ctx.Done()
}

// keysInIPFS returns the DHT keys under which the code of an open offer is announced in the public IPFS DHT: at once,
// and after numberDelay for receivers with earlier versions.
func (d *Desk) keysInIPFS(id string) (first, later []multihash.Multihash) {
	for _, r := range d.rendezvousOf(id) {
		first = append(first, r.Key)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.book.sentBy(id); first != nil && s != nil && !s.HideNumber {
		later = append(later, s.fullCode().Key())
	}
	return first, later
}
