package withdraw

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// seeders has the peers that have shown a manifest of this peer since they were last notified.
type seeders struct {
	mu      sync.Mutex
	ids     map[peer.ID]bool // guarded by mu
	pruneAt int              // guarded by mu: the size at which the disconnected peers are dropped
}

// pruneEvery is the number of new seeders after which the disconnected ones are dropped. They ask again when they are back.
const pruneEvery = 1024

func (all *seeders) add(p peer.ID, listConnected func() map[peer.ID]bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.ids) >= all.pruneAt {
		connected := listConnected()
		maps.DeleteFunc(all.ids, func(id peer.ID, _ bool) bool { return !connected[id] })
		all.pruneAt = len(all.ids) + pruneEvery
	}
	all.ids[p] = true
}

func (all *seeders) takeAll() []peer.ID {
	all.mu.Lock()
	defer all.mu.Unlock()
	ids := slices.Collect(maps.Keys(all.ids))
	clear(all.ids)
	return ids
}

// judgeCopies answers a seeder. It skips the manifests that this peer has not signed.
func (s *Service) judgeCopies(envelopes []json.RawMessage, from access.Asker) (answer wire.WithdrawalsAnswer, _ error) {
	if len(envelopes) > wire.MetaManifestsMax {
		return answer, fmt.Errorf("got %d manifests; at most %d are allowed", len(envelopes), wire.MetaManifestsMax)
	}

	for i, encoded := range envelopes {
		e, err := node.DecodeEnvelope(encoded)
		if err != nil || e.Sender != s.Node.ID() {
			continue
		}
		m, err := manifest.OpenAnytime(e)
		if err != nil {
			continue
		}

		s.seeders.add(from.ID, s.listConnected) // before the catalog is read, so that the seeder misses no change
		stands, scope, err := s.Access.JudgeCopy(m, from)
		if err != nil {
			return answer, err
		}
		if !stands {
			answer.Changes = append(answer.Changes, wire.ChangeOfTerms{Index: i, Scope: wire.ScopeOf(scope, from.ID)})
		}
	}
	return answer, nil
}

// keepNotifyingSeeders makes the seeders ask again after each revocation, until ctx ends.
func (s *Service) keepNotifyingSeeders(ctx context.Context) error {
	var notifying sync.WaitGroup
	defer notifying.Wait()

	for range retry.OnChange(ctx, s.Catalog.Revocations.Next) {
		for _, p := range s.seeders.takeAll() {
			notifying.Go(func() { s.repeatWhileConnected(ctx, p, s.notifySeeder) })
		}
		chans.Await(ctx, time.After(roundPause)) // the loop notices the end of ctx
	}
	return nil
}

func (s *Service) notifySeeder(ctx context.Context, p peer.ID) error {
	stream, end, err := s.openStream(ctx, p)
	if err != nil {
		return err
	}
	defer end()

	if err := stream.SetDeadline(time.Now().Add(exchangeMax)); err != nil {
		return err
	}
	if err := wire.WriteLine(stream, wire.WithdrawalsRequest{AskAgain: true}); err != nil {
		return err
	}

	_, err = io.CopyN(io.Discard, stream, 1) // the seeder closes the stream when it has read the request
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
