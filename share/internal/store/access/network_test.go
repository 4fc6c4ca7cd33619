package access

import (
	"iter"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestShareStaysInItsNetwork(t *testing.T) {
	t.Parallel()
	type route = []report.Network
	history := NetworkHistory{Replaced: map[report.Network]report.Network{"work": "work2", "work2": "work3", "a": "b", "b": "a"}}
	for _, c := range []struct {
		route  route // the share is added in the first network
		scope  report.Scope
		served bool
	}{
		{route: route{"work", ""}},
		{route: route{"work", "family"}},
		{route: route{"work", "", "family", ""}},
		{route: route{"work", "family"}, scope: report.Scope{LANOnly: true}},
		{route: route{"work", "family"}, scope: report.Scope{To: "bob"}, served: true},
		{route: route{"work", "family", "work"}, served: true},
		{route: route{"work", "family", "work3"}, served: true},
		{route: route{"work", "work2", "work"}},
		{route: route{"work", "work2", ""}},
		{route: route{"", "work", "family", ""}, served: true},
		{route: route{"a", "family"}},
	} {
		r := catalog.Record{Share: report.Share{Scope: c.scope}}
		for i, now := range c.route[1:] {
			r = history.judgeShare(r, c.route[i], now)
		}
		if served := (Asker{ID: "bob", Via: node.ViaLAN}).ByID().Allows(r); served != c.served {
			t.Errorf("after %q, a share for %s is served: %v", c.route, c.scope.Who(), served)
		}
	}
}

func TestWithdrawalStaysInItsNetwork(t *testing.T) {
	t.Parallel()
	history := NetworkHistory{First: "work", Replaced: map[report.Network]report.Network{"work": "work2"}}
	for now, isKept := range map[report.Network]bool{"work2": true, "family": false, "": false} {
		f := newFixture(t, nil)
		f.Catalog.Withdraw = func(catalog.Record, iter.Seq2[catalog.Record, error], []byte) ([]byte, error) {
			return []byte("withdrawn"), nil
		}
		dir := f.addDir(ownShare(forAll))
		f.must(EnterNetwork(f.Catalog, now, history))
		if got, err := f.Catalog.Withdrawal(dir.Name.Digest()); err != nil || (got != nil) != isKept {
			t.Errorf("in the network %q, the withdrawal is %q, %v", now, got, err)
		}
	}
}
