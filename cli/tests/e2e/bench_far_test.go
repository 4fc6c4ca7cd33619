package e2e

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// farTime is the round-trip time in the benchmark rows for distant peers.
const farTime = 80 * time.Millisecond

// farFlags are the flags for peers in these namespaces. They listen on all interfaces and discover no other
// peers.
var farFlags = []string{"--no-lan", "--no-dht"}

// rowFar downloads a file over a path with a high latency and without packet loss.
func rowFar(x *trial) {
	here, there := lab.NewNetwork(x).Far(farTime)
	contestCurl(x, here, there, x.scaled(512*lab.MiB, 8*lab.MiB), 0.8)
}

// contestCurl downloads a file from one namespace to another, also with curl. The rate of p2pshare must be at least
// the given multiple of curl's.
func contestCurl(x *trial, here, there string, size int64, least float64) {
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	web := lab.StartWebServerAt(x, there, lab.FarAddress, filepath.Dir(path))
	what := shareFar(x, there, path)
	took := x.contest(size,
		contender{"p2pshare get", func(int) time.Duration { return getFar(x, here, what, path, size) }},
		contender{"curl -o, https", func(int) time.Duration {
			to := filepath.Join(filepath.Dir(path), "curl")
			defer x.remove(to)
			return x.tool(append([]string{"ip", "netns", "exec", here}, web.Curl("https", "film.mkv", to)...)...)
		}})
	x.atLeast("rate by curl's, https", took["curl -o, https"].median()/took["p2pshare get"].median(), least, "×")
}

// rowFarMany measures how often a download of many files waits for a response before it sends the next
// request. Each wait takes farTime, so the total time limits their number.
func rowFarMany(x *trial) {
	here, there := lab.NewNetwork(x).Far(farTime)
	files := x.scaled(10_000, 300)
	root := filepath.Join(x.TempDir(), "tree")
	bytes := writeSmallFiles(x, root, files)
	from := lab.StartRsync(x, there, lab.FarAddress, root)
	out := x.TempDir()
	getter := func(name, what string) contender {
		var used usageSum
		return contender{name, func(round int) time.Duration {
			bob := lab.NewPeer(x, farFlags...)
			bob.Netns = here
			to := filepath.Join(out, fmt.Sprint(name, round))
			r := x.run(bob, "get", what, "-o", to)
			if round == 0 {
				lab.CheckSameTree(x, root, to)
				used.add(r.cpu, r.memory)
				x.note(name+", first round", "%s", used.describe(bytes))
			}
			return r.took
		}}
	}
	took := x.contest(bytes,
		getter("p2pshare get", shareFar(x, there, root)),
		getter("p2pshare get, QUIC", shareFar(x, there, root, "--listen", "/ip4/"+lab.FarAddress+"/udp/0/quic-v1")),
		contender{"rsync -a", func(round int) time.Duration {
			to := filepath.Join(out, fmt.Sprint("rsync", round))
			return x.tool("ip", "netns", "exec", here, "rsync", "-a", from, to)
		}})
	trips := took["p2pshare get"].median() / farTime.Seconds()
	x.note("round trips that fit into the time", "%.0f for %d files", trips, files)
	x.atLeast("files a round trip", float64(files)/trips, 20, "")
	x.compareTimes(took, "p2pshare get", "rsync -a", 0.6)
	x.atMost("over QUIC, time by that of rsync -a", took["p2pshare get, QUIC"].median()/took["rsync -a"].median(), 0.6, "×")
}

// shareFar shares a path from a daemon in a namespace, and returns the link.
func shareFar(x *trial, ns, path string, flags ...string) string {
	x.Helper()
	ann := lab.NewPeer(x, append(flags, farFlags...)...)
	ann.Netns = ns
	ann.Serve(x, "daemon")
	added := ann.RunPlain(x, "add", path)
	if added.Code != 0 {
		x.Fatalf("add: exit %d\n%s", added.Code, added.Stderr)
	}
	return added.Events[len(added.Events)-1].Text("link")
}

func getFar(x *trial, ns, what, path string, size int64) time.Duration {
	x.Helper()
	bob := lab.NewPeer(x, farFlags...)
	bob.Netns = ns
	to := filepath.Join(bob.Dir, "got")
	r := x.run(bob, "get", what, "-o", to)
	if n := r.last.Number("bytes_fetched"); n < size {
		x.Errorf("%d bytes of %d were fetched", n, size)
	}
	if x.rounds == 0 {
		lab.CheckSame(x, path, to)
	}
	x.remove(to)
	return r.took
}
