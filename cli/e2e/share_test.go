package e2e

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

const (
	kib   = 1 << 10
	mib   = 1 << 20
	gib   = 1 << 30
	group = 256 * kib
)

// writeRandom writes size bytes that depend only on seed.
func writeRandom(t testing.TB, path string, size int64, seed string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := io.CopyN(f, rand.NewChaCha8(sha256.Sum256([]byte(seed))), size); err != nil {
		t.Fatal(err)
	}
}

// writeTree creates a directory with n files with Unicode names, some of them empty, and with empty
// directories.
func writeTree(t testing.TB, root string, n int) {
	t.Helper()
	names := []string{"naïve", "файл", "日本語", "emoji 🎈", "a b", "-rf", "it's \"quoted\"", "ﬁ", "é"}
	for i := range n {
		name := fmt.Sprintf("d%d/%s/%s %d.txt", i%13, names[i%len(names)], names[(i/7)%len(names)], i)
		size := int64(i * 37 % 5000)
		if i%50 == 0 {
			size = 0
		}
		writeRandom(t, filepath.Join(root, filepath.FromSlash(name)), size, name)
	}
	for _, d := range []string{"empty", "d1/empty", "deep/er/empty"} {
		if err := os.MkdirAll(filepath.Join(root, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// sameTree fails the test if two directories differ. It compares names and sizes, and also the content if
// diff is installed.
func sameTree(t testing.TB, want, got string) {
	t.Helper()
	list := func(root string) string {
		var b strings.Builder
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			rel, _ := filepath.Rel(root, path)
			info, err := d.Info()
			if err == nil && !d.IsDir() {
				fmt.Fprintf(&b, "%s %d\n", rel, info.Size())
			} else if err == nil {
				fmt.Fprintf(&b, "%s/\n", rel)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	if w, g := list(want), list(got); w != g {
		t.Errorf("trees differ: %d bytes of listing in %s, %d in %s", len(w), want, len(g), got)
	}
	if _, err := exec.LookPath("diff"); err != nil {
		return
	}
	if out, err := exec.Command("diff", "-r", want, got).CombinedOutput(); err != nil {
		t.Errorf("diff -r: %v\n%.2000s", err, out)
	}
}

func sameFile(t testing.TB, want, got string) {
	t.Helper()
	if !equal(t, want, got) {
		t.Errorf("%s and %s differ", want, got)
	}
}

// equal reports whether two files have the same content.
func equal(t testing.TB, want, got string) bool {
	t.Helper()
	a, err := os.Open(want)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	b, err := os.Open(got)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	read := func(f *os.File, into []byte) []byte {
		n, err := io.ReadFull(f, into)
		if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			t.Fatal(err)
		}
		return into[:n]
	}
	for x, y := make([]byte, 64*kib), make([]byte, 64*kib); len(x) > 0; {
		if x, y = read(a, x), read(b, y); !bytes.Equal(x, y) {
			return false
		}
	}
	return true
}

// TestFivePeers is a complete scenario. With a bootstrap peer, two peers add files, and two others download
// them by name, by ID and by link. Then the first two are killed, and the files are downloaded from the
// others.
func TestFivePeers(t *testing.T) {
	t.Parallel()
	boot := newPeer(t, loopback...).serve(t, "bootstrap")
	flags := append([]string{"--bootstrap", boot.addr(t)}, loopback...)
	ann, bob, cat, dan := newPeer(t, flags...), newPeer(t, flags...), newPeer(t, flags...), newPeer(t, flags...)

	const large = 160 * mib // more than the memory that any peer may use
	sizes := []int64{0, 1, 1023, 1024, 1025, group - 1, group, group + 1, 8*mib + 7}
	if !testset.Quick() {
		sizes = append(sizes, large)
	}
	annArgs, bobArgs := []string{"add"}, []string{"add"}
	for i, size := range sizes {
		name := strconv.FormatInt(size, 10) + ".bin"
		sharer, args := ann, &annArgs
		if i%2 == 1 {
			sharer, args = bob, &bobArgs
		}
		writeRandom(t, filepath.Join(sharer.dir, name), size, name)
		*args = append(*args, name)
	}
	writeTree(t, filepath.Join(ann.dir, "album"), 500)
	annArgs = append(annArgs, "album")

	// ann shares in the foreground, and bob with a daemon.
	added := map[string]event{}
	annAdd := ann.start(t, annArgs...)
	annAdd.await(t, "ready", func(e event) bool {
		if e.text("event") == "added" {
			added[e.text("name")] = e
		}
		return e.text("event") == "ready"
	})
	bobDaemon := bob.serve(t, "daemon")
	for _, e := range bob.run(t, bobArgs...).events {
		if e.text("event") == "added" {
			added[e.text("name")] = e
		}
	}
	if len(added) != len(sizes)+1 {
		t.Fatalf("%d things were added, want %d", len(added), len(sizes)+1)
	}
	source := func(name string) string {
		if path := filepath.Join(ann.dir, name); exists(path) {
			return path
		}
		return filepath.Join(bob.dir, name)
	}

	catDaemon := cat.serve(t, "daemon")
	for name, e := range added {
		if b3sum, err := exec.LookPath("b3sum"); err == nil && e.text("kind") == "file" {
			out, err := exec.Command(b3sum, "--no-names", source(name)).Output()
			if err != nil || "b3:"+strings.TrimSpace(string(out)) != e.text("id") {
				t.Errorf("b3sum of %s = %s, %v, and add says %s", name, out, err, e.text("id"))
			}
		}
		// cat has a daemon and downloads by name; dan has none and downloads by ID and by link.
		done := cat.must(t, "get", name)
		if done.text("event") != "done" || done.text("id") != e.text("id") {
			t.Errorf("get %s = %v, want the ID of %v", name, done, e)
		}
		same(t, source(name), filepath.Join(cat.dir, name))
		for _, what := range []string{e.text("id"), e.text("link")} {
			if err := os.RemoveAll(filepath.Join(dan.dir, name)); err != nil {
				t.Fatal(err)
			}
			dan.must(t, "get", what)
			same(t, source(name), filepath.Join(dan.dir, name))
		}
	}
	for _, p := range []*process{annAdd, bobDaemon, catDaemon} {
		if peak := p.memoryPeak(t); peak > 150*mib {
			t.Errorf("%v used %d MiB, want less than 150", p.cmd.Args[4:6], peak>>20)
		}
	}

	annAdd.end(t, syscall.SIGKILL)
	bobDaemon.end(t, syscall.SIGKILL)
	eve := newPeer(t, flags...)
	for name, e := range added {
		for _, what := range []string{name, e.text("id"), e.text("link")} {
			if e.number("size") == large && what != name {
				continue // once is enough
			}
			if err := os.RemoveAll(filepath.Join(eve.dir, name)); err != nil {
				t.Fatal(err)
			}
			eve.must(t, "get", what)
			same(t, source(name), filepath.Join(eve.dir, name))
		}
	}
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func same(t testing.TB, want, got string) {
	t.Helper()
	if info, err := os.Stat(want); err == nil && info.IsDir() {
		sameTree(t, want, got)
		return
	}
	sameFile(t, want, got)
}

func TestAddKeepsNoCopy(t *testing.T) {
	t.Parallel()
	testset.Long(t, "writes a large file")
	const added = 256 * mib
	p := newPeer(t, loopback...)
	writeRandom(t, filepath.Join(p.dir, "big.bin"), added, "big")
	p.must(t, "add", "--exit", "big.bin")
	var size int64
	err := filepath.WalkDir(p.home, func(_ string, d fs.DirEntry, err error) error {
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
	home := newPeer(t, loopback...)
	boot := home.serve(t, "bootstrap")
	addr := boot.addr(t)
	listen, _, _ := strings.Cut(addr, "/p2p/")
	home.flags = []string{"--listen", listen, "--no-lan"}
	flags := append([]string{"--bootstrap", addr}, loopback...)
	ann, bob := newPeer(t, flags...), newPeer(t, flags...)
	ann.serve(t, "daemon")
	for i, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		name := fmt.Sprintf("talk%d.mp4", i)
		writeRandom(t, filepath.Join(ann.dir, name), 5000, name)
		ann.must(t, "add", name)
		boot.end(t, sig)
		boot = home.serve(t, "bootstrap")
		// ann's record is lost if the bootstrap peer had not stored it. It returns when ann is connected again.
		for deadline := time.Now().Add(commandMax); ; pause(t.Context(), lookEvery) {
			r := bob.run(t, "get", name)
			if r.code == 0 {
				break
			}
			if r.code != 3 || time.Now().After(deadline) {
				t.Fatalf("get %s: exit %d\n%s", name, r.code, r.stderr)
			}
		}
		same(t, filepath.Join(ann.dir, name), filepath.Join(bob.dir, name))
	}
}

func TestInterruptedGetResumes(t *testing.T) {
	t.Parallel()
	boot := newPeer(t, loopback...).serve(t, "bootstrap")
	flags := append([]string{"--bootstrap", boot.addr(t)}, loopback...)
	ann := newPeer(t, flags...)
	ann.serve(t, "daemon")
	const size = 96 * mib
	path := filepath.Join(ann.dir, "film.mkv")
	writeRandom(t, path, size, "film")
	ann.must(t, "add", "film.mkv")
	for _, test := range []struct {
		name string
		sig  syscall.Signal
		code int
	}{
		{"Ctrl-C", syscall.SIGINT, 130},
		{"kill -9", syscall.SIGKILL, -1},
	} {
		t.Run(test.name, func(t *testing.T) {
			ann.limitUploads(t, "8M")
			bob := newPeer(t, flags...)
			get := bob.start(t, "get", "film.mkv")
			half := get.await(t, "some of the file", func(e event) bool {
				return e.text("phase") == "fetching" && e.number("done") > 8*mib
			})
			if code := get.end(t, test.sig); code != test.code {
				t.Errorf("exit %d, want %d\n%s", code, test.code, get.stderr)
			}
			part := filepath.Join(bob.dir, ".film.mkv.p2p-part")
			if info, err := os.Stat(part); err != nil || info.Mode().Perm() != 0o600 {
				t.Fatalf("partial file: %v, %v, want mode 0600", info, err)
			}
			ann.limitUploads(t, "0")
			done := bob.must(t, "get", "film.mkv")
			if again := half.number("done") + done.number("bytes_fetched") - size; again > 8*mib {
				t.Errorf("%d MiB were fetched twice, want at most 8", again>>20)
			}
			same(t, path, filepath.Join(bob.dir, "film.mkv"))
			if exists(part) {
				t.Error("the partial file is still there")
			}
		})
	}
}

func TestCommandContinuesWhenDaemonStops(t *testing.T) {
	t.Parallel()
	boot := newPeer(t, loopback...).serve(t, "bootstrap")
	flags := append([]string{"--bootstrap", boot.addr(t)}, loopback...)
	ann, bob := newPeer(t, flags...), newPeer(t, flags...)
	ann.serve(t, "daemon", "--max-up", "8M")
	path := filepath.Join(ann.dir, "film.mkv")
	writeRandom(t, path, 96*mib, "film")
	ann.must(t, "add", "film.mkv")
	daemon := bob.serve(t, "daemon")
	get := bob.start(t, "get", "film.mkv")
	get.await(t, "the transfer", func(e event) bool { return e.text("phase") == "fetching" && e.number("done") > mib })
	daemon.end(t, syscall.SIGKILL)
	ann.limitUploads(t, "0")
	get.await(t, "done", func(e event) bool { return e.text("event") == "done" })
	same(t, path, filepath.Join(bob.dir, "film.mkv"))
}
