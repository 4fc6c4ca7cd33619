package e2e

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Two home networks behind NATs must find each other through the public IPFS network, without another
// p2pshare peer. A downloaded file must then be available even if its publisher is offline.
func TestHomesMeetThroughIPFS(t *testing.T) {
	lab.NeedNFT(t)
	inet := lab.NewNetwork(t).Internet()
	nodes := inet.StartIPFS(12)
	peerIn := func(name string) *lab.Peer {
		p := lab.NewPeer(t, "--no-lan", "--ipfs", "--ipfs-peer", nodes[0].Addr, "--ipfs-peer", nodes[1].Addr)
		p.Netns = inet.Home(name, lab.Router{}).Host(name)
		return p
	}
	ann := peerIn("ann")
	bob := peerIn("bob")
	carol := peerIn("carol")
	publisher := ann.Serve(t, "daemon")
	path := filepath.Join(ann.Dir, "talk.mp4")
	lab.WriteRandom(t, path, 3*lab.MiB, "talk")
	added := ann.RunPlain(t, "add", "talk.mp4")
	id, err := content.Parse(added.Events[len(added.Events)-1].Text("id"))
	if err != nil {
		t.Fatal(err)
	}
	providers := func(key multihash.Multihash) string {
		return nodes[5].Run(t, "routing", "findprovs", share.KeyCID(key))
	}
	awaitProvider := func(p *lab.Process, key multihash.Multihash) {
		t.Helper()
		// Other nodes see only a hash that p2pshare derives from the key.
		hashed, err := multihash.Sum(append([]byte("p2pshare/public/1\x00"), key...), multihash.SHA2_256, sha256.Size)
		lab.NoError(t, err)

		deadline := time.Now().Add(lab.CommandMax)
		for !strings.Contains(providers(hashed), p.ID()) {
			if time.Now().After(deadline) {
				t.Fatalf("%s has not announced %s after %v", p.ID(), key, lab.CommandMax)
			}
			lab.Pause(t.Context(), lab.LookEvery)
		}
	}
	awaitShare := func(p *lab.Process) {
		t.Helper()
		awaitProvider(p, share.Name("talk.mp4").Key())
		awaitProvider(p, id.Multihash())
	}

	awaitShare(publisher)
	if found := providers(id.Multihash()); found != "" {
		t.Errorf("who looks for the content in IPFS is sent to %s, which does not speak its protocol", found)
	}

	var got lab.Event
	testset.Within(t, 10*time.Second, "get", func() { got = bob.Must(t, "get", "talk.mp4", "--force") })
	lab.CheckSame(t, path, filepath.Join(bob.Dir, "talk.mp4"))
	if sources, _ := got["sources"].([]any); len(sources) != 1 || sources[0].(map[string]any)["via"] != "direct" {
		t.Errorf("sources = %v, want one via direct", sources)
	}

	seeder := bob.Serve(t, "daemon")
	bob.Must(t, "get", "talk.mp4", "--force")
	publisher.End(t, os.Interrupt)
	awaitShare(seeder)
	carol.Must(t, "get", publisher.ID()+"/talk.mp4")
	lab.CheckSame(t, path, filepath.Join(carol.Dir, "talk.mp4"))

	lab.WriteRandom(t, filepath.Join(bob.Dir, "letter"), 10*lab.KiB, "letter")
	send, offered := bob.StartSend(t, "letter")
	carol.Must(t, "get", offered.Text("code"))
	lab.CheckSame(t, filepath.Join(bob.Dir, "letter"), filepath.Join(carol.Dir, "letter"))
	if code, _ := send.AwaitEvents(t); code != 0 {
		t.Errorf("send: exit %d\n%s", code, send.Stderr)
	}
}

// A peer shares a file that is only reachable in its network, and searches for a missing one. A successful add
// mentions other networks only once, and a failed search each time.
func TestHintAboutOtherNetworks(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	ann, bob := lab.NewPeer(t), lab.NewPeer(t)
	ann.Netns, bob.Netns = hosts[0], hosts[1]
	ann.Serve(t, "daemon")
	told := func(r lab.Result) bool {
		text := r.Stderr
		for _, e := range r.Events {
			text += e.Text("message")
		}
		return strings.Contains(text, "--ipfs") || strings.Contains(text, "p2pshare help networks")
	}
	for i, want := range []bool{true, false} {
		lab.WriteRandom(t, filepath.Join(ann.Dir, "a"), int64(1000+i), "a")
		if got := told(ann.RunPlain(t, "add", "a")); got != want {
			t.Errorf("add number %d tells of --ipfs: %t, want %t", i+1, got, want)
		}
		if r := bob.RunPlain(t, "get", "nobody-has-this"); !strings.Contains(r.Stderr, "--bootstrap") {
			t.Errorf("get number %d does not tell of other networks: %s", i+1, r.Stderr)
		}
	}
}
