package follower

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestResolveUsesTheNewerCache(t *testing.T) {
	a, b := content.Root([]byte("a")), content.Root([]byte("b"))
	asked := func(at int64, id *content.ID) cachedAnswers {
		n := cachedName{Index: 5, At: at}
		if id != nil {
			n.Binding = &pinset.Binding{Name: "Report", ID: *id, By: "ann", Index: 5}
		}
		return cachedAnswers{Names: map[string]cachedName{"report": n}}
	}
	listed := func(at int64, more bool, id content.ID, names ...string) cachedPins {
		return cachedPins{At: at, Index: 9, More: more, Pins: []report.Pin{{ID: id, Names: names, By: "ben", Index: 8}}}
	}
	for _, c := range []struct {
		name  string
		names cachedAnswers
		pins  cachedPins
		want  content.ID
		index uint64 // of the binding
		err   error
	}{
		{"nothing", cachedAnswers{}, cachedPins{}, content.ID{}, 0, ErrNotCached},
		{"asked", asked(1, &a), cachedPins{}, a, 5, nil},
		{"not found", asked(1, nil), cachedPins{}, content.ID{}, 0, wire.ErrNotFound},
		{"listed", cachedAnswers{}, listed(1, false, b, "Report"), b, 8, nil},
		{"not listed", cachedAnswers{}, listed(1, false, b, "other"), content.ID{}, 0, wire.ErrNotFound},
		{"not in a list that is cut", cachedAnswers{}, listed(1, true, b, "other"), content.ID{}, 0, ErrNotCached},
		{"asked after the list", asked(2, &a), listed(1, false, b, "Report"), a, 5, nil},
		{"asked before the list", asked(1, &a), listed(2, false, b, "Report"), b, 8, nil},
		{"asked before the list, and unchanged", asked(1, &b), listed(2, false, b, "Report"), b, 5, nil},
		{"asked before the list, and unpinned", asked(1, &a), listed(2, false, b, "other"), content.ID{}, 0, wire.ErrNotFound},
		{"asked before a list that is cut", asked(1, &a), listed(2, true, b, "other"), a, 5, nil},
	} {
		got, _, _, err := resolveNameFromCache(c.names, c.pins, "report")
		if got.ID != c.want || got.Index != c.index || !errors.Is(err, c.err) {
			t.Errorf("%s: %v at index %d, %v; want %v at %d, %v", c.name, got.ID.Short(), got.Index, err, c.want.Short(), c.index, c.err)
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	t.Parallel()
	k := cachedAnswers{Names: map[string]cachedName{}}
	for i := range cachedNamesMax - 10 { // add copies all names each time, which would take seconds
		k.Names[fmt.Sprint(i)] = cachedName{At: int64(i + 1)}
	}
	for i := cachedNamesMax - 10; i < cachedNamesMax+10; i++ {
		k.add(fmt.Sprint(i), cachedName{At: int64(i + 1)})
	}
	if len(k.Names) != cachedNamesMax {
		t.Errorf("%d names are cached, want %d", len(k.Names), cachedNamesMax)
	}
	if _, kept := k.Names["0"]; kept {
		t.Error("the oldest name is still cached")
	}
	if _, kept := k.Names[fmt.Sprint(cachedNamesMax+9)]; !kept {
		t.Error("the newest name is not cached")
	}

	long := strings.Repeat("n", pinset.NameBytesMax)
	for what, c := range map[string]struct {
		pin  func(i int) report.Pin
		want int
	}{
		"many":    {func(i int) report.Pin { return report.Pin{Names: []string{"n"}} }, cachedPinsMax},
		"large":   {func(i int) report.Pin { return report.Pin{Names: []string{long, long, long, long, long}} }, cachedPinBytes / (5 * len(long))},
		"hostile": {func(i int) report.Pin { return report.Pin{Names: []string{long + "n"}} }, 0},
	} {
		var list PinList
		for i := range cachedPinsMax + 1 {
			list.Add(c.pin(i))
		}
		if len(list.cached.Pins) != c.want || !list.cached.More {
			t.Errorf("%s: %d pins are cached, cut %v; want %d, true", what, len(list.cached.Pins), list.cached.More, c.want)
		}
		if list.Full() != (what != "hostile") {
			t.Errorf("%s: the list is full: %v", what, list.Full())
		}
	}
	for what, ok := range map[string]bool{
		"a binding with a long name":       isPlausibleBinding(pinset.Binding{Name: long + "n", ID: content.ID{1}}),
		"a member with an invalid peer ID": isPlausibleMember(report.Member{Peer: "\x1b[31m"}),
		"a status with a long name":        isPlausibleStatus(report.Status{Name: long + "n"}),
	} {
		if ok {
			t.Errorf("%s is accepted", what)
		}
	}
}
