package access

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestShareFollowsTheTerms(t *testing.T) {
	t.Parallel()
	terms := NewTerms(Situation{}, nil, func() bool { return true }, func() []node.LocalNetwork { return nil })
	r := catalog.Record{Own: true, Share: report.Share{Path: "file", Term: report.Term{Commands: []string{"add"}}}}
	endGet := func(id string) { terms.EndPassingOn(func(command string) bool { return command == id }) }
	for _, step := range []struct {
		name      string
		do        func()
		near, far bool
	}{
		{"at the start", func() {}, false, false},
		{"a local add runs", func() { terms.BeginCommand("add", false) }, true, false},
		{"it has ended", func() { terms.EndCommand("add") }, false, false},
		{"a daemon starts", func() { terms.SetResumes(true) }, false, false},
		{"it was kept for that daemon", func() { terms.SetKept("add", true) }, true, false},
		{"it has reached far", func() { terms.SetReachedFar("add") }, true, true},
		{"paused", func() { terms.SetPaused(true) }, false, false},
		{"two commands seed it", func() { terms.PassOn("file", "a"); terms.PassOn("file", "b") }, true, true},
		{"one has ended", func() { endGet("a") }, true, true},
		{"both have ended", func() { endGet("b") }, false, false},
		{"seeded, but expired", func() { terms.PassOn("file", "c"); r.Term.Until = time.Unix(1, 0) }, false, false},
	} {
		step.do()
		near := Asker{Via: node.ViaLAN, terms: terms}
		far := Asker{Via: node.ViaDirect, terms: terms}
		if near.Allows(r) != step.near || far.Allows(r) != step.far || far.AllowsListed(r.Share) != step.far {
			t.Errorf("%s: want it served nearby: %v, far away: %v", step.name, step.near, step.far)
		}
		if a := terms.Now().AsAnnounced(r); a.IsAnnounced() != step.near || a.Swept() != step.far {
			t.Errorf("%s: it is announced nearby: %v, far away: %v", step.name, a.IsAnnounced(), a.Swept())
		}
		if told := near.ScopeToTell(r); step.near && told.LANOnly == step.far {
			t.Errorf("%s: copies get the scope %+v", step.name, told)
		}
	}
}
