package pinning

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// longName is a group with the name "doc", whose state has only the latest bindings.
type longName struct {
	Client
	bindings []report.Binding // newest first
	isSilent bool             // no member lists its versions
	kept     []report.Binding
}

// pin adds some bindings of one content.
func (g *longName) pin(by report.Peer, id byte, times int) {
	for range times {
		g.bindings = slices.Insert(g.bindings, 0, report.Binding{Name: "doc", ID: content.ID{id}, By: by, Index: uint64(len(g.bindings) + 1)})
	}
}

func (g *longName) History(string) []report.Binding {
	return slices.Clone(g.bindings[:min(len(g.bindings), pinset.HistoryMax)])
}

func (g *longName) Versions(context.Context, share.Name) (all report.Versions, _ error) {
	if g.isSilent {
		return report.Versions{Silent: []report.Peer{"nas"}}, nil
	}
	for _, b := range g.bindings {
		if b.ID.IsZero() {
			all.Unpins = append(all.Unpins, b)
		} else {
			all.List = append(all.List, report.Version{Binding: b})
		}
	}
	return all, nil
}

func (g *longName) Resolve(context.Context, string, wire.ReadMode) (report.Binding, error) {
	return g.bindings[0], nil
}

func (g *longName) PinsOf(_ context.Context, ids []content.ID, _ wire.ReadMode) ([]report.Pin, error) {
	if ids[0] != g.bindings[0].ID {
		return nil, nil
	}
	return []report.Pin{{ID: ids[0], Names: []string{"doc"}}}, nil
}

func (g *longName) Members(context.Context, wire.ReadMode) ([]report.Member, error) {
	return []report.Member{{Peer: "ann"}, {Peer: "bob"}}, nil
}

func (g *longName) NamesWithPrefix(share.Name) []report.Binding { return g.kept }

func (g *longName) HasLeft(report.Peer) bool { return false }

// forShortAndLong runs a test with a number of pins that the history has room for, and with one that fills it.
func forShortAndLong(t *testing.T, test func(t *testing.T, nights int)) {
	t.Run("short", func(t *testing.T) { test(t, 3) })
	t.Run("long", func(t *testing.T) { test(t, 2*pinset.HistoryMax) })
}

func TestRepeatedPinsKeepTheOtherPinners(t *testing.T) {
	forShortAndLong(t, func(t *testing.T, nights int) {
		g := &longName{}
		g.pin("cat", 2, 1)
		g.pin("ann", 1, 1)
		g.pin("bob", 2, 1)
		g.pin("ann", 2, nights)

		others, isOwn := (&Pinner{self: "ann"}).listOtherPinners(t.Context(), g, g.bindings[0])
		if !slices.Equal(others, []report.Peer{"bob"}) || !isOwn {
			t.Errorf("listOtherPinners = %v, %t; want bob, true", others, isOwn)
		}
	})
}

func TestExpiryEndsNoEarlierVersion(t *testing.T) {
	forShortAndLong(t, func(t *testing.T, nights int) {
		for _, first := range []byte{1, 2} {
			g := &longName{}
			g.pin("ann", first, 1)
			g.pin("ann", 2, nights)

			job := &Job{pinner: &Pinner{self: "ann"}, client: g}
			end, note, err := job.findEnd(t.Context(), PinOptions{Name: "doc", ID: content.ID{2}, Expires: time.Now().Add(time.Hour)})
			if want := first != 2; err != nil || end.IsZero() != want {
				t.Errorf("first content %d: findEnd = %v, %q, %v; want no end: %t", first, end, note, err, want)
			}
		}
	})
}
