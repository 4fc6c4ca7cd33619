package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// writeSmallFiles writes n files of 1 to 64 KiB, in directories with a hundred files each, and returns the
// total size: 325 MB for 10,000 files.
func writeSmallFiles(t testing.TB, root string, n int64) (bytes int64) {
	t.Helper()
	for i := range n {
		size := lab.KiB + i*7919%(63*lab.KiB)
		lab.WriteRandom(t, filepath.Join(root, fmt.Sprintf("d%03d", i/100), fmt.Sprintf("file %05d.dat", i)), size, fmt.Sprint("small", i))
		bytes += size
	}
	return bytes
}

func b3sumOf(t testing.TB, path string) string {
	t.Helper()
	out, err := exec.Command("b3sum", "--no-names", path).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

func rowAddMany(x *trial) {
	x.needs("b3sum")
	root := filepath.Join(x.TempDir(), "tree")
	bytes := writeSmallFiles(x, root, x.scaled(10_000, 300))
	list, err := filepath.Glob(filepath.Join(root, "*", "*"))
	if err != nil {
		x.Fatal(err)
	}
	var second values
	took := x.contest(bytes,
		contender{"p2pshare add", func(int) time.Duration {
			x.prepareCopy(root, 0)
			p := lab.NewPeer(x, lab.Loopback...)
			first := x.run(p, "add", "--exit", root)
			again := x.run(p, "add", "--exit", root)
			if first.last.Text("id") != again.last.Text("id") || first.last.Number("size") != bytes {
				x.Errorf("added as %v, and then as %v", first.last, again.last)
			}
			second = append(second, again.took.Seconds())
			return first.took
		}},
		contender{"b3sum", func(int) time.Duration {
			x.prepareCopy(root, 0)
			return x.tool(append([]string{"b3sum", "--num-threads", "2"}, list...)...)
		}})
	x.atMost("time by b3sum's", took["p2pshare add"].median()/took["b3sum"].median(), 0.9, "×")
	x.atMost("second add", second.median(), 0.5, "s")
}

func rowMany(x *trial) {
	root := filepath.Join(x.TempDir(), "tree")
	bytes := writeSmallFiles(x, root, x.scaled(10_000, 300))
	x.contestFolder(root, bytes, 1.3)
}

func rowManyTiny(x *trial) {
	root := filepath.Join(x.TempDir(), "tree")
	count := x.scaled(100_000, 300)
	writeTinyFiles(x, root, count)
	x.contestFolder(root, count*4*lab.KiB, 0.9)
}

// contestFolder downloads a folder that takes this many bytes on the disk. limit is for the ratio to rsync without encryption.
func (x *trial) contestFolder(root string, bytes int64, limit float64) {
	x.needs("sync")
	module := lab.StartRsync(x, "", "127.0.0.1", root)
	ann := x.share(root)
	out := x.TempDir() // the files are deleted only at the end: see BenchmarkTransfer

	var getter, provider usageSum
	ours := contender{"p2pshare get", func(round int) time.Duration {
		to := filepath.Join(out, fmt.Sprint("ours", round))
		x.prepareCopy(root, bytes)
		before := ann.process.CPU(x)
		r := x.run(lab.NewPeer(x, lab.Loopback...), "get", link(ann), "-o", to)
		getter.add(r.cpu, r.memory)
		provider.add(ann.process.CPU(x)-before, 0)
		if round == 0 {
			lab.CheckSameTree(x, root, to)
		}
		return r.took
	}}

	var synced values
	contenders := []contender{ours, {"rsync -a", func(round int) time.Duration {
		x.prepareCopy(root, bytes)
		d := x.tool("rsync", "-a", module, filepath.Join(out, fmt.Sprint("rsync", round)))
		synced = append(synced, (d + x.tool("sync", "-f", out)).Seconds())
		return d
	}}}
	comparesSSH := x.full && lab.HasSSH()
	if comparesSSH {
		shell := lab.StartSSH(x, "", "127.0.0.1")
		contenders = append(contenders, contender{"rsync -a, over SSH", func(round int) time.Duration {
			x.prepareCopy(root, bytes)
			return x.tool("rsync", "-a", "-e", shell, "127.0.0.1:"+root+"/", filepath.Join(out, fmt.Sprint("ssh", round)))
		}})
	}
	took := x.contest(0, contenders...)

	x.note("getter", "%.3g CPU s, %d MiB", getter.cpu.Seconds()/float64(getter.rounds), getter.memory/lab.MiB)
	x.note("provider", "%.3g CPU s, %d MiB", provider.cpu.Seconds()/float64(provider.rounds), ann.process.MemoryPeak(x)/lab.MiB)
	x.compareTimes(took, ours.name, "rsync -a", limit)
	x.compareSynced(took[ours.name], "rsync -a; sync -f", synced)
	if comparesSSH {
		x.compareTimes(took, ours.name, "rsync -a, over SSH", 0.9)
	}
}

func rowTiny(x *trial) {
	ann := lab.NewPeer(x, lab.Loopback...)
	serving := ann.Serve(x, "daemon")
	made := 0
	add := func() (what string) {
		made++
		name := fmt.Sprintf("note%d.txt", made)
		lab.WriteRandom(x, filepath.Join(ann.Dir, name), lab.KiB, name)
		return ann.Must(x, "add", name).Text("link")
	}
	bob := lab.NewPeer(x, lab.Loopback...)
	bob.Serve(x, "daemon", "--peer", serving.Addr(x))
	bob.RunPlain(x, "get", add()) // now it knows the provider
	web := lab.StartWebServer(x, "", ann.Dir)
	took := x.contest(0,
		contender{"p2pshare get, with a daemon", func(round int) time.Duration {
			what := add()
			r, err := watch(bob.Command(x.Context(), "get", what, "-o", filepath.Join(bob.Dir, fmt.Sprint("warm", round))), func(lab.Event) {})
			if err != nil {
				x.Fatal(err)
			}
			return r.took
		}},
		contender{"p2pshare get, cold", func(round int) time.Duration {
			what := add()
			cat := lab.NewPeer(x, lab.Loopback...)
			return x.run(cat, "get", what, "-o", filepath.Join(cat.Dir, "got")).took
		}},
		contender{"curl -o, https", func(round int) time.Duration {
			return x.tool(web.Curl("https", "note1.txt", filepath.Join(bob.Dir, "curl"))...)
		}})
	x.atMost("with a daemon, by curl's", took["p2pshare get, with a daemon"].median()/took["curl -o, https"].median(), 1.2, "×")
	x.atMost("cold, by link", 1000*took["p2pshare get, cold"].median(), 120, "ms")
}
