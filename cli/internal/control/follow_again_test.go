package control

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

func TestFollowingAgainContinuesInTheSameFolder(t *testing.T) {
	t.Parallel()
	ann, dan := startRunning(t), startRunning(t)
	bob := startRunning(t, ann, dan)
	client := connectFake(t, bob.home)
	follow := func(p *running, s share.Share) string {
		req := FollowRequest{What: p.node.ID().String() + "/scans", ID: s.ID, Peers: []string{p.addressWithID()}}
		return must(client.Follow(t.Context(), req, ignoreEvent))(t).Dir
	}
	hers, his := ann.addDirWithFile(t, "scans", "Ann"), dan.addDirWithFile(t, "scans", "Dan")

	first := follow(ann, hers)
	if again := follow(ann, hers); again != first {
		t.Errorf("a followed folder is followed again in %s, want %s", again, first)
	}

	must(client.Unfollow(t.Context(), first))(t)
	if twin := follow(dan, his); twin != first+" (2)" {
		t.Errorf("the folder of another publisher is followed in %s, want a new one", twin)
	}
	if again := follow(ann, hers); again != first {
		t.Errorf("after a stop it is followed in %s, want %s", again, first)
	}

	file := filepath.Join(first, "a.txt")
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	must(client.Follow(t.Context(), FollowRequest{Dir: first, Refetch: true}, ignoreEvent))(t)
	if got, err := os.ReadFile(file); string(got) != "Ann" {
		t.Errorf("after a request with the folder alone, its missing file has %q, %v", got, err)
	}
}

func TestFollowingAShareNeverGivesItsNamesake(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	bob := startRunning(t, ann)
	pressed := ann.addDirWithFile(t, "2025/scans", "old")
	ann.addDirWithFile(t, "2026/scans", "new")
	must(bob.lib.SharesOf(t.Context(), ann.node.AddrInfo(), 2))(t) // the user sees both

	req := FollowRequest{What: ann.node.ID().String() + "/scans", ID: pressed.ID, Peers: []string{ann.addressWithID()}}
	f, err := connectFake(t, bob.home).Follow(t.Context(), req, ignoreEvent)
	if err == nil || fault.Of(err).Key != "followed.lost_name" {
		t.Errorf("Follow = %+v, %v; want a refusal", f, err)
	}
}
