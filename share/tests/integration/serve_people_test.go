package integration

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// TestShareForTwoPeople: two of three peers see a share, find it and download it, until it is for one of them alone.
func TestShareForTwoPeople(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ben, _ := librarytest.Start(t, node.Config{NoDHT: true})
	eve, _ := librarytest.Start(t, node.Config{NoDHT: true})
	carl, _ := librarytest.Start(t, node.Config{NoDHT: true})
	tests := []struct {
		name  string
		scope report.Scope
		may   map[*librarytest.Peer]bool
	}{
		{"project one", report.Scope{}.LimitTo(ben.ID(), eve.ID(), ben.ID()), map[*librarytest.Peer]bool{ben: true, eve: true}},
		{"project two", report.Scope{}.LimitTo(eve.ID()), map[*librarytest.Peer]bool{eve: true}},
	}
	for _, step := range tests {
		path := filepath.Dir(ann.Write(t, step.name+"/plan.txt", []byte(step.name)))
		s := ann.Add(t, path, share.AddOptions{Scope: step.scope})
		for _, p := range []*librarytest.Peer{ben, eve, carl} {
			shared, err := p.Lib.SharesOf(t.Context(), ann.AddrInfo(), 10)
			sees := slices.ContainsFunc(shared.First, func(l share.Listed) bool { return l.ID == s.ID })
			if err != nil || sees != step.may[p] || shared.Total != len(shared.First) {
				t.Errorf("for %s: it sees %+v, %v; want the share: %v", step.scope.Who(), shared, err, step.may[p])
			}
			found, err := p.Lib.Search(t.Context(), peertest.ParseQuery(t, step.name), share.SearchOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
			if (err == nil) != step.may[p] || (err == nil && found.Hits[0].ID != s.ID) {
				t.Errorf("for %s: it finds %+v, %v; want the share: %v", step.scope.Who(), found, err, step.may[p])
			}
			got, err := p.Get(t, step.name, share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
			if (err == nil) != step.may[p] {
				t.Errorf("for %s: it downloads %+v, %v; want that it may: %v", step.scope.Who(), got, err, step.may[p])
			}
			if err == nil && !got.Kept {
				t.Errorf("a copy of what is for two people is shared with %+v", got.Shared)
			}
		}
	}
	if s := (report.Scope{}).LimitTo(ben.ID()); s != (report.Scope{To: ben.ID()}) || s.Wider(tests[0].scope) || !tests[0].scope.Wider(s) {
		t.Errorf("%+v is wider than %+v, or is not for one peer", s, tests[0].scope)
	}
	many := make([]peer.ID, report.SharePeopleMax+1)
	for i := range many {
		many[i] = test.RandPeerIDFatal(t)
	}
	if _, err := ann.Lib.Add(t.Context(), ann.Write(t, "notes.txt", nil), share.AddOptions{Scope: report.Scope{}.LimitTo(many...)}); err == nil {
		t.Errorf("a share for %d people is accepted", len(many))
	}
}
