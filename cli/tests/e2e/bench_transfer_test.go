package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/share"
)

// source is a daemon that shares a file in place.
type source struct {
	*lab.Peer
	process *lab.Process
	added   lab.Event
}

// share starts a daemon that shares path, and waits until it is ready.
func (x *trial) share(path string, flags ...string) *source {
	x.Helper()
	p := lab.NewPeer(x, lab.Loopback...)
	s := &source{Peer: p, process: p.Serve(x, append([]string{"daemon"}, flags...)...)}
	s.added = p.Must(x, "add", path)
	return s
}

// link returns a link to a file at several sources.
func link(sources ...*source) string {
	var all share.Link
	for _, s := range sources {
		w, err := share.ParseWhat(s.added.Text("link"))
		if err != nil {
			panic(err) // can't happen: the program has printed the ID
		}
		all.ID = w.ID
		all.Name = w.Name
		all.Kind = w.Kind
		all.Peers = append(all.Peers, w.Peers...)
	}
	return all.String()
}

func rowAdd(x *trial) {
	x.needs("b3sum")
	size := x.scaled(lab.GiB, 8*lab.MiB)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	x.prepareWrite(0)
	var id string
	took := x.contest(size,
		contender{"p2pshare add", func(int) time.Duration {
			r := x.run(lab.NewPeer(x, lab.Loopback...), "add", "--exit", path) // a new data directory, which does not know the file
			id = r.last.Text("id")
			return r.took
		}},
		contender{"b3sum", func(int) time.Duration {
			return x.tool("b3sum", "--num-threads", "2", path)
		}})
	x.checkID(path, id)
	x.compareTimes(took, "p2pshare add", "b3sum", 1)
}

// checkID compares an ID with the output of b3sum.
func (x *trial) checkID(path, id string) {
	x.Helper()
	if sum := b3sumOf(x, path); "b3:"+sum != id {
		x.Errorf("%s has the ID %s, and b3sum says %s", path, id, sum)
	}
}

func rowGet(x *trial) {
	x.needs("sync")
	size := x.scaled(lab.GiB, 8*lab.MiB)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	web := lab.StartWebServer(x, "", filepath.Dir(path))
	ann := x.share(path)
	bob := lab.NewPeer(x, lab.Loopback...)
	what := link(ann)
	bob.RunPlain(x, "id") // creates the data directory

	cat := lab.NewPeer(x, lab.Loopback...)
	cat.Serve(x, "daemon")

	var getter, provider usageSum
	get := func(output string) time.Duration {
		before := ann.process.CPU(x)
		r := x.run(bob, "get", what, "-o", output)
		if n := r.last.Number("bytes_fetched"); n < size {
			x.Errorf("%d bytes of %d were fetched", n, size)
		}
		if output != os.DevNull {
			getter.add(r.cpu, r.memory)
			provider.add(ann.process.CPU(x)-before, 0)
		}
		return r.took
	}
	out := func(name string, round int) string { return filepath.Join(bob.Dir, fmt.Sprint(name, round)) }
	var synced values
	took := x.contest(size,
		contender{"p2pshare get", func(round int) time.Duration {
			to := out("ours", round)
			x.prepareCopy(path, size)
			d := get(to)
			if round == 0 {
				lab.CheckSame(x, path, to)
			}
			x.remove(to)
			return d
		}},
		contender{"p2pshare get, with a daemon", func(round int) time.Duration {
			to := out("seeded", round)
			defer x.remove(to)
			x.prepareCopy(path, size)
			return x.run(cat, "get", what, "-o", to).took
		}},
		contender{"curl -o, https", func(round int) time.Duration {
			to := out("https", round)
			defer x.remove(to)
			x.prepareCopy(path, size)
			d := x.tool(web.Curl("https", "film.mkv", to)...)
			synced = append(synced, (d + x.tool("sync", to)).Seconds())
			return d
		}},
		contender{"curl -o, http", func(round int) time.Duration {
			defer x.remove(out("http", round))
			x.prepareCopy(path, size)
			return x.tool(web.Curl("http", "film.mkv", out("http", round))...)
		}},
		contender{"p2pshare get, /dev/null", func(int) time.Duration { return get(os.DevNull) }},
		contender{"curl -o, https, /dev/null", func(int) time.Duration {
			return x.tool(web.Curl("https", "film.mkv", os.DevNull)...)
		}},
		contender{"p2pshare get -o -", func(int) time.Duration {
			c := bob.Command(x.Context(), slices.Concat([]string{"get", what, "-o", "-"}, bob.Flags)...)
			c.Args = slices.DeleteFunc(c.Args, func(arg string) bool { return arg == "--json" })
			return x.readOutput(c, size)
		}},
		contender{"curl -o -, https", func(int) time.Duration {
			return x.readOutput(lab.CommandIn(x.Context(), "", web.Curl("https", "film.mkv", "-")...), size)
		}},
		contender{"sendfile, to nowhere", func(int) time.Duration { return sendfile(x, path) }})
	x.note("getter, to a file", "%s", getter.describe(size))
	x.note("provider, to a file", "%s", provider.describe(size))
	x.compareTimes(took, "p2pshare get", "curl -o, https", 1)
	x.note("with a daemon, by curl's", "%.3g ×", took["p2pshare get, with a daemon"].median()/took["curl -o, https"].median())
	x.compareSynced(took["p2pshare get"], "curl -o, https; sync", synced)
	x.compareTimes(took, "p2pshare get, /dev/null", "curl -o, https, /dev/null", 1.1)
	x.compareTimes(took, "p2pshare get -o -", "curl -o -, https", 1.1)
	x.atMost("RSS of the getter", float64(getter.memory)/lab.MiB, 100, "MiB")
	x.atMost("RSS of the provider", float64(ann.process.MemoryPeak(x))/lab.MiB, 80, "MiB")
}

// readOutput runs a command that writes size bytes into a pipe, and returns how long it took.
func (x *trial) readOutput(c *exec.Cmd, size int64) time.Duration {
	x.Helper()
	out, err := c.StdoutPipe()
	began := time.Now()
	lab.NoError(x, errors.Join(err, c.Start()))
	n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{out}, make([]byte, 128*lab.KiB)) // the buffer of cat
	if err = errors.Join(err, c.Wait()); err != nil || n != size {
		x.Fatalf("%s has written %d bytes of %d: %v", c, n, size, err)
	}
	return time.Since(began)
}

// usageSum is the total resource use in several rounds.
type usageSum struct {
	cpu    time.Duration
	memory int64 // the maximum
	rounds int
}

func (u *usageSum) add(cpu time.Duration, memory int64) {
	u.cpu += cpu
	u.memory = max(u.memory, memory)
	u.rounds++
}

func (u *usageSum) describe(bytes int64) string {
	return fmt.Sprintf("%.3g CPU s a GB", u.cpu.Seconds()/float64(u.rounds)/(float64(bytes)/1e9))
}

// sendfile measures the limit of the machine: it sends a file over a plain TCP connection with sendfile, and
// discards it at the other end.
func sendfile(t testing.TB, path string) time.Duration {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	sent := make(chan error, 1)
	began := time.Now()
	go func() { sent <- sendFile(l, path) }()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{c}, make([]byte, 256*lab.KiB))
	took := time.Since(began)
	if sendErr := <-sent; err != nil || sendErr != nil {
		t.Fatal(err, sendErr)
	}
	return took
}

// sendFile sends a file to the first client that connects.
func sendFile(l net.Listener, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	c, err := l.Accept()
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = io.Copy(c, f)
	return err
}
