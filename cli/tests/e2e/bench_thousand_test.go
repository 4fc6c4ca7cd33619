package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// rowThousand measures one real bootstrap process with many peers behind strict routers, each with its own data directory
// and files. The peers of one home share a process.
func rowThousand(x *trial) {
	lab.NeedNFT(x)
	inet := lab.NewNetwork(x).Internet()
	server := lab.NewPeer(x, "--no-lan", "--listen", "4001", "--pprof")
	server.Netns = inet.PublicHost("boot", "44.0.0.10")
	boot := server.Serve(x, "bootstrap")
	homes := int(x.scaled(10, 2))
	task := crowdTask{Bootstrap: "44.0.0.10:4001", Peers: int(x.scaled(100, 2)), Names: int(x.scaled(100, 3))}
	start := func(home, role string, task crowdTask) *lab.Process {
		c := lab.RoleCommand(x, home, role)
		text, _ := json.Marshal(task)
		c.Env = append(c.Env, crowdTaskVariable+"="+string(text))
		return lab.StartProcess(x, c)
	}
	result := func(p *lab.Process) lab.Event {
		e, ok := <-p.Events // each role has a time limit
		if !ok {
			x.Fatalf("a role has ended: %s", p.Stderr)
		}
		return e
	}
	began := time.Now()
	var crowd []*lab.Process
	for i := range homes {
		task.First = i * task.Peers
		task.Dir = x.TempDir()
		name := fmt.Sprint("h", i)
		crowd = append(crowd, start(inet.Home(name, lab.Router{Mapping: lab.Symmetric}).Host(name), "household", task))
		result(crowd[i])
	}
	task.First = 0
	task.Peers = homes * task.Peers
	elsewhere := inet.Home("seeker", lab.Router{}).Host("seeker")
	all := float64(task.Peers * task.Names)
	joined := result(start(elsewhere, "await-names", task))
	x.note(fmt.Sprintf("%d peers have started and announced", task.Peers), "%.0f s", time.Since(began).Seconds())
	x.atLeast(fmt.Sprintf("of %.0f names, in the DHT", all), 100*float64(joined.Number("found"))/all, 99.9, "%")
	found := result(start(elsewhere, "find-names", task))
	x.atLeast("of one name of each peer, found", 100*float64(found.Number("found"))/float64(task.Peers), 99.9, "%")
	x.atMost("time to find a name, median", float64(found.Number("median_ms")), 1000, "ms")
	peak := boot.MemoryPeak(x)

	boot.End(x, syscall.SIGKILL)
	server.Home = filepath.Join(x.TempDir(), "empty")
	boot = server.Serve(x, "bootstrap")
	began = time.Now()
	back := result(start(elsewhere, "await-names", task))
	x.atMost("after a restart with an empty disk, back in", time.Since(began).Seconds(), 600, "s")
	x.hardLimit("names that are not back", all-float64(back.Number("found")), 0, "")
	x.note("processor time of the bootstrap peer for that", "%.0f s", boot.CPU(x).Seconds())
	x.atMost("RSS of the bootstrap peer at the peak", float64(max(peak, boot.MemoryPeak(x)))/lab.MiB, 500, "MiB")
	for _, p := range crowd {
		p.Cmd.Process.Kill()
	}
	x.endOnlyRound()
}

const crowdTaskVariable = "P2PSHARE_TEST_CROWD"

// crowdTask describes the peers that a role runs or searches for.
type crowdTask struct {
	Bootstrap, Dir string
	First, Peers   int      // the number of the first peer, and how many there are
	Names          int      // for each peer
	Dial           []string // IDs of peers
}

func (c crowdTask) nameOf(peer, file int) share.Name {
	return share.Name(fmt.Sprintf("IMG_%06d.jpg", peer*c.Names+file))
}

// runCrowdRole calls role with the task in the environment, and with the settings of a peer.
func runCrowdRole(role func(context.Context, crowdTask, node.Config) error) func() error {
	return func() error {
		var task crowdTask
		if err := json.Unmarshal([]byte(os.Getenv(crowdTaskVariable)), &task); err != nil {
			return err
		}
		boot, err := share.ParsePeer(task.Bootstrap)
		if err != nil {
			return err
		}
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		defer stop()
		return role(ctx, task, node.Config{Bootstrap: []peer.AddrInfo{boot}, NoMulticast: true})
	}
}

// runHousehold starts peers that share files, and runs them until ctx ends.
func runHousehold(ctx context.Context, task crowdTask, cfg node.Config) error {
	for i := task.First; i < task.First+task.Peers; i++ {
		cfg.Dir = filepath.Join(task.Dir, fmt.Sprint("home", i))
		p, err := share.Start(ctx, cfg, share.Config{})
		if err != nil {
			return err
		}
		var paths []string
		for file := range task.Names {
			paths = append(paths, filepath.Join(task.Dir, string(task.nameOf(i, file))))
			if err := os.WriteFile(paths[file], []byte(task.nameOf(i, file)), 0o600); err != nil {
				return err
			}
		}
		added := p.AddMany(ctx, paths, share.AddOptions{})
		for _, outcome := range added {
			if outcome.Err != nil {
				return outcome.Err
			}
		}
		go p.AnnounceMany(ctx, added) // ends with ctx
	}
	fmt.Println(`{"event":"ready"}`)
	<-ctx.Done()
	return nil
}

// awaitNames waits up to ten minutes until the DHT has a provider for each name. It first waits for one name of each peer,
// so that its own requests hardly slow the bootstrap peer down.
func awaitNames(ctx context.Context, task crowdTask, cfg node.Config) error {
	cfg.Role = node.RoleVisitor
	p, err := share.Start(ctx, cfg, share.Config{})
	if err != nil {
		return err
	}
	defer p.Close()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	found := 0
	for file := range task.Names {
		var missing []share.Name
		for i := range task.Peers {
			missing = append(missing, task.nameOf(i, file))
		}
		for ctx.Err() == nil {
			missing = findFailures(missing, func(name share.Name) bool {
				for range p.Node.FindProviders(ctx, name.Key()) {
					return true
				}
				return false
			})
			if len(missing) == 0 {
				break
			}
			lab.Pause(ctx, lab.LookEvery+time.Duration(task.Peers)*5*time.Millisecond)
		}
		found += task.Peers - len(missing)
	}
	fmt.Printf(`{"event":"names","found":%d}`+"\n", found)
	return nil
}

// findNames searches once for one name of each peer, as get does. That includes the connection through the relay, and the
// signed manifest.
func findNames(ctx context.Context, task crowdTask, cfg node.Config) error {
	p, err := share.Start(ctx, cfg, share.Config{})
	if err != nil {
		return err
	}
	defer p.Close()
	p.Node.WaitDHT(ctx)
	var names []share.Name
	for i := range task.Peers {
		names = append(names, task.nameOf(i, i%task.Names))
	}
	var mu sync.Mutex
	var took values
	missing := findFailures(names, func(name share.Name) bool {
		began := time.Now()
		candidates, err := p.Find(ctx, share.What{Name: name}, share.FindOptions{})
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		mu.Lock()
		defer mu.Unlock()
		took = append(took, time.Since(began).Seconds())
		return len(candidates) == 1
	})
	fmt.Printf(`{"event":"names","found":%d,"median_ms":%.0f}`+"\n", len(names)-len(missing), 1000*took.median())
	return nil
}

// findFailures calls try for eight names at a time, and returns those for which it has failed.
func findFailures(names []share.Name, try func(share.Name) bool) []share.Name {
	failed := slices.Clone(names)
	var g errgroup.Group
	g.SetLimit(8)
	for i, name := range names {
		g.Go(func() error {
			if try(name) {
				failed[i] = ""
			}
			return nil
		})
	}
	g.Wait()
	return slices.DeleteFunc(failed, func(name share.Name) bool { return name == "" })
}
