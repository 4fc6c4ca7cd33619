package pinning

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

type holdings = map[report.Peer]report.Holding

// newPin returns a pin that wants three replicas. Each letter of holders and copies is a member.
func newPin(holders, copies, lack string) report.Pin {
	p := report.Pin{Size: 100, Replicas: 3, Wanted: 3, Lack: lack}
	for _, m := range holders {
		p.Holders = append(p.Holders, report.Peer(m))
	}
	for _, m := range copies {
		p.Copies = append(p.Copies, report.Peer(m))
	}
	return p
}

func TestDecide(t *testing.T) {
	proved := func(copies, elsewhere int) *report.Proved {
		return &report.Proved{Copies: copies, Elsewhere: elsewhere}
	}
	complete := newPin("abc", "abc", "")
	short := newPin("ab", "ab", "members")
	groupOfTwo := short
	groupOfTwo.Storing = 2
	for _, x := range []struct {
		name     string
		wait     Wait
		pin      report.Pin
		holdings holdings
		proved   *report.Proved // nil: no proofs may be requested
		want     Step
	}{
		{"complete", Wait{}, complete, nil, proved(3, 2), Finish},
		{"a proof fails", Wait{}, complete, nil, proved(2, 1), Continue},
		{"modes are missing", Wait{}, complete, holdings{"c": {AwaitsAttrs: true}}, nil, Continue},
		{"modes are missing, and there are too few members", Wait{}, short, holdings{"b": {AwaitsAttrs: true}}, nil, Continue},
		{"copying", Wait{}, newPin("abc", "ab", ""), holdings{"c": {Fetching: true}}, nil, Continue},
		{"a holder is silent", Wait{}, newPin("abc", "ab", ""), nil, nil, Continue},
		{"the awaited two", Wait{Copies: 2}, newPin("abc", "ab", ""), nil, proved(2, 1), Finish},
		{"the awaited one is here", Wait{Copies: 1}, newPin("abc", "a", ""), nil, proved(1, 0), Continue},
		{"the only holder is here", Wait{Copies: 1}, newPin("a", "a", "members"), nil, proved(1, 0), Finish},
		{"a group of two", Wait{}, groupOfTwo, nil, proved(2, 1), Finish},
		{"three are typed in a group of two", Wait{Replicas: 3}, groupOfTwo, nil, nil, FailFew},
		{"three are awaited in a group of two", Wait{Copies: 3, IsSealed: true}, groupOfTwo, nil, nil, FailFew},
		{"too few members", Wait{}, short, nil, proved(2, 1), Settle},
		{"too few members, and a proof fails", Wait{}, short, nil, proved(1, 1), FailFew},
		{"no room", Wait{}, newPin("ab", "ab", "room"), nil, nil, FailFew},
		{"no room, sealed", Wait{IsSealed: true}, newPin("a", "a", "room"), nil, proved(1, 1), Settle},
		{"a full disk", Wait{}, newPin("abc", "ab", ""), holdings{"c": {Problem: "no_room", DiskFull: true}}, nil, FailFew},
		{"a full disk, and a member that can stand in", Wait{}, newPin("abc", "ab", ""), holdings{"c": {Problem: "no_room", DiskFull: true}, "d": {CanStandIn: true}}, nil, Continue},
		{"a full disk, also at the stand-in", Wait{}, newPin("abc", "ab", ""), holdings{"c": {Problem: "no_room", DiskFull: true}, "d": {StandsIn: true, Problem: "no_room"}}, nil, FailFew},
		{"a broken disk", Wait{IsSealed: true}, newPin("abc", "ab", ""), holdings{"c": {Problem: "disk"}}, nil, FailFew},
		{"lost and sealed", Wait{IsSealed: true}, newPin("a", "", ""), holdings{"a": {Problem: "no_source"}}, nil, FailLost},
		{"lost, with a source", Wait{IsSealed: true, HasSource: true}, newPin("a", "", ""), holdings{"a": {Problem: "no_source"}}, nil, Continue},
	} {
		r := x.wait.NewRound(x.pin, x.holdings, time.Unix(1, 0))
		got := x.wait.Decide(r)
		if x.proved != nil {
			if got != Prove {
				t.Errorf("%s: Decide without proofs = %s, want %s", x.name, got, Prove)
			}
			r.Proved = x.proved
			got = x.wait.Decide(r)
		}
		if got != x.want {
			t.Errorf("%s: Decide = %s, want %s", x.name, got, x.want)
		}
	}
}

// A member of 0.6.0 says that it can stand in, but does not for a holder that is online.
func TestWaitEndsIfNoMemberStandsIn(t *testing.T) {
	answers := holdings{"c": {Problem: "no_room", DiskFull: true}, "d": {CanStandIn: true}}
	var w Wait
	began := time.Unix(1, 0)
	w.Decide(w.NewRound(newPin("abc", "ab", ""), answers, began))
	if got := w.Decide(w.NewRound(newPin("abc", "ab", ""), answers, began.Add(standInWait))); got != FailFew {
		t.Errorf("after %s, Decide = %s, want %s", standInWait, got, FailFew)
	}
}

func TestPinWithASourceIsNotLost(t *testing.T) {
	answers := holdings{"a": {Problem: "no_source"}}
	for hasSource, want := range map[bool]report.Health{true: report.HealthCopying, false: report.HealthLost} {
		w := Wait{HasSource: hasSource}
		if got := w.NewRound(newPin("a", "", ""), answers, time.Unix(1, 0)).Health.Health; got != want {
			t.Errorf("with HasSource %t, the health is %s, want %s", hasSource, got, want)
		}
	}
}

func TestDamagedReplicaMayBeRepairedBeforeTheWaitFails(t *testing.T) {
	stuck := newPin("ab", "ab", "room")
	copying := newPin("abc", "ab", "")
	stuck.Unproven = []report.Peer{"c"}
	var w Wait
	for _, x := range []struct {
		second int64
		pin    report.Pin
		want   Step
	}{{1, stuck, Continue}, {20, copying, Continue}, {30, stuck, Continue}, {50, stuck, Continue}, {51, stuck, FailFew}} {
		if got := w.Decide(w.NewRound(x.pin, nil, time.Unix(x.second, 0))); got != x.want {
			t.Errorf("at second %d: Decide = %s, want %s", x.second, got, x.want)
		}
	}
}

func TestExplainTooFew(t *testing.T) {
	for _, x := range []struct {
		wait      Wait
		lack      string
		holding   report.Holding // of member c
		cause     error
		why, hint string
	}{
		{Wait{}, "room", report.Holding{}, share.ErrNoSpace, "no other member has room", "repair; or ask for fewer copies with --replace --replicas 2"},
		{Wait{Replicas: 2}, "members", report.Holding{}, share.ErrNoSpace, "that store copies", "the existing pin asks for 3 copies: use --replace to change that to 2; or repair"},
		{Wait{}, "members", report.Holding{Problem: "no_room"}, share.ErrNoSpace, "no other member has room", "repair; or ask for fewer copies with --replace --replicas 2"},
		{Wait{}, "", report.Holding{Problem: "no_room", DiskFull: true}, share.ErrNoSpace, "the disk of c has not enough free space", "repair"},
		{Wait{}, "", report.Holding{Problem: "disk"}, nil, "is not mounted", "repair; or ask for fewer copies with --replace --replicas 2"},
	} {
		r := x.wait.NewRound(newPin("abc", "ab", x.lack), holdings{"c": x.holding}, time.Time{})
		e, _ := errors.AsType[*Error](x.wait.ExplainTooFew(r, "repair"))
		if e.Cause != x.cause || !strings.HasSuffix(e.Message, x.why) || e.Hint != x.hint {
			t.Errorf("ExplainTooFew = %+v; want the cause %v, the end %q and the hint %q", e, x.cause, x.why, x.hint)
		}
	}
}

func TestWaitEndsIfNoMissingHolderHasRoom(t *testing.T) {
	full := report.Holding{Problem: "no_room"}
	both := holdings{"b": full, "c": full}
	one := holdings{"b": full}
	var w Wait
	for _, x := range []struct {
		second   int64
		holdings holdings
		want     Step
	}{{1, both, Continue}, {15, one, Continue}, {30, both, Continue}, {49, both, Continue}, {50, both, FailFew}} {
		if got := w.Decide(w.NewRound(newPin("abc", "a", ""), x.holdings, time.Unix(x.second, 0))); got != x.want {
			t.Errorf("at second %d: Decide = %s, want %s", x.second, got, x.want)
		}
	}
}
