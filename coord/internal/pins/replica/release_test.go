package replica

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// A member that was off finds out how long ago a content was unpinned, but does not trust the clocks completely.
func TestTimeOfUnpinIsKnownAfterStart(t *testing.T) {
	film := content.ID{1}
	state := pinset.New()
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	header := func(seq uint64) pinset.Header {
		return pinset.Header{Client: pinset.Client{1}, Seq: seq, By: "ann", At: noon.UnixMilli()}
	}
	for i, c := range []pinset.Command{
		&pinset.Found{Header: header(1), Group: pinset.Digest{1}, Name: "office", Recovery: pinset.Key{1}},
		&pinset.SetPin{Header: header(2), Name: "film", Lookup: "film", ID: film, Kind: pinset.KindFile, Size: 1, Replicas: 1, Expect: pinset.ExpectAny},
		&pinset.Unpin{Header: header(3), Lookup: "film", Expect: pinset.ExpectAny},
	} {
		frame, err := pinset.EncodeCommand(c)
		if err != nil {
			t.Fatal(err)
		}
		if r, err := state.Apply(uint64(i+1), frame); err != nil || r.Code != pinset.OK {
			t.Fatalf("command %d: %+v, %v", i, r, err)
		}
	}
	copies := &Inventory{have: map[content.ID]share.Held{film: {ID: film}}, purposes: map[content.ID][]Purpose{film: {{Name: "office/film"}}}}
	r := &Replicator{Config: Config{Regret: RegretFor, Copies: copies, IsSecondName: func(string) bool { return false }}, View: View{State: state}}
	r.Labels = &Labels{copies: copies}
	r.Deletions = &Deletions{}
	r.Discards = newDiscards(copies, newSignal())
	logged := r.judgeUnpinned(r.fillShelf([]content.ID{film}), noon)[film].endedAt
	for _, x := range []struct{ after, want time.Duration }{
		{3 * time.Hour, 3 * time.Hour}, {240 * time.Hour, RegretFor - regretLeast}, {-time.Hour, 0},
	} {
		now := noon.Add(x.after)
		if ago := now.Sub(r.estimateUnpinTime(logged, now)); ago != x.want {
			t.Errorf("%v after the unpin, it counts as %v ago, want %v", x.after, ago, x.want)
		}
	}
	r.hasJudged.Store(true)
	if now := noon.Add(time.Hour); !r.estimateUnpinTime(logged, now).Equal(now) {
		t.Error("a content that was just unpinned counts as unpinned earlier")
	}
}
