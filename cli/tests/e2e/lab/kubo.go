package lab

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	p2ppeer "github.com/libp2p/go-libp2p/core/peer"
)

// kubo returns the path of IPFS's own program: the installed command ipfs, or else a build of the module
// testdata/kubo. The first build takes three minutes on two cores, and the result is stored in the user's cache
// directory.
var kubo = sync.OnceValues(func() (string, error) {
	if path, err := exec.LookPath("ipfs"); err == nil {
		return path, nil
	}
	module := filepath.Join("testdata", "kubo")
	version, err := os.ReadFile(filepath.Join(module, "go.mod"))
	if err != nil {
		return "", err
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "p2pshare-e2e", fmt.Sprintf("kubo-%x", sha256.Sum256(version)))
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	partial := fmt.Sprint(path, ".", os.Getpid())
	c := exec.Command("go", "build", "-trimpath", "-o", partial, "github.com/ipfs/kubo/cmd/ipfs")
	c.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	c.Dir = module
	if out, err := c.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return path, os.Rename(partial, path)
})

// KuboNode is a node of the simulated public IPFS network.
type KuboNode struct {
	*Process
	ns   string
	repo string
	Addr string // multiaddr with the peer ID
}

// StartIPFS creates a public IPFS network of count kubo nodes, at 44.1.0.10, 44.2.0.10 and so on. Each node is in
// its own /16, because their DHT accepts only a few nodes from the same one. Each address can be used to
// enter the network. It skips the test if kubo can't be built.
func (n *Internet) StartIPFS(count int) []*KuboNode {
	n.T.Helper()
	program, err := kubo()
	if err != nil {
		n.T.Skipf("a public IPFS network needs kubo, which can't be built here: %v", err)
	}
	template := filepath.Join(n.T.TempDir(), "kubo")
	initial := exec.CommandContext(n.T.Context(), program, "init", "--empty-repo", "--profile=test")
	initial.Env = append(os.Environ(), "IPFS_PATH="+template)
	if out, err := initial.CombinedOutput(); err != nil {
		n.T.Fatalf("ipfs init: %v\n%s", err, out)
	}
	var nodes []*KuboNode
	var entries []string
	for i := 1; i <= count; i++ {
		k := &KuboNode{ns: n.PublicHost(fmt.Sprint("kubo", i), fmt.Sprintf("44.%d.0.10", i)), repo: fmt.Sprint(template, i)}
		if err := os.CopyFS(k.repo, os.DirFS(template)); err != nil {
			n.T.Fatal(err)
		}
		k.configure(n.T, fmt.Sprintf("44.%d.0.10", i), entries)
		if len(entries) < 2 {
			entries = append(entries, k.Addr)
		}
		k.Process = StartProcess(n.T, k.command(n.T.Context(), "daemon"))
		nodes = append(nodes, k)
	}
	for _, k := range nodes {
		k.AwaitLine(n.T, 0, time.Minute, "Daemon is ready")
	}
	return nodes
}

// configure gives a copied repository its own identity and address, and the settings of a publicly reachable
// node.
func (k *KuboNode) configure(t testing.TB, ip string, bootstrap []string) {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := crypto.MarshalPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	id, err := p2ppeer.IDFromPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	k.Addr = fmt.Sprintf("/ip4/%s/tcp/4001/p2p/%s", ip, id)
	path := filepath.Join(k.repo, "config")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	type object = map[string]any
	var config object
	if err := json.Unmarshal(data, &config); err != nil {
		t.Fatal(err)
	}
	maps.Copy(config, object{
		"Identity": object{"PeerID": id.String(), "PrivKey": base64.StdEncoding.EncodeToString(secret)},
		"Addresses": object{
			"Swarm": []string{"/ip4/" + ip + "/tcp/4001", "/ip4/" + ip + "/udp/4001/quic-v1"},
			"API":   "/ip4/127.0.0.1/tcp/5001",
		},
		"AutoConf":  object{"Enabled": false},
		"AutoTLS":   object{"Enabled": false},
		"Bootstrap": append([]string{}, bootstrap...),
		"DNS":       object{"Resolvers": object{}},
		"Discovery": object{"MDNS": object{"Enabled": false}},
		"Internal":  object{"Libp2pForceReachability": "public"},
		"Ipns":      object{"DelegatedPublishers": []string{}},
		"Routing":   object{"Type": "dhtserver", "DelegatedRouters": []string{}},
		"Swarm":     object{"DisableNatPortMap": true, "RelayService": object{"Enabled": true}},
	})
	data, err = json.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// command returns a kubo command for the node's repository. It uses the node if that is running.
func (k *KuboNode) command(ctx context.Context, args ...string) *exec.Cmd {
	program, _ := kubo()
	c := CommandIn(ctx, k.ns, append([]string{program}, args...)...)
	c.Env = append(os.Environ(), "IPFS_PATH="+k.repo, "IPFS_TELEMETRY=off")
	return c
}

// Run runs a kubo command that must succeed, and returns its output.
func (k *KuboNode) Run(t testing.TB, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out, err := k.command(ctx, args...).Output()
	if err != nil {
		t.Fatalf("ipfs %s: %v", strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out))
}

// PeersInHomes returns a function that makes a peer in a home of its own, behind an ordinary router. The peers join an IPFS
// network only if they agree to that.
func PeersInHomes(t *testing.T) func(name string) *Peer {
	t.Helper()
	NeedNFT(t)
	inet := NewNetwork(t).Internet()
	nodes := inet.StartIPFS(12)
	return func(name string) *Peer {
		p := NewPeer(t, "--ipfs-peer", nodes[0].Addr, "--ipfs-peer", nodes[1].Addr)
		p.Netns = inet.Home(name, Router{}).Host(name)
		return p
	}
}
