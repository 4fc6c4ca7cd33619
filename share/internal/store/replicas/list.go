package replicas

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Get returns the replica of this content, or false if there is no complete one.
func (s *Store) Get(id content.ID) (report.Held, bool, error) {
	r, ok, err := s.Catalog.Replicas.Get(id)
	if err != nil || !ok || r.Stage != catalog.ReplicaComplete || (r.Adopted && !s.Shares.Exists(id, r.Kind)) {
		return report.Held{}, false, err
	}
	h, err := s.describeReplica(id, r)
	return h, err == nil, err
}

// All yields all complete replicas, sorted by ID.
func (s *Store) All(ctx context.Context) iter.Seq2[report.Held, error] {
	return s.listReplicas(ctx, func(at catalog.Replica) bool {
		return at.Stage == catalog.ReplicaComplete && (!at.Adopted || s.Shares.Exists(at.ID, at.Kind))
	})
}

// FindReplicas yields the replica that a content ID or link refers to. For an empty string, it yields all
// replicas.
func (s *Store) FindReplicas(ctx context.Context, what string) iter.Seq2[report.Held, error] {
	if what == "" {
		return s.All(ctx)
	}
	return func(yield func(report.Held, error) bool) {
		w, err := names.ParseWhat(what)
		if err != nil || w.ID.IsZero() {
			return
		}
		if h, ok, err := s.Get(w.ID); ok || err != nil {
			yield(h, err)
		}
	}
}

// Damaged returns the IDs of damaged replicas, which need a Scrub. It is fast if there are none.
func (s *Store) Damaged(ctx context.Context) (ids []content.ID, err error) {
	if s.checkMounted() == nil {
		if s.returned.Swap(false) {
			if err := s.FindMissing(ctx); err != nil { // files may be missing now, because the user may have mounted another disk
				s.returned.Store(true)
				return nil, err
			}
		}
		if damage, err := s.Catalog.Replicas.Damaged(); err != nil || len(damage) == 0 {
			return nil, err
		}
	}
	for h, err := range s.All(ctx) {
		if err != nil {
			return nil, err
		}
		if h.Damaged {
			ids = append(ids, h.ID)
		}
	}
	return ids, nil
}

// Unfinished yields the replicas that Replicate has begun and not completed, including those that are being
// downloaded now. Complete them with Replicate, or remove them with Release.
func (s *Store) Unfinished(ctx context.Context) iter.Seq2[report.Held, error] {
	return s.listReplicas(ctx, func(at catalog.Replica) bool { return at.Stage == catalog.ReplicaFetching })
}

func (s *Store) listReplicas(ctx context.Context, which func(catalog.Replica) bool) iter.Seq2[report.Held, error] {
	return func(yield func(report.Held, error) bool) {
		damage, err := s.Catalog.Replicas.Damaged()
		if err != nil {
			yield(report.Held{}, err)
			return
		}
		for at, err := range s.Catalog.Replicas.All() {
			if err == nil && !which(at) {
				continue
			}
			h := recordToReport(at.ID, at.ReplicaRecord)
			if err == nil {
				h.Damaged, err = s.isDamaged(at.ID, at.ReplicaRecord, damage)
			}
			if err = errors.Join(err, ctx.Err()); err != nil {
				yield(report.Held{}, err)
				return
			}
			if !yield(h, nil) {
				return
			}
		}
	}
}

func (s *Store) describeReplica(id content.ID, r catalog.ReplicaRecord) (report.Held, error) {
	h := recordToReport(id, r)
	damage, err := s.Catalog.Replicas.Damaged()
	if err == nil {
		h.Damaged, err = s.isDamaged(id, r, damage)
	}
	return h, err
}

// Keys returns the DHT keys under which a replica is announced: those of its ID and, for a directory, of its
// largest files. A replica has no name, so only peers that know the ID find it.
func (s *Store) Keys(id content.ID) ([]multihash.Multihash, error) {
	if s.Catalog.IsHeldBack(id) {
		return nil, nil
	}
	largest := catalog.NewTopList(catalog.FilesAnnouncedMax)
	for p, err := range s.Catalog.Replicas.Parts(id) {
		if err != nil {
			return nil, err
		}
		if p.ID != id && p.There {
			largest.Offer(p.ID, p.Size)
		}
	}
	keys := []multihash.Multihash{id.Multihash()}
	for _, id := range largest.IDs() {
		keys = append(keys, id.Multihash())
	}
	return keys, nil
}

// AllKeys yields the keys of all replicas, except for shares that serve as replicas, which are announced as
// shares. It ends at the first error.
func (s *Store) AllKeys() iter.Seq2[multihash.Multihash, error] {
	return func(yield func(multihash.Multihash, error) bool) {
		for h, err := range s.All(context.Background()) {
			var keys []multihash.Multihash
			if err == nil && !h.Adopted {
				keys, err = s.Keys(h.ID)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			for _, key := range keys {
				if !yield(key, nil) {
					return
				}
			}
		}
	}
}

func (s *Store) announceReplica(id content.ID) {
	keys, err := s.Keys(id)
	if err == nil {
		err = s.Node.KeepProviding(keys...)
	}
	if err != nil {
		s.Log.Warn("announcing a replica failed", "id", id, "err", err)
	}
}

func recordToReport(id content.ID, r catalog.ReplicaRecord) report.Held {
	h := report.Held{ID: id, Kind: r.Kind, Size: r.Size, Files: r.Files, Bytes: r.Bytes, Adopted: r.Adopted}
	if r.IsRecovered() {
		h.Files = 1
	}
	if r.Verified != 0 {
		h.Verified = time.Unix(0, r.Verified).UTC()
	}
	return h
}
