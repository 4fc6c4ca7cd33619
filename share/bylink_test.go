package share

import (
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
)

var onlyByLink = Scope{Unlisted: true, ByLink: true}

// findsName reports whether a name leads to a share at the given peer.
func findsName(t *testing.T, asker, at *testPeer, name Name) bool {
	t.Helper()
	_, err := asker.lib.Find(t.Context(), What{Name: name}, FindOptions{Peers: []peer.AddrInfo{at.AddrInfo()}})
	if err != nil && !errors.Is(err, ErrNotFound) {
		t.Fatal(err)
	}
	return err == nil
}

func TestNameAloneOpensNoShareByLink(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "1"})
		for _, c := range []struct {
			scope   Scope
			isFound bool
		}{
			{Scope{Unlisted: true}, true},
			{onlyByLink, false},
			{onlyByLink.LimitTo(f.bob.ID()), true},
		} {
			addTo(t, f.ann.lib, f.from, AddOptions{Scope: c.scope})
			if got := findsName(t, f.bob, f.ann, "photos"); got != c.isFound {
				t.Errorf("the name of a share for %s is found: %t, want %t", c.scope.Who(), got, c.isFound)
			}
		}
	})
}

func TestShareByLinkCanBeFollowed(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		publish := func(text string) Share {
			f.write(f.from, tree{"a": text})
			defer f.settle()
			return addTo(t, f.ann.lib, f.from, AddOptions{Scope: onlyByLink})
		}

		f.record.Link = publish("1").ID
		for _, text := range []string{"1", "22"} {
			want := publish(text)
			_, err := f.bob.lib.follower.UpdateDir(t.Context(), &f.record, 0, nil)
			if err != nil || f.record.Version != want.ID || f.record.Withdrawn {
				t.Fatalf("the follower has %+v after %v, want the version %s", f.record, err, want.ID.Short())
			}
		}

		if copied, _, _ := f.bob.lib.catalog.ByPath(f.to); copied.Scope != onlyByLink {
			t.Errorf("the copy is for %s, want it for devices with the link", copied.Scope.Who())
		}
		cat, _ := startPeer(t, node.Config{})
		if findsName(t, cat, f.ann, "photos") || findsName(t, cat, f.bob, "photos") {
			t.Error("a device without the link finds the name")
		}

		_, err := f.ann.lib.Remove(t.Context(), f.from)
		f.must(err)
		publish("333")
		if _, err := f.bob.lib.resolver.Newest(t.Context(), f.ann.ID(), "photos"); !errors.Is(err, ErrNotFound) {
			t.Errorf("the name of a later share at that path gives the earlier follower %v, want ErrNotFound", err)
		}
	})
}

func TestLinkOfARemovedShareOpensNoLaterOne(t *testing.T) {
	t.Parallel()
	ann, _ := startPeer(t, node.Config{NoDHT: true})
	watched := AddOptions{Scope: onlyByLink, Watch: true}
	path := ann.write(t, "scan.pdf", []byte("for bob"))
	link := ann.lib.Link(addTo(t, ann.lib, path, watched))
	if found, err := ann.lib.catalog.ByLinked(link.ID); err != nil || len(found) != 1 {
		t.Fatalf("the link leads to %d shares (%v), want 1", len(found), err)
	}

	if _, err := ann.lib.Remove(t.Context(), path); err != nil {
		t.Fatal(err)
	}
	addTo(t, ann.lib, ann.write(t, "scan.pdf", []byte("for another person")), watched)

	if found, err := ann.lib.catalog.ByLinked(link.ID); err != nil || len(found) != 0 {
		t.Errorf("the old link leads to %d shares (%v), want none", len(found), err)
	}
}
