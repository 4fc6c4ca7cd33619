package e2e

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Two home networks behind NATs must find each other through the public IPFS network, without another
// p2pshare peer. A downloaded file must then be available even if its publisher is offline.
func TestHomesMeetThroughIPFS(t *testing.T) {
	needNFT(t)
	inet := newLab(t).internet()
	nodes := inet.ipfs(12)
	peerIn := func(name string) *peer {
		p := newPeer(t, "--no-lan", "--ipfs", "--ipfs-peer", nodes[0].addr, "--ipfs-peer", nodes[1].addr)
		p.netns = inet.home(name, router{}).host(name)
		return p
	}
	ann, bob, carol := peerIn("ann"), peerIn("bob"), peerIn("carol")
	publisher := ann.serve(t, "daemon")
	path := filepath.Join(ann.dir, "talk.mp4")
	writeRandom(t, path, 3*mib, "talk")
	added := ann.runPlain(t, "add", "talk.mp4")
	id, err := content.Parse(added.events[len(added.events)-1].text("id"))
	if err != nil {
		t.Fatal(err)
	}
	// Other nodes see only a hash that p2pshare derives from the content ID.
	hashed, err := multihash.Sum(append([]byte("p2pshare/public/1\x00"), id.Multihash()...), multihash.SHA2_256, sha256.Size)
	if err != nil {
		t.Fatal(err)
	}
	providers := func(key multihash.Multihash) string {
		return nodes[5].ask(t, "routing", "findprovs", "-n", "1", share.KeyCID(key))
	}
	for deadline := time.Now().Add(30 * time.Second); providers(hashed) == ""; pause(t.Context(), lookEvery) {
		if time.Now().After(deadline) {
			t.Fatal("the content is not announced after 30 s")
		}
	}
	if found := providers(id.Multihash()); found != "" {
		t.Errorf("who looks for the content in IPFS is sent to %s, which does not speak its protocol", found)
	}

	var got event
	testset.Within(t, 10*time.Second, "get", func() { got = bob.must(t, "get", "talk.mp4", "--force") })
	same(t, path, filepath.Join(bob.dir, "talk.mp4"))
	if sources, _ := got["sources"].([]any); len(sources) != 1 || sources[0].(map[string]any)["via"] != "direct" {
		t.Errorf("sources = %v, want one via direct", sources)
	}

	bob.serve(t, "daemon")
	bob.must(t, "get", "talk.mp4", "--force")
	publisher.end(t, os.Interrupt)
	for deadline := time.Now().Add(commandMax); ; pause(t.Context(), lookEvery) { // until Bob has announced his copy
		r := carol.run(t, "get", publisher.id()+"/talk.mp4")
		if r.code == 0 {
			break
		}
		if r.code != 3 && r.code != 7 || time.Now().After(deadline) {
			t.Fatalf("get: exit %d\n%s", r.code, r.stderr)
		}
	}
	same(t, path, filepath.Join(carol.dir, "talk.mp4"))

	writeRandom(t, filepath.Join(bob.dir, "letter"), 10*kib, "letter")
	send, offered := bob.sender(t, "letter")
	carol.must(t, "get", offered.text("code"))
	same(t, filepath.Join(bob.dir, "letter"), filepath.Join(carol.dir, "letter"))
	if code, _ := send.awaitEvents(t); code != 0 {
		t.Errorf("send: exit %d\n%s", code, send.stderr)
	}
}

// A peer shares a file that is only reachable in its network, and searches for a missing one. The hint about
// the option --ipfs must appear only once.
func TestIPFSHintAppearsOnce(t *testing.T) {
	t.Parallel()
	hosts := newLab(t).lan(2)
	ann, bob := newPeer(t), newPeer(t)
	ann.netns, bob.netns = hosts[0], hosts[1]
	ann.serve(t, "daemon")
	told := func(r result) bool {
		text := r.stderr
		for _, e := range r.events {
			text += e.text("message")
		}
		return strings.Contains(text, "--ipfs") || strings.Contains(text, "p2pshare help networks")
	}
	for i, want := range []bool{true, false} {
		writeRandom(t, filepath.Join(ann.dir, "a"), int64(1000+i), "a")
		if got := told(ann.runPlain(t, "add", "a")); got != want {
			t.Errorf("add number %d tells of --ipfs: %t, want %t", i+1, got, want)
		}
		if got := told(bob.run(t, "get", "nobody-has-this")); got != want {
			t.Errorf("get number %d tells of --ipfs: %t, want %t", i+1, got, want)
		}
	}
}
