package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// loadedServer is a real bootstrap process with a limit of memory, and the homes that call it.
type loadedServer struct {
	*trial
	inet    *lab.Internet
	server  *lab.Peer
	process *lab.Process
	address string // with its ID
	homes   int
	sample  []string // IDs of real devices
}

// smallServerMiB gives a server the fewest places.
const smallServerMiB = 100

func startLoadedServer(x *trial, memoryMiB int64) *loadedServer {
	lab.NeedNFT(x)
	s := &loadedServer{trial: x, inet: lab.NewNetwork(x).Internet(), server: lab.NewPeer(x)}
	s.server.Netns = s.inet.PublicHost("boot", "44.0.0.10")
	s.server.Env = []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", memoryMiB)}
	s.start()
	s.address = "/ip4/44.0.0.10/tcp/4001/p2p/" + s.process.ID()
	return s
}

func (s *loadedServer) start() {
	s.process = s.server.Serve(s, "bootstrap", "--no-lan", "--listen", "4001")
}

// addHome returns a host behind a router with an address of its own.
func (s *loadedServer) addHome(r lab.Router) (host string) {
	s.homes++
	name := fmt.Sprint("h", s.homes)
	return s.inet.Home(name, r).Host(name)
}

// addDevices starts devices with ten files each on a host, and returns when all have started.
func (s *loadedServer) addDevices(host, role string, count int64) *lab.Process {
	task, _ := json.Marshal(crowdTask{Bootstrap: s.address, Peers: int(count), Names: 10})
	c := lab.RoleCommand(s, host, role)
	c.Env = append(c.Env, crowdTaskVariable+"="+string(task), "GOGC=50")
	p := lab.StartProcess(s, c)
	s.Cleanup(func() { p.Cmd.Process.Kill() })

	for e := range p.Events {
		if e.Text("event") == "sample" {
			s.sample = append(s.sample, e.Text("peer_id"))
		}
		if e.Text("event") == "ready" {
			return p
		}
	}
	s.Fatalf("the role %s has ended: %s", role, p.Stderr)
	return nil
}

func (s *loadedServer) readPlaces() lab.Event {
	places, _ := s.server.Must(s, "status")["places"].(map[string]any)
	return places
}

// watch lets the server run for some time, and notes its work.
func (s *loadedServer) watch(span time.Duration) {
	before := s.process.CPU(s)
	lab.Pause(s.Context(), span)
	s.note("processor of the server", "%.0f %% of a core", 100*(s.process.CPU(s)-before).Seconds()/span.Seconds())
}

func countDropped(crowds ...*lab.Process) (dropped float64) {
	for _, p := range crowds {
		dropped += float64(len(p.Events))
	}
	return dropped
}

func (s *loadedServer) addNewcomer() *lab.Peer {
	p := lab.NewPeer(s, "--no-lan", "--bootstrap", s.address)
	p.Netns = s.addHome(lab.Router{})
	return p
}

func (s *loadedServer) checkDownload(from, to *lab.Peer) {
	s.note("a newcomer's get", "%.2f s", s.run(to, "get", "file").took.Seconds())
	lab.CheckSame(s, filepath.Join(from.Dir, "file"), filepath.Join(to.Dir, "file"))
}

// countUnreachable lets a newcomer dial the sample by its IDs.
func (s *loadedServer) countUnreachable() float64 {
	task, _ := json.Marshal(crowdTask{Bootstrap: s.address, Dial: s.sample})
	c := lab.RoleCommand(s, s.addHome(lab.Router{}), "dial-devices")
	c.Env = append(c.Env, crowdTaskVariable+"="+string(task))

	out, err := c.CombinedOutput()
	if err != nil || len(s.sample) == 0 {
		s.Fatalf("dialling %d devices: %v\n%s", len(s.sample), err, out)
	}
	return float64(strings.Count(string(out), unreachableLine))
}

// restart returns when so many devices have a place again.
func (s *loadedServer) restart(devices int64) {
	s.process.End(s, syscall.SIGTERM)
	s.start()

	began := time.Now()
	for s.readPlaces().Number("taken") < devices {
		if time.Since(began) > 10*time.Minute {
			s.Fatalf("after a restart, the places are %v, want %d", s.readPlaces(), devices)
		}
		lab.Pause(s.Context(), time.Second)
	}
	s.note("until the real devices are back after a restart", "%.0f s", time.Since(began).Seconds())
}

var strictRouter = lab.Router{Mapping: lab.Symmetric}

// rowServer gives a server of 2 GiB 10,000 devices, of which 2,000 are real, and half are behind one address.
func rowServer(x *trial) {
	s := startLoadedServer(x, x.scaled(2048, smallServerMiB))
	campus := s.addHome(strictRouter)
	var crowds []*lab.Process
	for i := range x.scaled(10, 2) {
		host := campus
		if i%2 == 1 {
			host = s.addHome(strictRouter)
		}
		crowds = append(crowds, s.addDevices(host, "real-devices", x.scaled(200, 14)), s.addDevices(host, "light-devices", x.scaled(800, 8)))
	}

	ann := s.addNewcomer()
	ann.Serve(x, "daemon")
	ann.AddFile(x, "file")
	s.checkDownload(ann, s.addNewcomer())
	if x.full {
		s.watch(time.Minute)
	}

	places := s.readPlaces()
	x.atLeast("devices with a place", float64(places.Number("taken")), 10_000, "")
	x.hardLimit("refusals", float64(places.Number("refusals")), 0, "")
	x.hardLimit("devices that were dropped", countDropped(crowds...), 0, "")
	x.atMost("RSS of the server at the peak", float64(s.process.MemoryPeak(x))/lab.MiB, 2048, "MiB")

	x.hardLimit("devices of the sample that can't be reached", s.countUnreachable(), 0, "")
	s.restart(x.scaled(10, 2)*x.scaled(200, 14) + 1) // light devices never dial again
	x.hardLimit("the same after a restart", s.countUnreachable(), 0, "")
	x.endOnlyRound()
}

// rowServerFull gives a server of 512 MiB twice as many callers as it has places. All that come too late are real.
func rowServerFull(x *trial) {
	s := startLoadedServer(x, x.scaled(512, smallServerMiB))
	total := s.readPlaces().Number("total")
	x.atLeast("places", float64(total), 2048, "")

	ann := s.addNewcomer()
	ann.Serve(x, "daemon")
	ann.AddFile(x, "file")
	var holders, late []*lab.Process
	for free := total - 1; free > 0; free /= 4 {
		holders = append(holders, s.addDevices(s.addHome(strictRouter), "light-devices", free-free/4))
	}
	for range x.scaled(10, 1) {
		late = append(late, s.addDevices(s.addHome(strictRouter), "real-devices", x.scaled(total/10+1, total*7/10)))
	}

	if x.full {
		s.watch(2 * time.Minute)
	} else {
		late[0].Await(x, "that the server makes room", func(e lab.Event) bool { return e.Text("event") == "dropped" })
	}
	s.checkDownload(ann, s.addNewcomer())

	places := s.readPlaces()
	x.note("refusals", "%d", places.Number("refusals"))
	x.hardLimit("free places", float64(total-places.Number("taken")), 0, "")
	x.hardLimit("devices with a place that were dropped", countDropped(holders...), 0, "")
	x.atMost("RSS of the server at the peak", float64(s.process.MemoryPeak(x))/lab.MiB, 512, "MiB")
	want := fmt.Sprintf("%d of %[1]d places are taken", total)
	for _, command := range []string{"status", "doctor"} {
		findings, _ := json.Marshal(s.server.Run(x, command).Events)
		if !strings.Contains(string(findings), want) {
			x.Errorf("%s does not say %q: %s", command, want, findings)
		}
	}
	x.endOnlyRound()
}
