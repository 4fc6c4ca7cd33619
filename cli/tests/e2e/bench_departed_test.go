package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

const (
	popularName = "handbook"
	popularText = "a file that many devices have had"
)

// rowDeparted measures get of a name and of an ID that many devices have announced before they were switched off. One device
// behind a router still shares the file. Each get has a new data directory.
func rowDeparted(x *trial) {
	lab.NeedNFT(x)
	nw := lab.NewNetwork(x)
	inet := nw.Internet()
	server := lab.NewPeer(x, "--no-lan", "--listen", "4001")
	server.Netns = inet.PublicHost("boot", "44.0.0.10")
	server.Serve(x, "bootstrap")

	task := crowdTask{Bootstrap: "44.0.0.10:4001", Peers: int(x.scaled(1000, 100))}
	departed := inet.PublicHost("departed", "44.0.0.11")
	c := lab.RoleCommand(x, departed, "depart")
	text, _ := json.Marshal(task)
	c.Env = append(c.Env, crowdTaskVariable+"="+string(text))
	if out, err := c.CombinedOutput(); err != nil {
		x.Fatalf("announce and depart: %v: %s", err, out)
	}
	nw.RunIn(departed, "nft", "add table inet off; add chain inet off in { type filter hook input priority 0; policy drop; }")

	flags := []string{"--no-lan", "--bootstrap", task.Bootstrap}
	ann := lab.NewPeer(x, flags...)
	ann.Netns = inet.Home("ann", lab.Router{}).Host("ann")
	ann.Serve(x, "daemon")
	path := filepath.Join(x.TempDir(), popularName)
	if err := os.WriteFile(path, []byte(popularText), 0o644); err != nil {
		x.Fatal(err)
	}
	id := ann.Must(x, "add", path).Text("id")

	home := inet.Home("bob", lab.Router{}).Host("bob")
	tries := int(x.scaled(100, 3))
	for _, way := range []struct{ by, what string }{{"name", popularName}, {"ID", id}} {
		var took values
		failed := 0
		for range tries {
			bob := lab.NewPeer(x, flags...)
			bob.Netns = home
			began := time.Now()
			if result := bob.Run(x, "get", way.what, "-o", filepath.Join(x.TempDir(), "copy")); result.Code != 0 {
				x.Logf("get %s: %+v", way.what, result)
				failed++
			}
			took = append(took, time.Since(began).Seconds())
		}
		x.hardLimit(fmt.Sprintf("of %d gets by %s among %d departed providers, failed", tries, way.by, task.Peers), float64(failed), 0, "")
		x.atMost("get by "+way.by+", median", 1000*took.median(), 2000, "ms")
	}

	for x.more() { // a single round
	}
	x.rounds = 1
}

// announceAndDepart starts one peer after the other. Each announces the popular file, and ends. Servers do not confirm a record,
// and a peer that ends at once may lose it. So further peers follow until the DHT names enough.
func announceAndDepart(ctx context.Context, task crowdTask, cfg node.Config) error {
	keys := []mh.Multihash{share.Name(popularName).Key(), content.Root([]byte(popularText)).Multihash()}
	cfg.Role = node.RoleVisitor // the others must not wait for it as a DHT server

	for started, missing := 0, task.Peers; missing > 0; {
		started += missing
		if started > 2*task.Peers {
			return fmt.Errorf("the DHT lacks %d of %d providers", missing, task.Peers)
		}
		for range missing {
			if err := withNode(ctx, cfg, func(n *node.Node) error { return provideKeys(ctx, n, keys) }); err != nil {
				return err
			}
		}

		err := withNode(ctx, cfg, func(n *node.Node) error {
			missing = task.Peers - min(countProviders(ctx, n, keys[0]), countProviders(ctx, n, keys[1]))
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func countProviders(ctx context.Context, n *node.Node, key mh.Multihash) (count int) {
	for range n.FindProviders(ctx, key) {
		count++
	}
	return count
}

// withNode calls use with a new node that has entered the wide DHT.
func withNode(ctx context.Context, cfg node.Config, use func(*node.Node) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	n, err := node.New(ctx, cfg)
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()

	for ctx.Err() == nil && !n.IsInWideDHT() { // WaitDHT is content with the local one
		lab.Pause(ctx, 5*time.Millisecond)
	}
	err = use(n)
	cancel()
	return errors.Join(err, <-ended, n.Close())
}

func provideKeys(ctx context.Context, n *node.Node, keys []mh.Multihash) error {
	for _, key := range keys {
		if sent, err := n.Provide(ctx, key, node.ReachAll); sent == 0 {
			return errors.Join(errors.New("a record has reached no DHT"), err)
		}
	}

	// A record has no answer. The lookup for another key follows it on its stream, and has one.
	_, err := n.Provide(ctx, share.Name("another name").Key(), node.ReachAll)
	return err
}
