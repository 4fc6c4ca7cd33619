package control

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/share"
)

func ignoreEvent(api.Event) {}

// addDirWithFile shares a new directory at a path below p.dir.
func (p *running) addDirWithFile(t *testing.T, path, text string) share.Share {
	t.Helper()
	dir := filepath.Join(p.dir, path)
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, "a.txt"), []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
	return must(p.lib.Add(t.Context(), dir, share.AddOptions{}))(t)
}

// servesTo reports whether a new peer gets s from p. The peer knows no other source.
func (p *running) servesTo(t *testing.T, stranger *running, s share.Share) bool {
	t.Helper()
	o := share.GetOptions{Dir: t.TempDir(), Peers: []peer.AddrInfo{p.node.AddrInfo()}, NoServe: true}
	_, err := stranger.lib.Get(t.Context(), share.What{ID: s.ID}, o)
	return err == nil
}

func TestNoServeAppliesToDownloadsUnlessTheyAskToBeServed(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	bob, cat := startRunning(t, ann), startRunning(t)
	client := connectFake(t, bob.home)
	if now := must(client.ChangeSettings(t.Context(), SettingsRequest{Serve: new(false)}))(t); now.Serve {
		t.Errorf("the settings are %+v", now)
	}

	for name, serve := range map[string]bool{"plain": false, "switched on": true} {
		s := ann.add(t, name, []byte(name))
		req := jobs.GetRequest{What: s.ID.String(), Dir: bob.dir, Serve: serve}
		must(api.Run[*api.Done](t.Context(), client.Client, "POST", jobs.PathTransfers, req, ignoreEvent, nil))(t)
		if got := bob.servesTo(t, cat, s); got != serve {
			t.Errorf("the download %q is served: %t, want %t", name, got, serve)
		}
	}
}

func TestNoServeAppliesToFilesThatWereOnlyOpened(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	bob, cat := startRunning(t, ann), startRunning(t)
	s := ann.add(t, "note.txt", []byte("note"))
	if _, body, err := bob.get(t, "GET", "/b3/"+s.ID.Hex()); string(body) != "note" {
		t.Fatalf("the opened file has %q, %v", body, err)
	}

	client := connectFake(t, bob.home)
	for _, serve := range []bool{false, true} {
		must(client.ChangeSettings(t.Context(), SettingsRequest{Serve: &serve}))(t)
		if got := bob.servesTo(t, cat, s); got != serve {
			t.Errorf("with serve %t, it is served: %t", serve, got)
		}
	}
}

func TestNoServeEndsAndResumesTheSeedingOfFollowedFolders(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	bob, cat := startRunning(t, ann), startRunning(t)
	client := connectFake(t, bob.home)
	follow := func(s share.Share) *FollowedDir { // it waits for an update
		req := FollowRequest{What: ann.node.ID().String() + "/" + string(s.Name), Peers: []string{ann.addressWithID()}}
		return must(client.Follow(t.Context(), req, ignoreEvent))(t)
	}
	early, removed, late := ann.addDirWithFile(t, "early", "1"), ann.addDirWithFile(t, "removed", "2"), ann.addDirWithFile(t, "late", "3")
	follow(early)
	must(bob.lib.Remove(t.Context(), follow(removed).Dir))(t)

	for _, serve := range []bool{false, true} {
		must(client.ChangeSettings(t.Context(), SettingsRequest{Serve: &serve}))(t)
		for _, s := range []share.Share{early, removed, late} {
			follow(s)
			want := serve && slices.Contains([]share.Name{"early", "late"}, s.Name)
			if got := bob.servesTo(t, cat, s); got != want {
				t.Errorf("with serve %t, %s is served: %t, want %t", serve, s.Name, got, want)
			}
		}
	}
}

func (p *running) addressWithID() string {
	return p.node.AddrInfo().Addrs[0].String() + "/p2p/" + p.node.ID().String()
}
