package e2e

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share"
)

// TestFivePeers is a complete scenario. With a bootstrap peer, two peers add files, and two others download
// them by name, by ID and by link. Then the first two are killed, and the files are downloaded from the
// others.
func TestFivePeers(t *testing.T) {
	t.Parallel()
	boot := lab.NewPeer(t, lab.Loopback...).Serve(t, "bootstrap")
	flags := append([]string{"--bootstrap", boot.Addr(t)}, lab.Loopback...)
	ann := lab.NewPeer(t, flags...)
	bob := lab.NewPeer(t, flags...)
	cat := lab.NewPeer(t, flags...)
	dan := lab.NewPeer(t, flags...)

	const large = 160 * lab.MiB // more than the memory that any peer may use
	sizes := []int64{0, 1, 1023, 1024, 1025, lab.ChunkGroup - 1, lab.ChunkGroup, lab.ChunkGroup + 1, 8*lab.MiB + 7}
	if !testset.Quick() {
		sizes = append(sizes, large)
	}
	annArgs := []string{"add"}
	bobArgs := []string{"add"}
	for i, size := range sizes {
		name := strconv.FormatInt(size, 10) + ".bin"
		sharer := ann
		args := &annArgs
		if i%2 == 1 {
			sharer = bob
			args = &bobArgs
		}
		lab.WriteRandom(t, filepath.Join(sharer.Dir, name), size, name)
		*args = append(*args, name)
	}
	lab.WriteTree(t, filepath.Join(ann.Dir, "album"), 500)
	annArgs = append(annArgs, "album")

	// ann shares in the foreground, and bob with a daemon.
	added := map[string]lab.Event{}
	annAdd := ann.Start(t, annArgs...)
	annAdd.Await(t, "ready", func(e lab.Event) bool {
		if e.Text("event") == "added" {
			added[e.Text("name")] = e
		}
		return e.Text("event") == "ready"
	})
	bobDaemon := bob.Serve(t, "daemon")
	for _, e := range bob.Run(t, bobArgs...).Events {
		if e.Text("event") == "added" {
			added[e.Text("name")] = e
		}
	}
	if len(added) != len(sizes)+1 {
		t.Fatalf("%d things were added, want %d", len(added), len(sizes)+1)
	}
	source := func(name string) string {
		if path := filepath.Join(ann.Dir, name); lab.Exists(path) {
			return path
		}
		return filepath.Join(bob.Dir, name)
	}

	catDaemon := cat.Serve(t, "daemon")
	for name, e := range added {
		if b3sum, err := exec.LookPath("b3sum"); err == nil && e.Text("kind") == "file" {
			out, err := exec.Command(b3sum, "--no-names", source(name)).Output()
			if err != nil || "b3:"+strings.TrimSpace(string(out)) != e.Text("id") {
				t.Errorf("b3sum of %s = %s, %v, and add says %s", name, out, err, e.Text("id"))
			}
		}
		// cat has a daemon and downloads by name; dan has none and downloads by ID and by link.
		done := cat.Must(t, "get", name)
		if done.Text("event") != "done" || done.Text("id") != e.Text("id") {
			t.Errorf("get %s = %v, want the ID of %v", name, done, e)
		}
		lab.CheckSame(t, source(name), filepath.Join(cat.Dir, name))
		for _, what := range []string{e.Text("id"), e.Text("link")} {
			if err := os.RemoveAll(filepath.Join(dan.Dir, name)); err != nil {
				t.Fatal(err)
			}
			dan.Must(t, "get", what)
			lab.CheckSame(t, source(name), filepath.Join(dan.Dir, name))
		}
	}
	for _, p := range []*lab.Process{annAdd, bobDaemon, catDaemon} {
		if peak := p.MemoryPeak(t); peak > 150*lab.MiB {
			t.Errorf("%v used %d MiB, want less than 150", p.Cmd.Args[4:6], peak>>20)
		}
	}

	annAdd.End(t, syscall.SIGKILL)
	bobDaemon.End(t, syscall.SIGKILL)
	eve := lab.NewPeer(t, flags...)
	for name, e := range added {
		for _, what := range []string{name, e.Text("id"), e.Text("link")} {
			if e.Number("size") == large && what != name {
				continue // once is enough
			}
			if err := os.RemoveAll(filepath.Join(eve.Dir, name)); err != nil {
				t.Fatal(err)
			}
			eve.Must(t, "get", what)
			lab.CheckSame(t, source(name), filepath.Join(eve.Dir, name))
		}
	}
}

func TestAddKeepsNoCopy(t *testing.T) {
	t.Parallel()
	testset.Long(t, "writes a large file")
	const added = 256 * lab.MiB
	p := lab.NewPeer(t, lab.Loopback...)
	lab.WriteRandom(t, filepath.Join(p.Dir, "big.bin"), added, "big")
	p.Must(t, "add", "--exit", "big.bin")
	var size int64
	err := filepath.WalkDir(p.Home, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if size > added/200 {
		t.Errorf("the home has %d bytes after adding %d, want less than 0.5 %%", size, added)
	}
}

func TestNamesAreFoundAfterTheBootstrapPeerRestarts(t *testing.T) {
	t.Parallel()
	home := lab.NewPeer(t, lab.FixedLoopback(t)...)
	boot := home.Serve(t, "bootstrap")
	flags := append([]string{"--bootstrap", boot.Addr(t)}, lab.Loopback...)
	ann, bob := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
	ann.Serve(t, "daemon")
	for i, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		name := fmt.Sprintf("talk%d.mp4", i)
		lab.WriteRandom(t, filepath.Join(ann.Dir, name), 5000, name)
		ann.Must(t, "add", name)
		boot.End(t, sig)
		boot = home.Serve(t, "bootstrap")

		// ann's record is lost if the bootstrap peer had not stored it. It returns when ann is connected again.
		awaitAnnouncement(t, boot, share.Name(name))
		bob.Must(t, "get", name)
		lab.CheckSame(t, filepath.Join(ann.Dir, name), filepath.Join(bob.Dir, name))
	}
}

// awaitAnnouncement waits until the DHT of a bootstrap peer has a provider for a name. It asks as a visitor, which stores
// no records.
func awaitAnnouncement(t *testing.T, boot *lab.Process, name share.Name) {
	t.Helper()
	entry, err := peer.AddrInfoFromString(boot.Addr(t))
	lab.NoError(t, err)
	visitor, err := node.New(t.Context(), node.Config{
		Role:        node.RoleVisitor,
		Listen:      []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")},
		Bootstrap:   []peer.AddrInfo{*entry},
		NoMulticast: true,
	})
	lab.NoError(t, err)
	defer visitor.Close()
	defer nodetest.Run(t, []*node.Node{visitor})()

	ctx, cancel := context.WithTimeout(t.Context(), lab.CommandMax)
	defer cancel()
	for ; ctx.Err() == nil; lab.Pause(ctx, lab.LookEvery) {
		for range visitor.FindProviders(ctx, name.Key()) {
			return
		}
	}
	t.Fatalf("%s is not announced after %v", name, lab.CommandMax)
}

func TestInterruptedGetResumes(t *testing.T) {
	t.Parallel()
	boot := lab.NewPeer(t, lab.Loopback...).Serve(t, "bootstrap")
	flags := append([]string{"--bootstrap", boot.Addr(t)}, lab.Loopback...)
	ann := lab.NewPeer(t, flags...)
	ann.Serve(t, "daemon")
	const size = 96 * lab.MiB
	path := filepath.Join(ann.Dir, "film.mkv")
	lab.WriteRandom(t, path, size, "film")
	ann.Must(t, "add", "film.mkv")
	for _, test := range []struct {
		name string
		sig  syscall.Signal
		code int
	}{
		{"Ctrl-C", syscall.SIGINT, 130},
		{"kill -9", syscall.SIGKILL, -1},
	} {
		t.Run(test.name, func(t *testing.T) {
			ann.LimitUploads(t, "8M")
			bob := lab.NewPeer(t, flags...)
			get := bob.Start(t, "get", "film.mkv")
			half := get.Await(t, "some of the file", func(e lab.Event) bool {
				return e.Text("phase") == "fetching" && e.Number("done") > 8*lab.MiB
			})
			if code := get.End(t, test.sig); code != test.code {
				t.Errorf("exit %d, want %d\n%s", code, test.code, get.Stderr)
			}
			part := filepath.Join(bob.Dir, ".film.mkv.p2p-part")
			if info, err := os.Stat(part); err != nil || info.Mode().Perm() != 0o600 {
				t.Fatalf("partial file: %v, %v, want mode 0600", info, err)
			}
			ann.LimitUploads(t, "0")
			done := bob.Must(t, "get", "film.mkv")
			if again := half.Number("done") + done.Number("bytes_fetched") - size; again > 8*lab.MiB {
				t.Errorf("%d MiB were fetched twice, want at most 8", again>>20)
			}
			lab.CheckSame(t, path, filepath.Join(bob.Dir, "film.mkv"))
			if lab.Exists(part) {
				t.Error("the partial file is still there")
			}
		})
	}
}

func TestCommandContinuesWhenDaemonStops(t *testing.T) {
	t.Parallel()
	boot := lab.NewPeer(t, lab.Loopback...).Serve(t, "bootstrap")
	flags := append([]string{"--bootstrap", boot.Addr(t)}, lab.Loopback...)
	ann, bob := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
	ann.Serve(t, "daemon", "--max-up", "8M")
	path := filepath.Join(ann.Dir, "film.mkv")
	lab.WriteRandom(t, path, 96*lab.MiB, "film")
	ann.Must(t, "add", "film.mkv")
	daemon := bob.Serve(t, "daemon")
	get := bob.Start(t, "get", "film.mkv")
	get.Await(t, "the transfer", func(e lab.Event) bool { return e.Text("phase") == "fetching" && e.Number("done") > lab.MiB })
	daemon.End(t, syscall.SIGKILL)
	ann.LimitUploads(t, "0")
	get.Await(t, "done", func(e lab.Event) bool { return e.Text("event") == "done" })
	lab.CheckSame(t, path, filepath.Join(bob.Dir, "film.mkv"))
}
