package coord_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/members/answer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

// stateOf applies commands of the founder "founder" to a new state.
func stateOf(t *testing.T, commands ...pinset.Command) *pinset.State {
	t.Helper()
	s := pinset.New()
	all := append([]pinset.Command{&pinset.Found{Group: pinset.Digest{1}, Name: "office", Recovery: pinset.Key{1}, Capacity: 1}}, commands...)
	for i, c := range all {
		h := pinset.Header{Client: pinset.Client{1}, Seq: uint64(i + 1), By: "founder", At: 1}
		switch c := c.(type) {
		case *pinset.Found:
			c.Header = h
		case *pinset.SetMember:
			c.Header = h
		case *pinset.SetPin:
			c.Header = h
		default:
			t.Fatalf("no header for %T", c)
		}
		frame, err := pinset.EncodeCommand(c)
		if err != nil {
			t.Fatal(err)
		}
		if r, err := s.Apply(uint64(i+1), frame); err != nil || r.Code != pinset.OK {
			t.Fatalf("%T: %v, %v", c, r, err)
		}
	}
	return s
}

// worst returns a string with the longest JSON form.
func worst(n int) string { return strings.Repeat("&", n) }

func TestPagesFitIntoALine(t *testing.T) {
	var commands []pinset.Command
	zone := worst(pinset.ZoneBytesMax)
	var addrs []string
	for range pinset.AddrsMax {
		addrs = append(addrs, worst(pinset.AddrBytesMax))
	}
	for i := range pinset.MembersMax - 1 {
		commands = append(commands, &pinset.SetMember{Peer: pinset.Peer(fmt.Sprintf("m%04d", i)), Zone: &zone, Addrs: &addrs})
	}
	for i := range 1000 {
		name := fmt.Sprintf("%04d%s", i, worst(pinset.NameBytesMax-4))
		commands = append(commands, &pinset.SetPin{ID: content.Root([]byte(fmt.Sprint(i))), Kind: pinset.KindFile, Size: 1, Replicas: 1, Name: name, Lookup: name})
	}
	s := stateOf(t, commands...)

	fits := func(what string, a wire.Answer) {
		t.Helper()
		line, err := json.Marshal(a)
		if err != nil || len(line) >= wire.LineMax {
			t.Errorf("%s: a line of %d bytes, %v, want less than %d", what, len(line), err, wire.LineMax)
		}
	}
	plan := pinset.NewPlan(s.Clone())
	var members, changes int
	var after pinset.Peer
	for more := true; more; {
		var a wire.Answer
		answer.AddMembers(&a, s, plan, nil, after, wire.PageMax)
		fits("members", a)
		members += len(a.Members)
		more = a.More
		after = a.Members[len(a.Members)-1].Peer
	}
	if members != pinset.MembersMax {
		t.Errorf("the pages have %d members, want %d", members, pinset.MembersMax)
	}
	var index uint64
	for more := true; more; {
		var a wire.Answer
		answer.AddChanges(&a, s, index, wire.PageMax)
		fits("changes", a)
		changes += len(a.Changes)
		more = a.More
		index = a.Changes[len(a.Changes)-1].Index
	}
	if want := len(commands) + 1; changes != want {
		t.Errorf("the pages have %d changes, want %d", changes, want)
	}
	var a wire.Answer
	last := pinset.Peer(fmt.Sprintf("m%04d", pinset.MembersMax-2))
	answer.AddJoinMembers(&a, s, last)
	fits("the answer to a join", a)
	if len(a.Members) == 0 || a.Members[0].Vote != pinset.Voter {
		t.Errorf("the answer to a join has %d members, and does not begin with a voter", len(a.Members))
	}
	if !slices.ContainsFunc(a.Members, func(m report.Member) bool { return m.Peer == last }) {
		t.Errorf("the answer to a join has %d members, and not the one that joins", len(a.Members))
	}
}
