package pinning

import (
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestCopyOfFolderCountsOnlyWithItsAttributes(t *testing.T) {
	bare := newPin("abc", "abc", "")
	bare.Kind = report.KindDir
	folder := bare
	folder.Source = &report.Source{Addrs: []string{"original 0123456789ab " + names.Original{Attrs: content.ID{1}}.String()}}

	for _, x := range []struct {
		name    string
		pin     report.Pin
		answers holdings
		want    []report.Peer
	}{
		{"all have them", folder, holdings{"a": {}, "b": {}, "c": {}}, []report.Peer{"a", "b", "c"}},
		{"one lacks them", folder, holdings{"a": {}, "b": {AwaitsAttrs: true}, "c": {}}, []report.Peer{"a", "c"}},
		{"one is silent", folder, holdings{"a": {}, "b": {}}, []report.Peer{"a", "b"}},
		{"the pin names none", bare, nil, []report.Peer{"a", "b", "c"}},
	} {
		if got := listWholeCopies(x.pin, x.answers); !slices.Equal(got, x.want) {
			t.Errorf("%s: listWholeCopies = %v, want %v", x.name, got, x.want)
		}
	}
}

func TestWaitForAttributesEnds(t *testing.T) {
	var w Wait
	for _, x := range []struct {
		after  time.Duration
		copies string
		want   Step
	}{
		{0, "ab", Continue},
		{attrsWait, "ab", Continue}, // c is still copying
		{attrsWait, "abc", Continue},
		{2*attrsWait - 1, "abc", Continue},
		{2 * attrsWait, "abc", FailAttrs},
	} {
		answers := holdings{"b": {AwaitsAttrs: true}, "c": {}}
		r := w.NewRound(newPin("abc", x.copies, ""), answers, time.Unix(1, 0).Add(x.after))
		if got := w.Decide(r); got != x.want {
			t.Errorf("after %s, with copies at %s: Decide = %s, want %s", x.after, x.copies, got, x.want)
		}
	}
}
