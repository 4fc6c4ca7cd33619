package fetch

import (
	"errors"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

func TestFaultsExpire(t *testing.T) {
	l := newDistrustList()
	a, b := content.Root([]byte("a")), content.Root([]byte("b"))
	l.addFault(&report.CorruptError{ID: a, Peer: "stale", Stale: true})
	l.addFault(&report.CorruptError{ID: a, Peer: "liar"})
	for p, want := range map[peer.ID][2]bool{"stale": {true, false}, "liar": {true, true}, "other": {}} {
		if got := [2]bool{l.Fault(p, a) != nil, l.Fault(p, b) != nil}; got != want {
			t.Errorf("%s is avoided for a, b: %v, want %v", p, got, want)
		}
	}
	for k, f := range l.byPeer {
		l.byPeer[k] = fault{f.bad, time.Now()}
	}
	for k, f := range l.byContent {
		l.byContent[k] = fault{f.bad, time.Now()}
	}
	if l.Fault("liar", a) != nil || l.Fault("stale", a) != nil {
		t.Error("an expired fault still counts")
	}
	if lies, liars := l.Count(); lies != 2 || liars != 0 {
		t.Errorf("%d faults and %d distrusted peers, want 2 and none", lies, liars)
	}
}

// A source that sends only wrong data is dropped, even if it is asked for different contents.
func TestSourceOfWrongDataIsDropped(t *testing.T) {
	_, getter := startEngine(t)
	c := getter.NewSourceSet(report.NewMeter(nil, report.PhaseFetching), SourceOptions{})
	end, _ := peertest.NewPipe()
	s := NewRemote("rubbish", node.StreamOf(end), nil)
	c.live = append(c.live, s)
	asked := 0
	for i := range 100 {
		if !c.penalizeSource(s, &report.CorruptError{ID: content.Root([]byte{byte(i)}), Peer: s.id, Stale: true}) {
			break
		}
		asked++
	}
	if asked != wrongMax {
		t.Errorf("it was asked after %d wrong contents, want %d", asked, wrongMax)
	}
	if err := c.exhaustedSourcesError(t.Context(), content.ID{}); !errors.Is(err, report.ErrCorrupt) {
		t.Errorf("verdict = %v, want ErrCorrupt", err)
	}
	c.Close()
}
