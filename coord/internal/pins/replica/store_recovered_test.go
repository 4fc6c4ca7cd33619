package replica

import (
	"context"
	"iter"
	"log/slog"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// recoveringStore is a Store that has recovered replicas after it was opened.
type recoveringStore struct {
	Store
	held    map[content.ID]share.Held
	version int64
}

func (s *recoveringStore) SetHoldRate(int64)             {}
func (s *recoveringStore) Recovered() int64              { return s.version }
func (s *recoveringStore) Strays() ([]share.Held, error) { return nil, nil }
func (s *recoveringStore) RemoveStray(content.ID) error  { return nil }

func (s *recoveringStore) Held(id content.ID) (share.Held, bool, error) {
	x, ok := s.held[id]
	return x, ok, nil
}

func (s *recoveringStore) Holding(context.Context) iter.Seq2[share.Held, error] {
	return func(yield func(share.Held, error) bool) {
		for _, x := range s.held {
			if !yield(x, nil) {
				return
			}
		}
	}
}

func (s *recoveringStore) Unfinished(context.Context) iter.Seq2[share.Held, error] {
	return func(func(share.Held, error) bool) {}
}

func TestRecoveredReplicasCount(t *testing.T) {
	film := content.ID{1}
	part := content.ID{2}
	s := &recoveringStore{held: map[content.ID]share.Held{}}
	cs := NewInventory(s, "self", 0, slog.New(slog.DiscardHandler))
	if err := cs.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.held[film] = share.Held{ID: film, Bytes: 5}
	s.held[part] = share.Held{ID: part, Bytes: 2}
	if cs.RefreshRecovered(t.Context()) || cs.Has(film) {
		t.Error("the store was read although nothing was recovered")
	}
	s.version = 2
	if !cs.RefreshRecovered(t.Context()) || !cs.Has(film) || !cs.Has(part) {
		t.Error("a recovered replica does not count")
	}
	if n := cs.UncountedBytes(nil); n != 7 {
		t.Errorf("%d bytes do not count against the capacity, want 7, because no group has planned them here", n)
	}
	delete(s.held, part)
	s.version = 3
	if !cs.RefreshRecovered(t.Context()) || cs.Has(part) || !cs.Has(film) {
		t.Error("a replica that became part of a directory still counts")
	}
}
