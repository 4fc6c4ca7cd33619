package add

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// newRestrictions returns those of an offline peer with an empty catalog.
func newRestrictions(t *testing.T) *restrictions {
	t.Helper()
	n, err := node.New(t.Context(), node.Config{Offline: true})
	must(t, err)
	t.Cleanup(func() { n.Close() })

	c := openCatalog(t)
	rules := access.New(access.Config{Node: n, Catalog: c})
	return &restrictions{catalog: c, access: rules, namePeer: func(peer.ID) string { return "Bob" }, log: slog.New(slog.DiscardHandler)}
}

func TestGateKeepsARestrictedFileFromOtherPeople(t *testing.T) {
	dir := sharetest.RealPath(t, t.TempDir())
	open := sharetest.WriteFile(t, dir, "open", "for all")
	letter := sharetest.WriteFile(t, dir, "letter", "for Bob")
	forBob := report.Scope{To: sharetest.ID(t, sharetest.Key(t, 1))}
	rs := newRestrictions(t)
	must(t, rs.catalog.Restrict(letter, forBob))

	for _, x := range []struct {
		name                 string
		task                 task
		isLeftOut, isRefused bool
	}{
		{name: "for everybody", isLeftOut: true},
		{name: "for Bob", task: task{options: Options{Scope: forBob}}},
		{name: "narrow", task: task{options: Options{Narrow: true}}, isLeftOut: true, isRefused: true},
		{name: "a pin", task: task{options: Options{Narrow: true}, owner: report.Owner{Kind: report.OwnerPin}}, isLeftOut: true},
	} {
		x.task.path = dir
		g := rs.newGate(&x.task, true, &catalog.Record{}, nil)
		must(t, g.loadRestrictions())
		must(t, g.checkEntry(open))

		err := g.checkEntry(letter)
		if _, isLeftOut := errors.AsType[*restrictedError](err); isLeftOut != x.isLeftOut {
			t.Errorf("%s: checkEntry = %v, want left out: %t", x.name, err, x.isLeftOut)
		}
		if err := g.refusal(); errors.Is(err, report.ErrRefused) != x.isRefused {
			t.Errorf("%s: refusal = %v, want one: %t", x.name, err, x.isRefused)
		}
	}
}

func TestRestrictionOfAPathOutlivesItsShare(t *testing.T) {
	letter := sharetest.WriteFile(t, sharetest.RealPath(t, t.TempDir()), "letter", "for Bob")
	forBob := report.Scope{To: sharetest.ID(t, sharetest.Key(t, 1))}
	rs := newRestrictions(t)
	must(t, rs.catalog.Restrict(letter, forBob))

	if got, err := rs.RestrictionAround(letter); err != nil || got == nil || *got != forBob {
		t.Errorf("RestrictionAround = %v, %v; want %v", got, err, forBob)
	}
}
