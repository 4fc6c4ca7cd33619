package e2e

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestFollowerSurvivesKills kills the daemon of a follower at random moments of updates. No content that was
// in the followed directory may be lost, and no file may be incomplete. At the end it must be as the publisher
// has it, except for the files that the follower's user has edited.
func TestFollowerSurvivesKills(t *testing.T) {
	t.Parallel()
	kills := testset.Count(4, 15, 400)
	seed := testset.Seed()
	random := rand.New(rand.NewPCG(seed, 0))
	t.Logf("seed %d", seed)
	bob := lab.NewPeer(t, lab.Loopback...)
	f := startFollowing(t, lab.NewPeer(t, lab.FixedLoopback(t)...), bob, filepath.Join(bob.Dir, "photos"))
	whole := map[[sha256.Size]byte]bool{} // contents that the publisher or the follower's user has written
	know := func(files lab.Sums) {
		for _, sum := range files {
			whole[sum] = true
		}
	}
	know(lab.ReadSums(t, f.from))
	// saved returns the files of the follower without those that are being downloaded. The latter can have the content of
	// an edited file by chance, for example none yet. A new journal is also complete only when it gets its name.
	saved := func() lab.Sums {
		files := lab.ReadSums(t, f.to)
		maps.DeleteFunc(files, func(path string, _ [sha256.Size]byte) bool {
			return strings.HasPrefix(path, filepath.Join(lab.OldVersions, ".new")) || path == filepath.Join(lab.OldVersions, ".journal.new")
		})
		return files
	}
	had := saved()
	mine := lab.Sums{}
	f.daemon.End(t, os.Kill)
	updateMax := 300 * time.Millisecond // from the start of the daemon
	for kill := range kills {
		f.changeSome(t, random, kill)
		know(lab.ReadSums(t, f.from))
		f.ann.Must(t, "add", "--watch", f.from)
		if random.IntN(4) == 0 { // the follower's user edits a file
			files := current(had)
			path := slices.Sorted(maps.Keys(files))[random.IntN(len(files))]
			lab.WriteRandom(t, filepath.Join(f.to, path), 10*lab.KiB, fmt.Sprint("mine ", kill))
			now := saved()
			whole[now[path]] = true
			mine[path] = now[path]
			if !containsSum(now, had[path]) {
				delete(had, path) // the user has destroyed it
			}
		}
		began := time.Now()
		f.daemon = f.bob.Serve(t, "daemon")
		if kill%10 == 9 {
			f.agreeExcept(t, mine)
			updateMax = time.Since(began)
		} else {
			lab.Pause(t.Context(), time.Until(began)+time.Duration(random.Int64N(int64(updateMax))))
		}
		f.daemon.End(t, os.Kill)

		now := saved()
		for path, sum := range had {
			if !containsSum(now, sum) {
				t.Fatalf("kill %d: the content of %s is lost", kill, path)
			}
		}
		for path, sum := range now {
			if !whole[sum] {
				t.Fatalf("kill %d: %s is incomplete", kill, path)
			}
		}
		for path, sum := range mine {
			if now[path] != sum {
				t.Fatalf("kill %d: the edited file %s was changed", kill, path)
			}
		}
		had = now
	}
	f.daemon = f.bob.Serve(t, "daemon")
	f.agreeExcept(t, mine)
}

func containsSum(files lab.Sums, sum [sha256.Size]byte) bool {
	for _, other := range files {
		if other == sum {
			return true
		}
	}
	return false
}

// changeSome changes, renames, creates and deletes a few files of the publisher.
func (f *following) changeSome(t testing.TB, random *rand.Rand, round int) {
	t.Helper()
	for i := range 1 + random.IntN(6) {
		paths := slices.Sorted(maps.Keys(lab.ReadSums(t, f.from)))
		path := filepath.Join(f.from, paths[random.IntN(len(paths))])
		name := fmt.Sprintf("%d-%d.jpg", round, i)
		size := random.Int64N(600 * lab.KiB)
		var err error
		switch op := random.IntN(10); {
		case op < 4:
			lab.WriteRandom(t, path, size, name)
		case op < 7 || len(paths) < 12:
			f.write(t, filepath.Join(fmt.Sprintf("d%d", random.IntN(5)), name), size, name)
		case op < 9:
			err = os.Rename(path, filepath.Join(f.from, name))
		default:
			err = os.Remove(path)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// agreeExcept waits until the followed directory is as the publisher has it, except for edited files and the
// versions that are saved beside them.
func (f *following) agreeExcept(t testing.TB, edited lab.Sums) {
	t.Helper()
	for deadline := time.Now().Add(lab.CommandMax); ; lab.Pause(t.Context(), 10*time.Millisecond) {
		differ := lab.DifferentFiles(lab.ReadSums(t, f.from), current(lab.ReadSums(t, f.to)))
		differ = slices.DeleteFunc(differ, func(path string) bool {
			_, mine := edited[path]
			return mine || strings.Contains(path, " (")
		})
		if len(differ) == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("these files differ: %q\nfollow: %v\n%s", differ, f.bob.Run(t, "follow").Events, f.daemon.Stderr)
		}
	}
}

// TestFollowerWaitsForItsDisk makes the disk of a followed directory full, read-only and absent while the
// publisher changes files. The follower must report the reason, keep all files, and continue when the disk is
// usable again.
func TestFollowerWaitsForItsDisk(t *testing.T) {
	t.Parallel()
	run := func(t *testing.T, args ...string) {
		t.Helper()
		var out []byte
		var err error
		for deadline := time.Now().Add(lab.CommandMax); time.Now().Before(deadline); lab.Pause(t.Context(), lab.LookEvery) { // it may be busy for a moment
			out, err = exec.Command(args[0], args[1:]...).CombinedOutput()
			if err == nil {
				return
			}
		}
		t.Fatalf("%v: %v: %s", args, err, out)
	}
	for _, row := range []struct {
		name, problem string
		home          bool // the data directory is on the same disk
		fault         func(t *testing.T, disk string) (repair func())
	}{
		{"full", "no space", false, lab.FillDisk},
		{"full with the data directory", "no space", true, lab.FillDisk},
		{"read-only", "read-only", false, func(t *testing.T, disk string) func() {
			run(t, "mount", "-o", "remount,ro", disk)
			return func() { run(t, "mount", "-o", "remount,rw", disk) }
		}},
		{"absent", "not mounted", false, func(t *testing.T, disk string) func() {
			away := t.TempDir()
			run(t, "mount", "--bind", disk, away) // keeps the files of a tmpfs
			t.Cleanup(func() { exec.Command("umount", away).Run() })
			run(t, "umount", disk)
			return func() {
				if left, err := os.ReadDir(disk); err != nil || len(left) > 0 {
					t.Errorf("the empty mount point has got %v, %v", left, err)
				}
				run(t, "mount", "--bind", away, disk)
			}
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			disk := lab.SmallDisk(t, "tmpfs", 64)
			bob := lab.NewPeer(t, lab.Loopback...)
			if row.home {
				bob.Home = filepath.Join(disk, "home")
			}
			f := startFollowing(t, lab.NewPeer(t, lab.FixedLoopback(t)...), bob, filepath.Join(disk, "photos"))
			before := lab.ReadSums(t, f.to)
			repair := row.fault(t, disk)
			f.write(t, "d1/1.jpg", 3*lab.MiB, "changed")
			f.write(t, "d1/new.jpg", 3*lab.MiB, "new")
			if err := os.Remove(filepath.Join(f.from, "d2", "5.jpg")); err != nil {
				t.Fatal(err)
			}
			awaitFollowState(t, bob, f.to, "waiting", row.problem, followMax)
			repair()
			now := lab.ReadSums(t, f.to)
			for path, sum := range before {
				if !containsSum(now, sum) && !containsSum(lab.ReadSums(t, f.to), sum) { // the follower may have moved it meanwhile
					t.Errorf("the content of %s is lost", path)
				}
			}
			t.Logf("updated %v after the repair", f.agree(t, f.to, lab.CommandMax).Round(time.Millisecond))
			awaitFollowState(t, bob, f.to, "current", "", followMax)
		})
	}
}

// TestRestoredPublisherDoesNotRevertFollowers restores the files and the data directory of a publisher from an
// old copy. The follower must ask before it goes back.
func TestRestoredPublisherDoesNotRevertFollowers(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name string
		edit bool // the publisher's user edits a file before the follower notices
	}{{"unchanged", false}, {"edited", true}} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			bob := lab.NewPeer(t, lab.Loopback...)
			f := startFollowing(t, lab.NewPeer(t, lab.FixedLoopback(t)...), bob, filepath.Join(bob.Dir, "photos"))
			backup := t.TempDir()
			f.publisher.End(t, syscall.SIGTERM)
			for name, dir := range map[string]string{"home": f.ann.Home, "photos": f.from} {
				if err := os.CopyFS(filepath.Join(backup, name), os.DirFS(dir)); err != nil {
					t.Fatal(err)
				}
			}
			if err := os.Chmod(filepath.Join(backup, "home", "identity.key"), 0o600); err != nil {
				t.Fatal(err)
			}
			f.startPublisher(t)
			f.write(t, "d1/1.jpg", 10*lab.KiB, "newer")
			f.write(t, "d1/new.jpg", 10*lab.KiB, "new")
			f.ann.Must(t, "add", "--watch", f.from)
			f.follow(t, bob, f.to) // checks again, because the connection has ended
			f.agree(t, f.to, followMax)
			newer := lab.ReadSums(t, f.from)

			f.daemon.End(t, syscall.SIGTERM)
			f.publisher.End(t, syscall.SIGTERM)
			for name, dir := range map[string]string{"home": f.ann.Home, "photos": f.from} {
				err := os.RemoveAll(dir)
				if err = errors.Join(err, os.Rename(filepath.Join(backup, name), dir)); err != nil {
					t.Fatal(err)
				}
			}
			f.startPublisher(t)
			if row.edit {
				f.write(t, "d2/2.jpg", 10*lab.KiB, "edited after the backup")
				f.ann.Must(t, "add", "--watch", f.from)
			}
			f.daemon = bob.Serve(t, "daemon")
			awaitFollowState(t, bob, f.to, "asking", "backup", followMax)
			if differ := lab.DifferentFiles(newer, current(lab.ReadSums(t, f.to))); len(differ) > 0 {
				t.Errorf("the follower has changed %q without a question", differ)
			}
			bob.Must(t, "follow", "--accept", f.to)
			f.agree(t, f.to, followMax)
		})
	}
}
