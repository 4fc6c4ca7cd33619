package coord

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// LastCopies describes the pins and earlier versions that a group would lose if a certain member left, because no other
// member could prove a complete replica.
type LastCopies struct {
	Contents int
	Bytes    int64
	Names    []string // some names of the content, for people; untrusted

	// Versions is the number of Contents that are earlier versions of names, and StoredVersions that of all earlier versions
	// on the member. They are known only to a member, and only of a member that is online.
	Versions, StoredVersions int
}

const (
	provesAtOnce = 16
	lastNamesMax = 3
)

// LastCopies returns the content that only the given member has. It does not rely on the members' reports:
// each other member has to prove a random part of its replica. Partial replicas do not count.
func (cl *Client) LastCopies(ctx context.Context, of peer.ID) (LastCopies, error) {
	last, err := cl.findLastPinned(ctx, of)
	if err == nil {
		err = cl.addLastVersions(ctx, of, &last)
	}
	slices.Sort(last.Names)
	return last, err
}

func (cl *Client) addLastVersions(ctx context.Context, of peer.ID, last *LastCopies) error {
	g, err := cl.c.groupByID(cl.group)
	if err != nil {
		return nil // this peer only follows the group
	}
	r := g.awaitReplicator(ctx)
	if r == nil {
		return nil
	}
	copies, err := r.Reviewer.ListEarlierCopies(ctx, Peer(of.String()))
	if err != nil {
		return err
	}
	last.StoredVersions = len(copies)
	for _, c := range copies {
		if !c.IsLast {
			continue
		}
		last.Contents++
		last.Versions++
		last.Bytes += c.Size
		if len(last.Names) < lastNamesMax && !slices.Contains(last.Names, c.Name) {
			last.Names = append(last.Names, c.Name)
		}
	}
	return nil
}

func (cl *Client) findLastPinned(ctx context.Context, of peer.ID) (LastCopies, error) {
	var last LastCopies
	var mu sync.Mutex
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.SetLimit(provesAtOnce)
	for p, err := range cl.Pins(ctx, ReadOptions{}) {
		if err != nil {
			return last, errors.Join(err, tasks.Wait())
		}
		if !cl.mayHaveReplica(of, p) {
			continue
		}
		tasks.Go(func() error {
			if cl.challengeOtherHolders(ctx, of, p) || ctx.Err() != nil {
				return ctx.Err()
			}
			mu.Lock()
			defer mu.Unlock()
			last.Contents++
			last.Bytes += p.Size
			if len(p.Names) > 0 && len(last.Names) < lastNamesMax {
				last.Names = append(last.Names, p.Names[0])
			}
			return nil
		})
	}
	err := tasks.Wait()
	return last, err
}

// mayHaveReplica reports whether a member has a replica of a pin according to the state. For this peer it also
// checks the store, which can be more current than the state.
func (cl *Client) mayHaveReplica(member peer.ID, p Pin) bool {
	text := Peer(member.String())
	return slices.Contains(p.Copies, text) || slices.Contains(p.Unknown, text) || slices.Contains(p.Absent, text) ||
		(member == cl.c.node.ID() && cl.c.copies != nil && cl.c.copies.Has(p.ID))
}

func (cl *Client) challengeOtherHolders(ctx context.Context, except peer.ID, p Pin) (anyProved bool) {
	return slices.ContainsFunc(slices.Concat(p.Copies, p.Unknown), func(name Peer) bool {
		return name != Peer(except.String()) && (cl.c.copies == nil || cl.challengeMember(ctx, name, p)) // without a store this peer can't check proofs, and relies on the group's state
	})
}

// challengeMember asks a member to prove that it has the replica of a pin. A failed proof is reported to the
// group, which repairs the replica.
func (cl *Client) challengeMember(ctx context.Context, name Peer, p Pin) (proved bool) {
	id, err := peer.Decode(string(name))
	if err != nil {
		return false
	}
	err = cl.c.copies.CheckProofs(ctx, id, p, cl.memberAddrInfo(id))
	if g, none := cl.c.groupByID(cl.group); none == nil && errors.Is(err, share.ErrUnproven) && ctx.Err() == nil {
		if r := g.replicator.Load(); r != nil {
			r.Reporter.Accuse(wire.Accusation{Peer: name, ID: p.ID})
		}
	}
	return err == nil
}

// Prove asks all members with a replica of a pin to prove that they have it. It reports failures to the
// group, which repairs the replicas.
func (cl *Client) Prove(ctx context.Context, p Pin) (proved Proved, err error) {
	if err := cl.c.life.Err(); err != nil {
		return Proved{}, err
	}
	if cl.c.copies == nil {
		return Proved{Copies: len(p.Copies), Elsewhere: len(p.Copies)}, nil // this peer can't check proofs, and relies on the state
	}
	var mu sync.Mutex
	forEachConcurrently(p.Copies, provesAtOnce, func(name Peer) {
		if !cl.challengeMember(ctx, name, p) {
			return
		}
		own, err := cl.askProver(ctx, name)
		if err != nil {
			return // the proof counts only together with this answer
		}

		mu.Lock()
		defer mu.Unlock()
		proved.Copies++
		if own.IsOutdated() {
			proved.Outdated++
		}
		if name != cl.c.selfPeer() {
			proved.Elsewhere++
		}
		if x, _ := cl.c.copies.Replica(p.ID); name == cl.c.selfPeer() && x.Adopted {
			proved.InPlace++
		}
	})
	return proved, ctx.Err()
}

// askProver returns the status of a member that has just answered, and so may take long on a busy connection.
func (cl *Client) askProver(ctx context.Context, name Peer) (Status, error) {
	const answerMax = 15 * time.Second
	id, err := peer.Decode(string(name))
	if err != nil {
		return Status{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	return cl.StatusOf(ctx, id)
}
