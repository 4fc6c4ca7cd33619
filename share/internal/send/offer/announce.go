package offer

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/names"
)

// A code consists of a public number and secret words, such as 4821-guitar-river-lamp. A receiver finds the
// sender by the DHT key of the number: on the local network, and in the DHTs, where the sender announces it
// until the offer ends. In the public IPFS DHT, strangers could search for all numbers and list the senders. There, the
// key is also made from the first word; see names.Rendezvous.

const (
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
	return len(d.filterSentOffers(func(s *sentOffer) bool {
		return s.asKind().opensByCode() && slices.ContainsFunc(codeNumberDHTKeys(s.parseCode()), func(key multihash.Multihash) bool {
			decoded, err := multihash.Decode(key)
			return err == nil && bytes.HasPrefix(decoded.Digest, prefix)
		})
	})) > 0
}

// codeNumberDHTKeys returns the DHT keys of the number of a code. A receiver may search for all its digits, or only
// for the first four.
func codeNumberDHTKeys(code names.Code) []multihash.Multihash {
	return slices.CompactFunc([]multihash.Multihash{code.Key(), names.Code{Number: code.ShortNumber()}.Key()}, slices.Equal)
}

// keepAnnouncingCode announces the code in the DHTs until ctx ends.
func (s codedOffer) keepAnnouncingCode(ctx context.Context) {
	var public sync.WaitGroup
	defer public.Wait()
	public.Go(func() { s.keepAnnouncingInIPFS(ctx) })
	public.Go(func() { s.hostInMainline(ctx) })
	keys := codeNumberDHTKeys(s.snapshotOffer().parseCode())
	n := s.desk.cfg.Node
	for attempt := range retry.Attempts(ctx, retry.Plan{Min: announceSoon, Max: announceEvery}, n.NextChange) {
		bounded, cancel := context.WithTimeout(ctx, announceMax)
		sent := 0
		if n.WaitDHT(bounded) {
			for _, key := range keys {
				sent, _ = n.Provide(bounded, key, node.ReachAll)
			}
		}
		cancel()
		s.desk.cfg.Log.Debug("a code was announced", "dhts", sent)
		if sent == 0 {
			attempt.Next = attempt.Pause
		}
	}
}

// keepAnnouncingInIPFS announces the code in the public IPFS DHT until ctx ends. The node may join this DHT while the
// offer is open.
func (s codedOffer) keepAnnouncingInIPFS(ctx context.Context) {
	n := s.desk.cfg.Node
	for changed := n.NextChange(); !n.HasIPFS(); changed = n.NextChange() {
		if chans.Await(ctx, changed) != nil {
			return
		}
	}

	keys := s.listKeysInIPFS()
	defer n.StopProviding(keys...)
	if err := n.KeepProvidingIPFS(keys...); err != nil {
		s.desk.cfg.Log.Warn("announce a code", "err", err)
	}
	<-ctx.Done()
}

// listKeysInIPFS locks desk.mu, and returns the DHT keys under which the code of an open offer is announced in the public IPFS DHT.
func (s *sentOffer) listKeysInIPFS() (keys []multihash.Multihash) {
	for _, r := range s.computeIPFSRendezvous() {
		keys = append(keys, r.Key)
	}
	return keys
}
