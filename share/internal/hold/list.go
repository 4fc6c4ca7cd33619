package hold

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Held returns the replica of this content, or false if there is no complete one.
func (s *Store) Held(id content.ID) (report.Held, bool, error) {
	r, ok, err := s.Catalog.Holds.Get(id)
	if err != nil || !ok || r.Stage != catalog.HoldWhole || r.Adopted && !s.Shares.Stands(id, r.Kind) {
		return report.Held{}, false, err
	}
	h, err := s.describeReplica(id, r)
	return h, err == nil, err
}

// Holding yields all complete replicas, sorted by ID.
func (s *Store) Holding(ctx context.Context) iter.Seq2[report.Held, error] {
	return s.listReplicas(ctx, func(at catalog.Hold) bool {
		return at.Stage == catalog.HoldWhole && (!at.Adopted || s.Shares.Stands(at.ID, at.Kind))
	})
}

// Meant yields the replica that a content ID or link refers to. For an empty string, it yields all
// replicas.
func (s *Store) Meant(ctx context.Context, what string) iter.Seq2[report.Held, error] {
	if what == "" {
		return s.Holding(ctx)
	}
	return func(yield func(report.Held, error) bool) {
		w, err := names.ParseWhat(what)
		if err != nil || w.ID.IsZero() {
			return
		}
		if h, ok, err := s.Held(w.ID); ok || err != nil {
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
		if damage, err := s.Catalog.Holds.Damaged(); err != nil || len(damage) == 0 {
			return nil, err
		}
	}
	for h, err := range s.Holding(ctx) {
		if err != nil {
			return nil, err
		}
		if h.Damaged {
			ids = append(ids, h.ID)
		}
	}
	return ids, nil
}

// Unfinished yields the replicas that Hold has begun and not completed, including those that are being
// downloaded now. Complete them with Hold, or remove them with Release.
func (s *Store) Unfinished(ctx context.Context) iter.Seq2[report.Held, error] {
	return s.listReplicas(ctx, func(at catalog.Hold) bool { return at.Stage == catalog.HoldFetching })
}

func (s *Store) listReplicas(ctx context.Context, which func(catalog.Hold) bool) iter.Seq2[report.Held, error] {
	return func(yield func(report.Held, error) bool) {
		damage, err := s.Catalog.Holds.Damaged()
		if err != nil {
			yield(report.Held{}, err)
			return
		}
		for at, err := range s.Catalog.Holds.All() {
			if err == nil && !which(at) {
				continue
			}
			h := recordToHeldReport(at.ID, at.HoldRecord)
			if err == nil {
				h.Damaged, err = s.isDamaged(at.ID, at.HoldRecord, damage)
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

func (s *Store) describeReplica(id content.ID, r catalog.HoldRecord) (report.Held, error) {
	h := recordToHeldReport(id, r)
	damage, err := s.Catalog.Holds.Damaged()
	if err == nil {
		h.Damaged, err = s.isDamaged(id, r, damage)
	}
	return h, err
}

// Keys returns the DHT keys under which a replica is announced: those of its ID and, for a directory, of its
// largest files. A replica has no name, so only peers that know the ID find it.
func (s *Store) Keys(id content.ID) ([]multihash.Multihash, error) {
	largest := catalog.NewTopList(catalog.FilesAnnouncedMax)
	for p, err := range s.Catalog.Holds.Parts(id) {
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
		for h, err := range s.Holding(context.Background()) {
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

func recordToHeldReport(id content.ID, r catalog.HoldRecord) report.Held {
	h := report.Held{ID: id, Kind: r.Kind, Size: r.Size, Files: r.Files, Bytes: r.Bytes, Adopted: r.Adopted}
	if r.IsRecovered() {
		h.Files = 1
	}
	if r.Verified != 0 {
		h.Verified = time.Unix(0, r.Verified).UTC()
	}
	return h
}
