package e2e

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// followMax is the maximum time until a change reaches a follower on a busy machine.
const followMax = 30 * time.Second

// following is a publisher that watches the directory from, and a peer that keeps the directory to like it.
type following struct {
	ann, bob           *lab.Peer
	publisher, daemon  *lab.Process // of ann and bob
	from, to           string
	what               string // PUBLISHER/NAME
	publisherArguments []string
}

// startFollowing starts the daemons of two peers, and follows a directory with some files. On loopback, bob
// knows the address of ann.
func startFollowing(t testing.TB, ann, bob *lab.Peer, to string, publisherArguments ...string) *following {
	t.Helper()
	f := &following{ann: ann, bob: bob, from: filepath.Join(ann.Dir, "photos"), to: to,
		publisherArguments: append([]string{"daemon"}, publisherArguments...)}
	for i := range 20 {
		lab.WriteRandom(t, filepath.Join(f.from, fmt.Sprintf("d%d", i%3), fmt.Sprintf("%d.jpg", i)), int64(i)*3*lab.KiB, fmt.Sprint("photo ", i))
	}
	f.startPublisher(t)
	f.daemon = bob.Serve(t, "daemon")
	ann.Must(t, "add", "--watch", f.from)
	f.what = f.publisher.ID() + "/photos"
	f.follow(t, bob, to)
	f.agree(t, to, followMax)
	return f
}

func (f *following) startPublisher(t testing.TB) {
	t.Helper()
	f.publisher = f.ann.Serve(t, f.publisherArguments...)
}

// follow lets a peer follow the publisher's directory.
func (f *following) follow(t testing.TB, p *lab.Peer, to string) lab.Event {
	t.Helper()
	args := []string{"follow", f.what, to}
	if p.Netns == "" {
		args = append(args, "--peer", f.publisher.Addr(t))
	}
	return p.Must(t, args...)
}

// agree waits until a followed directory has the files of the publisher. It returns the time that it took.
func (f *following) agree(t testing.TB, to string, atMost time.Duration) time.Duration {
	t.Helper()
	began := time.Now()
	want := lab.ReadSums(t, f.from)
	for {
		differ := lab.DifferentFiles(want, current(lab.ReadSums(t, to)))
		took := time.Since(began)
		if len(differ) == 0 {
			return took
		}
		if took > atMost {
			t.Fatalf("after %v these files differ: %.1000q\nfollow: %v\n%s", atMost, differ, f.bob.Run(t, "follow").Events, f.daemon.Stderr)
		}
		lab.Pause(t.Context(), lab.LookEvery)
	}
}

// current returns the files without the old versions.
func current(files lab.Sums) lab.Sums {
	now := maps.Clone(files)
	maps.DeleteFunc(now, func(path string, _ [sha256.Size]byte) bool { return strings.HasPrefix(path, lab.OldVersions) })
	return now
}

// readFollowState returns what p2pshare follow reports about a directory.
func readFollowState(t testing.TB, p *lab.Peer, dir string) lab.Event {
	t.Helper()
	r := p.Run(t, "follow")
	i := slices.IndexFunc(r.Events, func(e lab.Event) bool { return e.Text("dir") == dir })
	if r.Code != 0 || i < 0 {
		t.Fatalf("follow: exit %d, %v, want %s among them\n%s", r.Code, r.Events, dir, r.Stderr)
	}
	return r.Events[i]
}

// awaitFollowState waits until p2pshare follow reports a state and a problem that contains a text.
func awaitFollowState(t testing.TB, p *lab.Peer, dir, state, problem string, atMost time.Duration) lab.Event {
	t.Helper()
	for deadline := time.Now().Add(atMost); ; lab.Pause(t.Context(), lab.LookEvery) {
		e := readFollowState(t, p, dir)
		if e.Text("state") == state && strings.Contains(e.Text("problem"), problem) {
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
	lab.WriteRandom(t, filepath.Join(f.from, name), size, seed)
}

// TestFollowerLearnsOfChangesOnTheLAN changes a directory in a network without internet access. It also
// restarts both sides, and changes the directory while one of them is offline.
func TestFollowerLearnsOfChangesOnTheLAN(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	bob := lab.NewLANPeer(t, hosts[1])
	f := startFollowing(t, lab.NewLANPeer(t, hosts[0]), bob, filepath.Join(bob.Dir, "photos"))
	for i := range 5 {
		change := 0
		testset.MeasuredWithin(t, 5*time.Second, "a change", func() time.Duration {
			change++
			f.write(t, "d1/new.jpg", 100*lab.KiB, fmt.Sprint("change ", i, change))
			return f.agree(t, f.to, followMax)
		})
	}

	f.daemon.End(t, syscall.SIGTERM)
	f.daemon = f.bob.Serve(t, "daemon")
	f.write(t, "d1/new.jpg", 100*lab.KiB, "after a restart")
	t.Logf("after a restart of the follower: %v", f.agree(t, f.to, followMax).Round(time.Millisecond))

	f.publisher.End(t, syscall.SIGTERM)
	f.write(t, "d2/offline.jpg", 100*lab.KiB, "offline")
	f.startPublisher(t)
	t.Logf("after a restart of the publisher: %v", f.agree(t, f.to, followMax).Round(time.Millisecond))

	// The follower misses a change, and starts before the publisher.
	awaitFollowState(t, f.bob, f.to, "current", "", followMax) // it records an update after it has saved the files
	f.daemon.End(t, syscall.SIGTERM)
	f.write(t, "d2/missed.jpg", 100*lab.KiB, "missed")
	f.ann.Must(t, "add", "--watch", f.from)
	f.publisher.End(t, syscall.SIGTERM)
	f.daemon = f.bob.Serve(t, "daemon")
	awaitFollowState(t, f.bob, f.to, "current", "", followMax)
	f.startPublisher(t)
	t.Logf("after both were offline: %v", f.agree(t, f.to, followMax).Round(time.Millisecond))
}

// sentBytes returns the bytes that the publisher, started with --metrics, has sent in data streams.
func (f *following) sentBytes(t *testing.T) int64 {
	t.Helper()
	_, metrics := lab.HTTPGet(t, f.publisher.Ready.Text("metrics"), nil)
	return int64(lab.MetricValue(t, metrics, `p2pshare_transfer_bytes_total{direction="up"}`))
}

// TestFollowMovesOnlyDifferences changes 4 KiB of a large file, and renames a directory with many files.
func TestFollowMovesOnlyDifferences(t *testing.T) {
	testset.Long(t, "changes many large files")
	t.Parallel()
	size := int64(64 * lab.MiB)
	files := 500
	if testset.Soak() {
		size = lab.GiB
		files = 10_000
	}
	const fileSize = 4 * lab.KiB
	bob := lab.NewPeer(t, lab.Loopback...)
	f := startFollowing(t, lab.NewPeer(t, lab.FixedLoopback(t)...), bob, filepath.Join(bob.Dir, "photos"), "--metrics", "127.0.0.1:0")
	awaitFile := func(name string, ok func(path string) bool) {
		t.Helper()
		for deadline := time.Now().Add(lab.CommandMax); !ok(filepath.Join(f.to, name)); lab.Pause(t.Context(), 10*time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("%s is not up to date after %v: %v", name, lab.CommandMax, readFollowState(t, bob, f.to))
			}
		}
	}

	f.write(t, "film.mkv", size, "film")
	awaitFile("film.mkv", lab.Exists)
	before := f.sentBytes(t)
	film, err := os.OpenFile(filepath.Join(f.from, "film.mkv"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	edit := bytes.Repeat([]byte("edit"), lab.KiB)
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
	if sent := f.sentBytes(t) - before; sent == 0 || sent >= lab.MiB {
		t.Errorf("4 KiB changed in a file of %d MiB, and the publisher has sent %d KiB", size/lab.MiB, sent/lab.KiB)
	} else {
		t.Logf("4 KiB changed in a file of %d MiB: %d KiB sent", size/lab.MiB, sent/lab.KiB)
	}
	lab.CheckSameFile(t, filepath.Join(f.from, "film.mkv"), filepath.Join(f.to, "film.mkv"))

	for i := range files {
		f.write(t, filepath.Join("many", fmt.Sprint(i)), fileSize, fmt.Sprint("many ", i))
	}
	count := func(path string) bool {
		list, _ := os.ReadDir(path)
		return len(list) == files
	}
	awaitFile("many", count)
	awaitFollowState(t, bob, f.to, "current", "", lab.CommandMax)
	before = f.sentBytes(t)
	if err := os.Rename(filepath.Join(f.from, "many"), filepath.Join(f.from, "renamed")); err != nil {
		t.Fatal(err)
	}
	awaitFile("renamed", count)
	// Only the new listing is sent.
	if sent := f.sentBytes(t) - before; sent >= int64(files)*fileSize/10 {
		t.Errorf("a directory of %d files was renamed, and the publisher has sent %d KiB", files, sent/lab.KiB)
	} else {
		t.Logf("a directory of %d files was renamed: %d KiB sent", files, sent/lab.KiB)
	}
	lab.CheckSameTree(t, filepath.Join(f.from, "renamed"), filepath.Join(f.to, "renamed"))
	awaitFile("many", func(path string) bool { return !lab.Exists(path) })
}

// TestFollowersSupplyEachOther limits the upload rate of a publisher with two followers. A third one begins
// when the publisher is offline.
func TestFollowersSupplyEachOther(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(4)
	ann := lab.NewLANPeer(t, hosts[0])
	bob := lab.NewLANPeer(t, hosts[1])
	cat := lab.NewLANPeer(t, hosts[2])
	dan := lab.NewLANPeer(t, hosts[3])
	f := startFollowing(t, ann, bob, filepath.Join(bob.Dir, "photos"), "--max-up", "4M")
	cat.Serve(t, "daemon")
	catDir := filepath.Join(cat.Dir, "photos")
	f.follow(t, cat, catDir)
	f.agree(t, catDir, followMax)
	const size = 24 * lab.MiB
	before := f.publisher.SentBytes(t)
	f.write(t, "film.mkv", size, "film")
	f.agree(t, f.to, lab.CommandMax)
	f.agree(t, catDir, lab.CommandMax)
	sent := f.publisher.SentBytes(t) - before
	t.Logf("the publisher has sent %.2f times the file to two followers", float64(sent)/size)
	if sent > size*3/2 {
		t.Errorf("the publisher has sent %d MiB to two followers of a file of %d MiB", sent/lab.MiB, size/lab.MiB)
	}

	f.publisher.End(t, syscall.SIGTERM)
	dan.Serve(t, "daemon")
	danDir := filepath.Join(dan.Dir, "photos")
	f.follow(t, dan, danDir)
	f.agree(t, danDir, followMax)
}

// TestPrivateDirectoryIsFollowedByItsReceiver shares a directory with one peer. Others must not get it, also
// not from the receiver.
func TestPrivateDirectoryIsFollowedByItsReceiver(t *testing.T) {
	t.Parallel()
	ann := lab.NewPeer(t, lab.FixedLoopback(t)...)
	bob := lab.NewPeer(t, lab.Loopback...)
	cat := lab.NewPeer(t, lab.Loopback...)
	from, to := filepath.Join(ann.Dir, "diary"), filepath.Join(bob.Dir, "diary")
	lab.WriteTree(t, from, 20)
	a, b := ann.Serve(t, "daemon"), bob.Serve(t, "daemon")
	cat.Serve(t, "daemon")
	ann.Must(t, "add", "--watch", "--to", b.ID(), from)
	f := &following{ann: ann, bob: bob, publisher: a, daemon: b, from: from, to: to, what: a.ID() + "/diary"}
	f.follow(t, bob, to)
	f.agree(t, to, followMax)
	f.write(t, "today.txt", 10*lab.KiB, "today")
	f.agree(t, to, followMax)

	for _, from := range []*lab.Process{a, b} {
		other := filepath.Join(cat.Dir, "diary")
		r := cat.Run(t, "follow", f.what, other, "--peer", from.Addr(t))
		waits := len(r.Events) > 0 && r.Events[len(r.Events)-1].Text("state") == "waiting"
		if r.Code != 3 && (from == a || !waits) { // only the publisher can deny the name
			t.Errorf("follow by another peer: exit %d, %v, want that it finds nothing\n%s", r.Code, r.Events, r.Stderr)
		}
		if files := readSumsIfThere(t, other); len(files) > 0 {
			t.Errorf("another peer has got %v", slices.Collect(maps.Keys(files)))
		}
		if waits {
			cat.Must(t, "follow", "--stop", other)
		}
	}
}

func readSumsIfThere(t testing.TB, dir string) lab.Sums {
	t.Helper()
	if !lab.Exists(dir) {
		return nil
	}
	return lab.ReadSums(t, dir)
}

// TestDirectoryOfAGroupIsFollowed follows a name in the index of a group, as a member.
func TestDirectoryOfAGroupIsFollowed(t *testing.T) {
	t.Parallel()
	testset.Long(t, "starts a group")
	all := newGroup(t, 3)
	ann, bob := all[0], all[1]
	f := &following{ann: ann.Peer, bob: bob.Peer, publisher: ann.daemon, daemon: bob.daemon,
		from: filepath.Join(ann.Dir, "photos"), to: filepath.Join(bob.Dir, "followed")}
	publish := func() {
		t.Helper()
		for _, args := range [][]string{{"add", f.from}, {"pin", "--replace", f.from}} {
			if r := ann.RunPlain(t, args...); r.Code != 0 {
				t.Fatalf("%v: exit %d\n%s", args, r.Code, r.Stderr)
			}
		}
	}
	f.write(t, "a.jpg", 10*lab.KiB, "a")
	publish()
	if r := bob.RunPlain(t, "follow", "@office/photos", f.to); r.Code != 0 {
		t.Fatalf("follow: exit %d\n%s", r.Code, r.Stderr)
	}
	f.agree(t, f.to, followMax)
	f.write(t, "b.jpg", 10*lab.KiB, "b")
	publish()
	f.agree(t, f.to, followMax)
}
