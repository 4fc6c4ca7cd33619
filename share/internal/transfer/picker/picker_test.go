package picker

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
)

// serve lets each source deliver the requested groups at its rate, in groups per second, until nothing more
// is requested. It returns the groups from each source.
func serve(t *testing.T, d *Download, rates map[Source]float64) map[Source][]int64 {
	t.Helper()
	got := map[Source][]int64{}
	owes := map[Source][]content.Span{}
	credit := map[Source]float64{}
	const step = 10 * time.Millisecond
	for now := time.Duration(0); !d.Done(); now += step {
		if now > time.Hour {
			t.Fatalf("not done in an hour: %d groups are missing", d.Missing())
		}
		for _, s := range d.order {
			for {
				span, ok := d.Next(s, now)
				if !ok {
					break
				}
				owes[s] = append(owes[s], span)
			}
			if len(owes[s]) == 0 {
				continue
			}
			for credit[s] += rates[s] * step.Seconds(); credit[s] >= 1 && len(owes[s]) > 0; credit[s]-- {
				span := owes[s][0]
				d.MarkArrived(s, span.First, now)
				got[s] = append(got[s], span.First)
				if span.Count == 1 {
					d.Settled(s, span)
					owes[s] = owes[s][1:]
					continue
				}
				// Settling the whole request is sufficient, because the rest is requested again.
				d.Settled(s, span)
				owes[s] = owes[s][1:]
			}
		}
	}
	return got
}

func TestHeldGroupsAreNeverAsked(t *testing.T) {
	have := bitfield.New(100)
	for i := int64(0); i < 100; i += 3 {
		have.Set(i)
	}
	d := New(have.Clone(), Config{})
	d.Join(0)
	asked := map[int64]bool{}
	for _, i := range serve(t, d, map[Source]float64{0: 100})[0] {
		if have.Has(i) || asked[i] {
			t.Errorf("group %d is asked, and held already", i)
		}
		asked[i] = true
	}
	if len(asked) != 66 {
		t.Errorf("%d groups are asked of the only source, want the 66 missing", len(asked))
	}
}

func TestWindowLimitsRequestsAndKeepsOrder(t *testing.T) {
	d := New(bitfield.New(100), Config{Window: 6, SpanMax: 4})
	d.Join(0)
	next := int64(0)
	for {
		span, ok := d.Next(0, 0)
		if !ok {
			break
		}
		if span.First != next {
			t.Errorf("span %v is asked, want it to begin at %d", span, next)
		}
		next = span.End()
	}
	if next != 6 {
		t.Errorf("spans reach to %d, want to the window's end at 6", next)
	}
	d.MarkArrived(0, 0, 0)
	d.MarkArrived(0, 1, 0)
	if end := d.windowEnd(); end != 8 {
		t.Errorf("the window ends at %d after two groups, want 8", end)
	}
}

func TestSlowSourcesAreGivenLess(t *testing.T) {
	d := New(bitfield.New(2000), Config{})
	d.Join(0)
	d.Join(1)
	got := serve(t, d, map[Source]float64{0: 100, 1: 10})
	if part := float64(len(got[1])) / 2000; part < 0.05 || part > 0.13 {
		t.Errorf("a source a tenth as fast brings %.2f of it", part)
	}
}

func TestEqualSourcesBringEqualParts(t *testing.T) {
	d := New(bitfield.New(4096), Config{})
	rates := map[Source]float64{}
	for s := range Source(4) {
		d.Join(s)
		rates[s] = 200
	}
	for s, groups := range serve(t, d, rates) {
		if part := float64(len(groups)) / 4096; part < 0.2 || part > 0.3 {
			t.Errorf("source %d brings %.2f of it, want a quarter", s, part)
		}
	}
}

func TestGroupsOfStalledSourceAreRequestedFromOthers(t *testing.T) {
	d := New(bitfield.New(8), Config{})
	d.Join(0)
	owed := int64(0)
	for span, ok := d.Next(0, 0); ok; span, ok = d.Next(0, 0) {
		owed += span.Count
	}
	if owed != 8 {
		t.Fatalf("the only source owes %d groups, want all 8", owed)
	}
	d.Join(1)
	again := int64(0)
	for span, ok := d.Next(1, silenceMin); ok; span, ok = d.Next(1, silenceMin) {
		again += span.Count
	}
	if again != 8 {
		t.Errorf("%d groups are asked of another when the source has stalled, want all 8", again)
	}
	if span, ok := d.Next(0, silenceMin); ok {
		t.Errorf("a source that has stalled is asked for %v", span)
	}
}

func TestAnExpelledSourceIsNeverAskedAgain(t *testing.T) {
	d := New(bitfield.New(8), Config{})
	d.Join(0)
	d.Expel(0)
	d.Join(0)
	d.JoinPartial(0)
	d.RecordHave(0, content.Span{Count: 8})
	if span, ok := d.Next(0, 0); ok {
		t.Errorf("an expelled source is asked for %v", span)
	}
}

func TestTheRarestGroupsAreAskedFirst(t *testing.T) {
	for seed := range uint64(20) {
		d := New(bitfield.New(64), Config{SpanMax: 1, Seed: seed})
		for s := range Source(3) {
			d.JoinPartial(s)
			d.RecordHave(s, content.Span{Count: 64})
		}
		for s := range Source(2) {
			d.RecordLack(s, content.Span{First: 30, Count: 1})
		}
		if span, ok := d.Next(2, 0); !ok || span.First != 30 {
			t.Errorf("seed %d: %v is asked of the only one that holds group 30", seed, span)
		}
	}
}

// A complete source is not asked for groups that partial sources can deliver.
func TestCompleteSourceIsAskedForRareGroups(t *testing.T) {
	d := New(bitfield.New(256), Config{})
	d.Join(0)
	d.JoinPartial(1)
	d.RecordHave(1, content.Span{Count: 128})
	for span, ok := d.Next(0, 0); ok; span, ok = d.Next(0, 0) {
		for i := span.First; i < span.End(); i++ {
			if i < 128 {
				t.Errorf("group %d is requested from a complete source while a partial one is idle", i)
			}
		}
	}
}

// Peers can only help each other if they want the same groups, whatever their seeds are.
func TestGuideIsAskedForManyGroupsInOrder(t *testing.T) {
	for seed := range uint64(5) {
		d := New(bitfield.New(4096), Config{Seed: seed})
		d.Join(0)
		d.JoinPartial(1)
		d.RecordHave(1, content.Span{Count: 7})
		d.SetGuided(0, 200)
		next := int64(0)
		for span, ok := d.Next(0, 0); ok; span, ok = d.Next(0, 0) {
			if span.First != next {
				t.Fatalf("seed %d: %v is requested, want group %d next", seed, span, next)
			}
			next = span.End()
		}
		if next != 200 {
			t.Errorf("seed %d: %d groups are requested, want 200", seed, next)
		}
	}
}
