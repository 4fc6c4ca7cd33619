package e2e

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

const (
	// followMax is the maximum time until a change reaches a follower on a busy machine.
	followMax = 30 * time.Second
	// oldVersions is the directory of a followed directory that has the replaced and removed files.
	oldVersions = ".p2pshare-old"
)

// following is a publisher that watches the directory from, and a peer that keeps the directory to like it.
type following struct {
	ann, bob           *peer
	publisher, daemon  *process // of ann and bob
	from, to           string
	what               string // PUBLISHER/NAME
	publisherArguments []string
}

// startFollowing starts the daemons of two peers, and follows a directory with some files. On loopback, bob
// knows the address of ann.
func startFollowing(t testing.TB, ann, bob *peer, to string, publisherArguments ...string) *following {
	t.Helper()
	f := &following{ann: ann, bob: bob, from: filepath.Join(ann.dir, "photos"), to: to,
		publisherArguments: append([]string{"daemon"}, publisherArguments...)}
	for i := range 20 {
		writeRandom(t, filepath.Join(f.from, fmt.Sprintf("d%d", i%3), fmt.Sprintf("%d.jpg", i)), int64(i)*3*kib, fmt.Sprint("photo ", i))
	}
	f.startPublisher(t)
	f.daemon = bob.serve(t, "daemon")
	ann.must(t, "add", "--watch", f.from)
	f.what = f.publisher.id() + "/photos"
	f.follow(t, bob, to)
	f.agree(t, to, followMax)
	return f
}

func (f *following) startPublisher(t testing.TB) {
	t.Helper()
	f.publisher = f.ann.serve(t, f.publisherArguments...)
}

// follow lets a peer follow the publisher's directory.
func (f *following) follow(t testing.TB, p *peer, to string) event {
	t.Helper()
	args := []string{"follow", f.what, to}
	if p.netns == "" {
		args = append(args, "--peer", f.publisher.addr(t))
	}
	return p.must(t, args...)
}

// agree waits until a followed directory has the files of the publisher. It returns the time that it took.
func (f *following) agree(t testing.TB, to string, atMost time.Duration) time.Duration {
	t.Helper()
	began, want := time.Now(), readSums(t, f.from)
	for {
		differ := differentFiles(want, current(readSums(t, to)))
		took := time.Since(began)
		if len(differ) == 0 {
			return took
		}
		if took > atMost {
			t.Fatalf("after %v these files differ: %.1000q\nfollow: %v\n%s", atMost, differ, f.bob.run(t, "follow").events, f.daemon.stderr)
		}
		pause(t.Context(), lookEvery)
	}
}

// sums maps paths to SHA-256 sums.
type sums map[string][sha256.Size]byte

// readSums reads the files below dir. It leaves out files that disappear in the meantime.
func readSums(t testing.TB, dir string) sums {
	t.Helper()
	files := sums{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && strings.HasPrefix(d.Name(), ".Probe-") {
			return nil // empty; a killed daemon may leave it, and removes it later
		}
		if err == nil && d.Name() == ".journal" && filepath.Base(filepath.Dir(path)) == ".p2pshare-old" {
			return nil // describes the saved files; see package follow
		}
		if err == nil && d.Type().IsRegular() {
			var data []byte
			if data, err = os.ReadFile(path); err == nil {
				rel, _ := filepath.Rel(dir, path)
				files[rel] = sha256.Sum256(data)
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// current returns the files without the old versions.
func current(files sums) sums {
	now := maps.Clone(files)
	maps.DeleteFunc(now, func(path string, _ [sha256.Size]byte) bool { return strings.HasPrefix(path, oldVersions) })
	return now
}

// differentFiles returns the sorted paths of the files that are not the same in a and b.
func differentFiles(a, b sums) []string {
	paths := map[string]bool{}
	for path, sum := range a {
		if other, ok := b[path]; !ok || other != sum {
			paths[path] = true
		}
	}
	for path := range b {
		if _, ok := a[path]; !ok {
			paths[path] = true
		}
	}
	return slices.Sorted(maps.Keys(paths))
}

// state returns what p2pshare follow reports about a directory.
func (p *peer) state(t testing.TB, dir string) event {
	t.Helper()
	r := p.run(t, "follow")
	i := slices.IndexFunc(r.events, func(e event) bool { return e.text("dir") == dir })
	if r.code != 0 || i < 0 {
		t.Fatalf("follow: exit %d, %v, want %s among them\n%s", r.code, r.events, dir, r.stderr)
	}
	return r.events[i]
}

// awaitState waits until p2pshare follow reports a state and a problem that contains a text.
func (p *peer) awaitState(t testing.TB, dir, state, problem string, atMost time.Duration) event {
	t.Helper()
	for deadline := time.Now().Add(atMost); ; pause(t.Context(), lookEvery) {
		e := p.state(t, dir)
		if e.text("state") == state && strings.Contains(e.text("problem"), problem) {
			return e
		}
		if time.Now().After(deadline) {
			t.Fatalf("follow: %v after %v, want state %s with %q", e, atMost, state, problem)
		}
	}
}

// write creates or replaces a file of the publisher.
func (f *following) write(t testing.TB, name string, size int64, seed string) {
	t.Helper()
	writeRandom(t, filepath.Join(f.from, name), size, seed)
}

// TestFollowerLearnsOfChangesOnTheLAN changes a directory in a network without internet access. It also
// restarts both sides, and changes the directory while one of them is offline.
func TestFollowerLearnsOfChangesOnTheLAN(t *testing.T) {
	t.Parallel()
	hosts := newLab(t).lan(2)
	bob := lanPeer(t, hosts[1])
	f := startFollowing(t, lanPeer(t, hosts[0]), bob, filepath.Join(bob.dir, "photos"))
	for i := range 5 {
		change := 0
		testset.MeasuredWithin(t, 5*time.Second, "a change", func() time.Duration {
			change++
			f.write(t, "d1/new.jpg", 100*kib, fmt.Sprint("change ", i, change))
			return f.agree(t, f.to, followMax)
		})
	}

	f.daemon.end(t, syscall.SIGTERM)
	f.daemon = f.bob.serve(t, "daemon")
	f.write(t, "d1/new.jpg", 100*kib, "after a restart")
	t.Logf("after a restart of the follower: %v", f.agree(t, f.to, followMax).Round(time.Millisecond))

	f.publisher.end(t, syscall.SIGTERM)
	f.write(t, "d2/offline.jpg", 100*kib, "offline")
	f.startPublisher(t)
	t.Logf("after a restart of the publisher: %v", f.agree(t, f.to, followMax).Round(time.Millisecond))

	// The follower misses a change, and starts before the publisher.
	f.daemon.end(t, syscall.SIGTERM)
	f.write(t, "d2/missed.jpg", 100*kib, "missed")
	f.ann.must(t, "add", "--watch", f.from)
	f.publisher.end(t, syscall.SIGTERM)
	f.daemon = f.bob.serve(t, "daemon")
	f.bob.awaitState(t, f.to, "current", "", followMax)
	f.startPublisher(t)
	t.Logf("after both were offline: %v", f.agree(t, f.to, followMax).Round(time.Millisecond))
}

// sentBytes returns the bytes that the publisher, started with --metrics, has sent in data streams.
func (f *following) sentBytes(t *testing.T) int64 {
	t.Helper()
	_, metrics := ask(t, f.publisher.ready.text("metrics"), nil)
	return int64(sample(t, metrics, `p2pshare_transfer_bytes_total{direction="up"}`))
}

// TestFollowMovesOnlyDifferences changes 4 KiB of a large file, and renames a directory with many files.
func TestFollowMovesOnlyDifferences(t *testing.T) {
	testset.Long(t, "changes many large files")
	t.Parallel()
	size, files := int64(64*mib), 500
	if testset.Soak() {
		size, files = gib, 10_000
	}
	const fileSize = 4 * kib
	bob := newPeer(t, loopback...)
	f := startFollowing(t, newPeer(t, fixedLoopback(t)...), bob, filepath.Join(bob.dir, "photos"), "--metrics", "127.0.0.1:0")
	awaitFile := func(name string, ok func(path string) bool) {
		t.Helper()
		for deadline := time.Now().Add(commandMax); !ok(filepath.Join(f.to, name)); pause(t.Context(), 10*time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("%s is not up to date after %v: %v", name, commandMax, bob.state(t, f.to))
			}
		}
	}

	f.write(t, "film.mkv", size, "film")
	awaitFile("film.mkv", exists)
	before := f.sentBytes(t)
	film, err := os.OpenFile(filepath.Join(f.from, "film.mkv"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	edit := bytes.Repeat([]byte("edit"), kib)
	_, err = film.WriteAt(edit, size/2)
	if err = errors.Join(err, film.Close()); err != nil {
		t.Fatal(err)
	}
	awaitFile("film.mkv", func(path string) bool {
		got, err := os.Open(path)
		if err != nil {
			return false // it is being replaced
		}
		defer got.Close()
		part := make([]byte, len(edit))
		_, err = got.ReadAt(part, size/2)
		return err == nil && bytes.Equal(part, edit)
	})
	if sent := f.sentBytes(t) - before; sent == 0 || sent >= mib {
		t.Errorf("4 KiB changed in a file of %d MiB, and the publisher has sent %d KiB", size/mib, sent/kib)
	} else {
		t.Logf("4 KiB changed in a file of %d MiB: %d KiB sent", size/mib, sent/kib)
	}
	sameFile(t, filepath.Join(f.from, "film.mkv"), filepath.Join(f.to, "film.mkv"))

	for i := range files {
		f.write(t, filepath.Join("many", fmt.Sprint(i)), fileSize, fmt.Sprint("many ", i))
	}
	count := func(path string) bool {
		list, _ := os.ReadDir(path)
		return len(list) == files
	}
	awaitFile("many", count)
	bob.awaitState(t, f.to, "current", "", commandMax)
	before = f.sentBytes(t)
	if err := os.Rename(filepath.Join(f.from, "many"), filepath.Join(f.from, "renamed")); err != nil {
		t.Fatal(err)
	}
	awaitFile("renamed", count)
	// Only the new listing is sent.
	if sent := f.sentBytes(t) - before; sent >= int64(files)*fileSize/10 {
		t.Errorf("a directory of %d files was renamed, and the publisher has sent %d KiB", files, sent/kib)
	} else {
		t.Logf("a directory of %d files was renamed: %d KiB sent", files, sent/kib)
	}
	sameTree(t, filepath.Join(f.from, "renamed"), filepath.Join(f.to, "renamed"))
	awaitFile("many", func(path string) bool { return !exists(path) })
}

// TestFollowersSupplyEachOther limits the upload rate of a publisher with two followers. A third one begins
// when the publisher is offline.
func TestFollowersSupplyEachOther(t *testing.T) {
	t.Parallel()
	hosts := newLab(t).lan(4)
	ann, bob, cat, dan := lanPeer(t, hosts[0]), lanPeer(t, hosts[1]), lanPeer(t, hosts[2]), lanPeer(t, hosts[3])
	f := startFollowing(t, ann, bob, filepath.Join(bob.dir, "photos"), "--max-up", "4M")
	cat.serve(t, "daemon")
	catDir := filepath.Join(cat.dir, "photos")
	f.follow(t, cat, catDir)
	f.agree(t, catDir, followMax)
	const size = 24 * mib
	before := f.publisher.sent(t)
	f.write(t, "film.mkv", size, "film")
	f.agree(t, f.to, followMax)
	f.agree(t, catDir, followMax)
	sent := f.publisher.sent(t) - before
	t.Logf("the publisher has sent %.2f times the file to two followers", float64(sent)/size)
	if sent > size*3/2 {
		t.Errorf("the publisher has sent %d MiB to two followers of a file of %d MiB", sent/mib, size/mib)
	}

	f.publisher.end(t, syscall.SIGTERM)
	dan.serve(t, "daemon")
	danDir := filepath.Join(dan.dir, "photos")
	f.follow(t, dan, danDir)
	f.agree(t, danDir, followMax)
}

// TestPrivateDirectoryIsFollowedByItsReceiver shares a directory with one peer. Others must not get it, also
// not from the receiver.
func TestPrivateDirectoryIsFollowedByItsReceiver(t *testing.T) {
	t.Parallel()
	ann, bob, cat := newPeer(t, fixedLoopback(t)...), newPeer(t, loopback...), newPeer(t, loopback...)
	from, to := filepath.Join(ann.dir, "diary"), filepath.Join(bob.dir, "diary")
	writeTree(t, from, 20)
	a, b := ann.serve(t, "daemon"), bob.serve(t, "daemon")
	cat.serve(t, "daemon")
	ann.must(t, "add", "--watch", "--to", b.id(), from)
	f := &following{ann: ann, bob: bob, publisher: a, daemon: b, from: from, to: to, what: a.id() + "/diary"}
	f.follow(t, bob, to)
	f.agree(t, to, followMax)
	f.write(t, "today.txt", 10*kib, "today")
	f.agree(t, to, followMax)

	for _, from := range []*process{a, b} {
		other := filepath.Join(cat.dir, "diary")
		r := cat.run(t, "follow", f.what, other, "--peer", from.addr(t))
		if len(r.events) == 0 || r.events[len(r.events)-1].text("state") != "waiting" {
			t.Errorf("follow by another peer: exit %d, %v, want that it waits\n%s", r.code, r.events, r.stderr)
		}
		if files := readSumsIfThere(t, other); len(files) > 0 {
			t.Errorf("another peer has got %v", slices.Collect(maps.Keys(files)))
		}
		cat.must(t, "follow", "--stop", other)
	}
}

func readSumsIfThere(t testing.TB, dir string) sums {
	t.Helper()
	if !exists(dir) {
		return nil
	}
	return readSums(t, dir)
}

// TestDirectoryOfAGroupIsFollowed follows a name in the index of a group, as a member.
func TestDirectoryOfAGroupIsFollowed(t *testing.T) {
	t.Parallel()
	testset.Long(t, "starts a group")
	all := newGroup(t, 3)
	ann, bob := all[0], all[1]
	f := &following{ann: ann.peer, bob: bob.peer, publisher: ann.daemon, daemon: bob.daemon,
		from: filepath.Join(ann.dir, "photos"), to: filepath.Join(bob.dir, "followed")}
	publish := func() {
		t.Helper()
		for _, args := range [][]string{{"add", f.from}, {"pin", "--replace", f.from}} {
			if r := ann.runPlain(t, args...); r.code != 0 {
				t.Fatalf("%v: exit %d\n%s", args, r.code, r.stderr)
			}
		}
	}
	f.write(t, "a.jpg", 10*kib, "a")
	publish()
	if r := bob.runPlain(t, "follow", "@office/photos", f.to); r.code != 0 {
		t.Fatalf("follow: exit %d\n%s", r.code, r.stderr)
	}
	f.agree(t, f.to, followMax)
	f.write(t, "b.jpg", 10*kib, "b")
	publish()
	f.agree(t, f.to, followMax)
}
