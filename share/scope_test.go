package share

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestACopyIsForNobodyElse: a friend downloads restricted shares, whole or in part, by name and by ID.
// Another peer then requests them from the friend.
func TestACopyIsForNobodyElse(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 3)
	owner, friend, stranger := net[1], net[2], net[3]
	to := report.Scope{To: friend.ID()}
	for name, test := range map[string]struct {
		scope report.Scope
		byID  bool
		want  report.Scope // of the copy
	}{
		"letter.txt":  {scope: to, want: to},
		"by-id.txt":   {scope: to, byID: true, want: to},
		"quiet.txt":   {scope: report.Scope{Unlisted: true}, want: report.Scope{Unlisted: true}},
		"quiet-id":    {scope: report.Scope{Unlisted: true}, byID: true, want: report.Scope{Unlisted: true}},
		"near.txt":    {scope: report.Scope{LANOnly: true}, want: report.Scope{LANOnly: true}},
		"for-all.txt": {},
		"all-by-id":   {byID: true},
	} {
		owner.write(t, name, []byte("what "+name+" says"))
		s := owner.add(t, filepath.Join(owner.dir, name), AddOptions{Scope: test.scope})
		what := name
		if test.byID {
			what = s.ID.String()
		}
		got, err := friend.get(t, what, GetOptions{Peers: []peer.AddrInfo{owner.AddrInfo()}})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		r, ok, err := friend.lib.catalog.ByPath(got.Path)
		if err != nil || !ok || r.Scope != test.want {
			t.Errorf("%s is for %+v at the friend (%v, %v), want for %+v", name, r.Scope, ok, err, test.want)
		}
		if kept := test.want.To != ""; got.Kept != kept || (got.Shared == nil) != kept {
			t.Errorf("%s: Got tells kept %v, shared with %v", name, got.Kept, got.Shared)
		}
		keys, err := friend.lib.publisher.KeysOf(r)
		if err != nil || (test.want.To != "" && len(keys.First)+len(keys.Words)+len(keys.Pairs) > 0) {
			t.Errorf("the friend announces %s: %+v, %v", name, keys, err)
		}
		if test.want.To == "" {
			continue
		}
		from := access.Asker{ID: stranger.ID(), Via: node.ViaLAN}
		if err := friend.lib.opens(t, s.ID, from); !errors.Is(err, report.ErrNotShared) {
			t.Errorf("a stranger may have %s of the friend: %v", name, err)
		}
		if told, err := friend.lib.access.ScopeFor(s.ID, from); told != nil || err != nil {
			t.Errorf("a stranger is told of %s: %+v, %v", name, told, err)
		}
	}
}

// TestScopeIsInferredWhereNobodyTells: peers with an earlier version do not report the scope.
func TestScopeIsInferredWhereNobodyTells(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 3)
	owner, friend := net[1], net[2]
	for name, test := range map[string]struct {
		scope report.Scope
		want  *report.Scope
	}{
		"all.txt":   {want: &report.Scope{}},
		"near.txt":  {scope: report.Scope{LANOnly: true}, want: &report.Scope{LANOnly: true}},
		"to.txt":    {scope: report.Scope{To: friend.ID()}},
		"quiet.txt": {scope: report.Scope{Unlisted: true}},
	} {
		owner.write(t, name, []byte(name))
		s := owner.add(t, filepath.Join(owner.dir, name), AddOptions{Scope: test.scope})
		got := friend.lib.access.InferScope(t.Context(), report.Manifest{Name: s.Name, ID: s.ID, Publisher: owner.ID()})
		if (got == nil) != (test.want == nil) || (got != nil && *got != *test.want) {
			t.Errorf("%s is taken to be for %+v, want %+v", name, got, test.want)
		}
	}
	if got := friend.lib.access.ScopeOfCopy(nil); !friend.lib.Kept(got) {
		t.Errorf("in doubt a copy is for %+v", got)
	}
}

func TestGuessedScopeKeepsTheBoundsOfAnEarlierDownload(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	owner, friend := net[1], net[2]
	s := owner.add(t, owner.write(t, "film.mp4", []byte("film")), AddOptions{})
	r, _, err := owner.lib.catalog.ByPath(s.Path)
	if err != nil {
		t.Fatal(err)
	}

	earlier := report.Scope{Bounds: report.Bounds{Area: report.Area{Networks: "subnet=10.1.0.0/24"}}}
	if err := friend.lib.catalog.Restrict("", earlier, s.ID); err != nil {
		t.Fatal(err)
	}
	got, err := friend.lib.access.ScopeForDownload(t.Context(), s.ID, nil, *r.Envelope)
	if err != nil || got.To != "" || got.Bounds.Area != earlier.Bounds.Area {
		t.Errorf("the copy is for %+v, %v; want everybody in %v", got, err, earlier.Bounds.Area)
	}
}

// TestWhatReadersHaveIsForNobodyElse tests content that is shared with the reader only.
func TestWhatReadersHaveIsForNobodyElse(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 3)
	owner, friend, stranger := net[1], net[2], net[3]
	for name, scope := range map[string]report.Scope{"film.mp4": {}, "secret.mp4": {To: friend.ID()}} {
		owner.write(t, name, sharetest.Bytes(3*content.GroupSize, name))
		s := owner.add(t, filepath.Join(owner.dir, name), AddOptions{Scope: scope})
		r, err := friend.lib.Open(t.Context(), names.What{Name: s.Name}, OpenOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		if _, err := io.Copy(io.Discard, r); err != nil {
			t.Fatal(err)
		}
		from := access.Asker{ID: stranger.ID(), Via: node.ViaLAN}
		served := friend.lib.access.FindTransfer(s.ID, from, from.Allows)
		if served != nil {
			served.Release()
		}
		if (served != nil) != scope.Public() {
			t.Errorf("a stranger is served what a reader has of %s: %v", name, served != nil)
		}
	}
}

// What exists at the path of a download stays restricted, because its files stay there.
func TestDownloadKeepsTheRestrictionOfWhatIsThere(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	sharer.write(t, "photos/public.jpg", []byte("public"))
	sharer.add(t, filepath.Join(sharer.dir, "photos"), AddOptions{})
	sharer.add(t, sharer.write(t, "plan.txt", []byte("new")), AddOptions{})
	getter.write(t, "photos/private.jpg", []byte("private"))
	getter.write(t, "plan.txt", []byte("old"))
	for name, want := range map[string]bool{"photos": true, "plan.txt": false} {
		path := filepath.Join(getter.dir, name)
		if err := getter.lib.catalog.Restrict(path, report.Scope{LANOnly: true}); err != nil {
			t.Fatal(err)
		}
		o := GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}}
		getter.get(t, name, o) // may fail, because something else is there
		if scope, err := getter.lib.catalog.RestrictedAt(path); scope == nil || err != nil {
			t.Errorf("%s: after a download beside it, the restriction is %v, %v", name, scope, err)
		}
		o.Force = true
		if _, err := getter.get(t, name, o); err != nil {
			t.Fatal(err)
		}
		if scope, err := getter.lib.catalog.RestrictedAt(path); scope != nil != want || err != nil {
			t.Errorf("%s: after a download over it, the restriction is %v, %v", name, scope, err)
		}
	}
}

func TestSmallFilesOfACopyKeepTheirRestriction(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	owner, friend := net[1], net[2]
	for i := range 30 {
		owner.write(t, fmt.Sprintf("letters/%02d", i), fmt.Append(nil, "letter ", i))
	}
	s := owner.add(t, filepath.Join(owner.dir, "letters"), AddOptions{Scope: report.Scope{To: friend.ID()}})

	files, err := friend.lib.FS(t.Context(), names.What{Name: s.Name}, OpenOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 30 {
		text, err := fs.ReadFile(files, fmt.Sprintf("%02d", i))
		if err != nil {
			t.Fatal(err)
		}
		if scope, err := friend.lib.catalog.Restricted(content.Root(text)); err != nil || scope == nil || scope.Public() {
			t.Errorf("%s has the scope %v, %v, want a private one", text, scope, err)
		}
	}
}
