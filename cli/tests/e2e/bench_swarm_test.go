package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"golang.org/x/sync/errgroup"
)

// shareWithMany shares a file from n daemons.
func (x *trial) shareWithMany(n int, path string, flags ...string) []*source {
	x.Helper()
	var all []*source
	for range n {
		all = append(all, x.share(path, flags...))
	}
	return all
}

// fetch downloads size bytes to a new file, with a new data directory, and deletes the file. All bytes must
// come from the network.
func (x *trial) fetch(what string, size int64, args ...string) commandResult {
	x.Helper()
	p := lab.NewPeer(x, lab.Loopback...)
	to := filepath.Join(p.Dir, "got")
	r := x.run(p, append([]string{"get", what, "-o", to}, args...)...)
	if n := r.last.Number("bytes_fetched"); n < size {
		x.Errorf("%d bytes of %d were fetched", n, size)
	}
	x.remove(to)
	return r
}

func rowFour(x *trial) {
	size := x.scaled(lab.GiB, 64*lab.MiB)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	sources := x.shareWithMany(4, path)
	var least, most values
	took := x.contest(size,
		contender{"one provider", func(int) time.Duration { return x.fetch(link(sources[0]), size).took }},
		contender{"four providers", func(int) time.Duration {
			r := x.fetch(link(sources...), size)
			given := sourcesOf(r.last)
			for _, s := range sources {
				given[s.process.ID()] += 0 // include sources that sent nothing
			}
			shares := percents(given)
			least, most = append(least, shares[0]), append(most, shares[len(shares)-1])
			return r.took
		}})
	x.atLeast("rate by that of one", took["one provider"].median()/took["four providers"].median(), 0.95, "×")
	x.atLeast("who gives least gives", least.median(), 15, "%")
	x.atMost("who gives most gives", most.median(), 35, "%")
}

func rowFourLimited(x *trial) {
	size := x.scaled(lab.GiB, 32*lab.MiB)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	sources := x.shareWithMany(4, path, "--max-up", "50MB")
	took := x.contest(size,
		contender{"four of 50 MB/s", func(int) time.Duration { return x.fetch(link(sources...), size).took }})
	rate := float64(size) / took["four of 50 MB/s"].median() / 1e6
	x.atLeast("rate", rate, 190, "MB/s")
	x.atMost("rate, or there is no limit", rate, 230, "MB/s")
}

const crowdSize = 8

// rowCrowd compares downloads from an origin that is not the bottleneck with those from a web server.
func rowCrowd(x *trial) {
	x.needs("sync")
	c := x.startCrowd()
	const name = "web.mkv"
	lab.WriteRandom(x, filepath.Join(c.origin.Dir, name), c.size, name)
	web := lab.StartWebServer(x, "", c.origin.Dir)
	var sent values
	took := x.contest(0,
		contender{"eight getters, the last", func(int) time.Duration {
			took, part := c.download(crowdSize)
			sent = append(sent, part)
			return took
		}},
		contender{"eight curl, https; sync", func(int) time.Duration {
			dir := x.TempDir()
			defer os.RemoveAll(dir)
			return x.runAtOnce(crowdSize, c.size, func(i int) error {
				to := filepath.Join(dir, fmt.Sprint(i))
				curl := web.Curl("https", name, to)
				return errors.Join(lab.CommandIn(x.Context(), "", curl...).Run(), lab.CommandIn(x.Context(), "", "sync", to).Run())
			})
		}})
	x.note("the origin sends, of the file", "%.4g ×", sent.median())
	x.compareTimes(took, "eight getters, the last", "eight curl, https; sync", 1)
}

// rowCrowdLimited measures how well the downloading peers help each other if the origin is the bottleneck.
func rowCrowdLimited(x *trial) {
	c := x.startCrowd("--max-up", "100MB")
	var sent values
	took := x.contest(0,
		contender{"one getter", func(int) time.Duration { took, _ := c.download(1); return took }},
		contender{"eight getters, the last", func(int) time.Duration {
			took, part := c.download(crowdSize)
			sent = append(sent, part)
			return took
		}})
	x.atMost("the origin sends, of the file", sent.median(), 2, "×")
	x.compareTimes(took, "eight getters, the last", "one getter", 3)
}

// flashCrowd is an origin from which many daemons download the same file at the same time. They know only a
// bootstrap peer and a link.
type flashCrowd struct {
	x       *trial
	size    int64
	origin  *lab.Peer
	serving *lab.Process
	files   int // number of files so far
}

func (x *trial) startCrowd(limits ...string) *flashCrowd {
	boot := lab.NewPeer(x, lab.Loopback...).Serve(x, "bootstrap")
	origin := lab.NewPeer(x, append([]string{"--bootstrap", boot.Addr(x)}, lab.Loopback...)...)
	return &flashCrowd{x: x, size: x.scaled(256*lab.MiB, 8*lab.MiB), origin: origin, serving: origin.Serve(x, append([]string{"daemon"}, limits...)...)}
}

// download lets new daemons download a new file. It also returns how many times the origin has sent the file.
func (c *flashCrowd) download(getters int) (took time.Duration, sent float64) {
	c.files++
	name := fmt.Sprintf("film%d.mkv", c.files)
	path := filepath.Join(c.origin.Dir, name)
	lab.WriteRandom(c.x, path, c.size, name)
	what := c.origin.Must(c.x, "add", name).Text("link")
	before := c.serving.SentBytes(c.x)
	took = c.x.getAtOnce(getters, c.size, what, path, c.origin.Flags)
	return took, float64(c.serving.SentBytes(c.x)-before) / float64(c.size)
}

// runAtOnce runs n downloads of this size at the same time, and returns the time until the last one has ended.
func (x *trial) runAtOnce(n int, size int64, download func(i int) error) time.Duration {
	x.Helper()
	x.prepareWrite(int64(n) * size)
	var g errgroup.Group
	began := time.Now()
	for i := range n {
		g.Go(func() error { return download(i) })
	}
	if err := g.Wait(); err != nil {
		x.Fatal(err)
	}
	return time.Since(began)
}

// getAtOnce lets n new daemons download a file at the same time, and returns the time until the last one had
// it.
func (x *trial) getAtOnce(n int, size int64, what, path string, flags []string) time.Duration {
	x.Helper()
	var peers []*lab.Peer
	var daemons []*lab.Process
	for range n {
		p := lab.NewPeer(x, flags...)
		peers = append(peers, p)
		daemons = append(daemons, p.Serve(x, "daemon"))
	}
	took := x.runAtOnce(n, size, func(i int) error {
		p := peers[i]
		if _, err := watch(p.Command(x.Context(), "get", what, "-o", filepath.Join(p.Dir, "got")), func(lab.Event) {}); err != nil {
			return fmt.Errorf("getter %d: %w\nits daemon: %s", i, err, daemons[i].Stderr)
		}
		return nil
	})
	lab.EndAll(x, syscall.SIGTERM, daemons...)
	for _, p := range peers {
		to := filepath.Join(p.Dir, "got")
		lab.CheckSame(x, path, to)
		x.remove(to)
	}
	return took
}
