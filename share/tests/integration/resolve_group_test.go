package integration

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

// TestGroupsAreAskedBeforeStrangers: the groups of a peer give various answers for a name that an unknown
// peer shares too.
func TestGroupsAreAskedBeforeStrangers(t *testing.T) {
	t.Parallel()
	stranger, _ := librarytest.Start(t, node.Config{NoDHT: true})
	strange := stranger.Add(t, stranger.Write(t, "report.pdf", []byte("a stranger's")), share.AddOptions{})
	member, _ := librarytest.Start(t, node.Config{NoDHT: true})
	pinned := member.Add(t, member.Write(t, "report.pdf", []byte("the group's")), share.AddOptions{})
	entry := func(group string, s report.Share) share.Indexed {
		return share.Indexed{Group: group, Name: s.Name, ID: s.ID, Kind: s.Kind, Size: s.Size, LogIndex: 7,
			Holders: []peer.AddrInfo{member.AddrInfo()}}
	}
	stale := entry("office", pinned)
	stale.Stale = true
	stale.Age = 3 * time.Second
	noQuorum := errors.New("the group has no quorum")
	for _, test := range []struct {
		name    string
		what    names.What
		options share.GetOptions
		answer  []share.Indexed
		err     error
		want    report.Share
		wantErr error
		note    string
	}{
		{name: "a bare name", answer: []share.Indexed{entry("office", pinned)}, want: pinned, note: "named by group office, at log index 7"},
		{name: "a group's name", what: names.What{Group: "office"}, answer: []share.Indexed{entry("office", pinned)}, want: pinned, note: "named by group office"},
		{name: "two groups agree", answer: []share.Indexed{entry("office", pinned), entry("home", pinned)}, want: pinned},
		{name: "two groups differ", answer: []share.Indexed{entry("office", pinned), entry("home", strange)}, wantErr: share.ErrAmbiguous},
		{name: "no group knows it", want: strange, note: "unverified name"},
		{name: "the group does not know it", what: names.What{Group: "office"}, err: report.ErrNotFound, wantErr: report.ErrNotFound},
		{name: "a group can't be asked", err: noQuorum, wantErr: noQuorum},
		{name: "nor is it, with Any", options: share.GetOptions{Any: true}, err: noQuorum, want: strange},
		{name: "nor for a publisher's name", what: names.What{Publisher: stranger.ID()}, err: noQuorum, want: strange},
		{name: "the last that is known", answer: []share.Indexed{stale}, want: pinned, note: "the group is unreachable, so this is 3s old"},
		{name: "the beginning of an ID that fits", what: names.What{Prefix: pinned.ID.Hex()[:8]}, answer: []share.Indexed{entry("office", pinned)}, want: pinned},
		{name: "and of one that does not", what: names.What{Prefix: strange.ID.Hex()[:8]}, answer: []share.Indexed{entry("office", pinned)}, want: strange},
	} {
		t.Run(test.name, func(t *testing.T) {
			getter, _ := librarytest.Start(t, node.Config{NoDHT: true, Role: node.RoleVisitor})
			getter.Lib.SetIndex(func(_ context.Context, group string, name names.Name) ([]share.Indexed, error) {
				if group != test.what.Group || name != "report.pdf" {
					t.Errorf("asked for %q of group %q", name, group)
				}
				return test.answer, test.err
			}, func() bool { return true })
			var notes []string
			what := test.what
			o := test.options
			what.Name = "report.pdf"
			o.Dir = t.TempDir()
			o.Peers = []peer.AddrInfo{stranger.AddrInfo()}
			o.Note = func(s string) { notes = append(notes, s) }
			got, err := getter.Lib.Get(t.Context(), what, o)
			if !errors.Is(err, test.wantErr) {
				t.Fatalf("Get: %v, want %v", err, test.wantErr)
			}
			if err == nil && got.ID != test.want.ID {
				t.Errorf("Get brings %s, want %s", got.ID, test.want.ID)
			}
			if all := strings.Join(notes, "\n"); !strings.Contains(all, test.note) {
				t.Errorf("notes %q, want one with %q", all, test.note)
			}
		})
	}
}
