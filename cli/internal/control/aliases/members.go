package aliases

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
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// protocolID is for members of a group who are on different networks. The peer that opens a stream sends nothing. The other
// one sends its alias if both are in a group, and closes the stream.
const protocolID = "/p2pshare/alias/1"

const (
	membersEvery = 5 * time.Second  // how often the book looks for new members
	askAgain     = 10 * time.Minute // how long a member's answer counts
	answerMax    = 5 * time.Second
)

func (b *Book) answerMember(ctx context.Context, s network.Stream) error {
	if !slices.Contains(b.cfg.Members(ctx), s.Conn().RemotePeer()) {
		return errors.New("only members of a group may ask for the alias")
	}
	if err := s.SetDeadline(time.Now().Add(answerMax)); err != nil {
		return err
	}
	_, err := io.WriteString(s, b.cfg.Node.Alias())
	return err
}

// keepAskingMembers asks the connected members for their aliases, until ctx ends.
func (b *Book) keepAskingMembers(ctx context.Context) {
	answered := map[peer.ID]time.Time{}
	for tick := time.Tick(membersEvery); chans.Await(ctx, tick) == nil; {
		members := b.cfg.Members(ctx)
		b.mu.Lock()
		b.members = members
		b.mu.Unlock()
		maps.DeleteFunc(answered, func(_ peer.ID, at time.Time) bool { return time.Since(at) > askAgain })
		for _, p := range members {
			if answered[p].IsZero() && b.canAsk(p) && b.askMember(ctx, p) == nil {
				answered[p] = time.Now()
			}
		}
	}
}

func (b *Book) canAsk(p peer.ID) bool {
	return b.cfg.Node.Speaks(p, protocolID) && slices.ContainsFunc(b.cfg.Node.Conns(), func(c node.Conn) bool { return c.Peer == p })
}

func (b *Book) askMember(ctx context.Context, p peer.ID) error {
	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	s, err := b.cfg.Node.Open(ctx, p, protocolID, node.OpenOptions{})
	if err != nil {
		return err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	alias, err := io.ReadAll(io.LimitReader(s, aliasBytesMax+1))
	if err == nil {
		b.recordAlias(p, string(alias))
	}
	return err
}
