package replica

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// fakeMember is a member of one group, whose leader accepts all reports.
type fakeMember struct {
	Member
	reports []wire.Report
}

func (*fakeMember) Name() string                    { return "office" }
func (*fakeMember) Adopts() bool                    { return false }
func (*fakeMember) WantedElsewhere(content.ID) bool { return false }
func (*fakeMember) SettleQuota()                    {}

func (m *fakeMember) Report(_ context.Context, _ peer.ID, r wire.Report) error {
	m.reports = append(m.reports, r)
	return nil
}

// memoryStore is a Store that has only the sizes of its replicas.
type memoryStore struct {
	Store
	quota int64
	held  map[content.ID]share.Held
}

func (s *memoryStore) SetHoldRate(int64) {}

func (s *memoryStore) Hold(_ context.Context, id content.ID, o share.HoldOptions) (share.Held, error) {
	if s.Usage().Used+o.Size > s.quota+o.Overdraft {
		return share.Held{}, share.ErrOverQuota
	}
	s.held[id] = share.Held{ID: id, Size: o.Size, Bytes: o.Size}
	return s.held[id], nil
}

func (s *memoryStore) Release(_ context.Context, id content.ID) error {
	delete(s.held, id)
	return nil
}

func (s *memoryStore) Held(id content.ID) (share.Held, bool, error) {
	x, found := s.held[id]
	return x, found, nil
}

func (s *memoryStore) Usage() share.Usage {
	u := share.Usage{Quota: s.quota, Free: -1}
	for _, x := range s.held {
		u.Used += x.Bytes
	}
	return u
}

// newTestConfig returns the Config of a member without Raft, whose store has a quota of 100 bytes and the given replicas.
func newTestConfig(t *testing.T, replicas ...share.Held) (Config, *memoryStore) {
	log := slog.New(slog.DiscardHandler)
	store := &memoryStore{quota: 100, held: map[content.ID]share.Held{}}
	copies := NewInventory(store, "self", 0, log)
	for _, x := range replicas {
		store.held[x.ID] = x
		copies.Refresh(x.ID)
	}

	return Config{
		Dir:          t.TempDir(),
		Self:         "self",
		Copies:       copies,
		Scrub:        ScrubDefault,
		Regret:       RegretFor,
		Member:       &fakeMember{},
		IsSecondName: func(string) bool { return false },
		Log:          log,
	}, store
}

// noon is the time of all commands of newTestView.
var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// newTestView returns a group in which the name "film" has had these contents of 40 bytes. The zero ID unpins it.
func newTestView(t *testing.T, versions ...content.ID) View {
	t.Helper()
	header := func(seq int) pinset.Header {
		return pinset.Header{Client: pinset.Client{1}, Seq: uint64(seq), By: "ann", At: noon.UnixMilli()}
	}

	commands := []pinset.Command{&pinset.Found{Header: header(1), Group: pinset.Digest{1}, Name: "office", Recovery: pinset.Key{1}}}
	for _, id := range versions {
		h := header(len(commands) + 1)
		if id.IsZero() {
			commands = append(commands, &pinset.Unpin{Header: h, Lookup: "film", Expect: pinset.ExpectAny})
			continue
		}
		commands = append(commands, &pinset.SetPin{Header: h, Name: "film", Lookup: "film", ID: id, Kind: pinset.KindFile, Size: 40, Replicas: 1, Expect: pinset.ExpectAny})
	}

	state := pinset.New()
	for i, c := range commands {
		frame, err := pinset.EncodeCommand(c)
		if err != nil {
			t.Fatal(err)
		}
		if r, err := state.Apply(uint64(i+1), frame); err != nil || r.Code != pinset.OK {
			t.Fatalf("command %d: %+v, %v", i, r, err)
		}
	}
	return View{State: state, Plan: pinset.NewPlan(state)}
}
