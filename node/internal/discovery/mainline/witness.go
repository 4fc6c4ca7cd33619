package mainline

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// Everybody who knows the secret can write any address on a card. So before a peer sends probes to an address, nodes
// must have seen the other peer there. They record the sender of announce_peer, who needs a token that they have sent
// to that address, and name it in their answers to get_peers (BEP 5).

const (
	// witnessesMin is how many nodes must have seen an address.
	witnessesMin = 3
	announceMax  = 5 * time.Second
	// announcedPort is the usual port of BitTorrent. The real one would draw the calls of crawlers.
	announcedPort = int64(6881)
	// placeLen is how many bytes of the board's target begin a proof's key, so that the witnesses are the closest nodes to
	// both. Some nodes refuse keys that are far from their IDs.
	placeLen = 4
)

// chooseWitnesses returns the closest nodes that have not chosen their places, because a stranger could be all the others.
func chooseWitnesses(answers []answer) (witnesses []node) {
	for _, a := range answers {
		if a.token != "" && a.from.hasFittingID() && len(witnesses) < closest {
			witnesses = append(witnesses, a.from)
		}
	}
	return witnesses
}

// deriveProofKey returns the info hash under which the writer of a card announces itself.
func (g *guess) deriveProofKey(of Card) string {
	role := "guest"
	if of.isHost() {
		role = "host"
	}
	return g.target[:placeLen] + string(sign(g.key, []byte(role))[:idLen-placeLen])
}

// proveAddr reports whether enough witnesses have recorded this peer. The others may still do so after it has returned.
func (g *guess) proveAddr(ctx context.Context) bool {
	key := g.deriveProofKey(g.own)
	end := time.Now().Add(announceMax)
	return g.awaitWitnesses(ctx, end, func(witness netip.AddrPort) bool {
		a, ok := g.client.ask(ctx, witness, "get_peers", dict{"info_hash": key})
		if ok && a.token != "" {
			_, ok = g.client.ask(ctx, witness, "announce_peer", dict{"info_hash": key, "port": announcedPort, "token": a.token})
			return ok
		}
		return false
	})
}

// awaitProof reports whether enough witnesses have seen the other peer at the IP address on its card.
func (g *guess) awaitProof(ctx context.Context, within time.Duration) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	key := g.deriveProofKey(g.other)
	return g.awaitWitnesses(ctx, time.Now().Add(within), func(witness netip.AddrPort) bool {
		a, _ := g.client.ask(ctx, witness, "get_peers", dict{"info_hash": key}) // no answer names no peers
		return slices.ContainsFunc(a.peers, func(p netip.AddrPort) bool { return p.Addr() == g.there.Addr() })
	})
}

// awaitWitnesses asks each witness once a second, until it agrees, or until end. It returns when witnessesMin have agreed.
func (g *guess) awaitWitnesses(ctx context.Context, end time.Time, agrees func(witness netip.AddrPort) bool) bool {
	agreed := make(chan struct{}, len(g.witnesses))
	for _, w := range g.witnesses {
		g.running.Go(func() {
			for again := time.Tick(pollSoon); ctx.Err() == nil && time.Now().Before(end); chans.Await(ctx, again) {
				if agrees(w.addr) {
					agreed <- struct{}{}
					return
				}
			}
		})
	}
	timeout := time.After(time.Until(end))
	for range witnessesMin {
		select {
		case <-agreed:
		case <-timeout:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// parsePeers returns the addresses in an answer to get_peers.
func parsePeers(values []any) (peers []netip.AddrPort) {
	for _, value := range values {
		compact, _ := value.(string)
		peers = append(peers, parseAddr(compact))
	}
	return peers
}
