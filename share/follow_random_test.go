package share

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/follow"
)

// randomEdits changes a directory at random.
type randomEdits struct {
	*rand.Rand
	dir  string
	made int
	past []string // earlier contents, which may be written again
	// touched has the paths that were changed.
	touched map[string]bool
}

func (r *randomEdits) step(t *testing.T) (destroyed []string) {
	t.Helper()
	files := readFollowed(t, r.dir)
	maps.DeleteFunc(files, func(path, _ string) bool { return strings.HasPrefix(path, "old/") })
	paths := slices.Sorted(maps.Keys(files))
	name := func() string {
		n := string(rune('a' + r.IntN(6)))
		if r.IntN(4) == 0 && runtime.GOOS != "windows" { // where both spellings would be one file
			n = strings.ToUpper(n)
		}
		for r.IntN(3) == 0 {
			n = string(rune('a'+r.IntN(6))) + "/" + n
		}
		return n
	}
	write := func(path string) {
		r.made++
		text := fmt.Sprintf("%s %d;", filepath.Base(r.dir), r.made)
		if len(r.past) > 0 && r.IntN(3) == 0 { // go back to an earlier content
			text = r.past[r.IntN(len(r.past))]
		}
		at := filepath.Join(r.dir, path)
		if os.MkdirAll(filepath.Dir(at), 0o755) == nil && os.WriteFile(at, []byte(text), 0o644) == nil {
			r.touched[path] = true
		}
	}
	pick := func() string { return paths[r.IntN(len(paths))] }
	switch op := r.IntN(10); {
	case len(paths) == 0 || op < 4:
		path := name()
		if old, there := files[path]; there {
			destroyed = append(destroyed, old)
		}
		write(path)
	case op < 6:
		path := pick()
		destroyed = append(destroyed, files[path])
		write(path)
	case op == 6: // a directory becomes a file, or a file a directory
		path := name()
		above := path
		for above != "." {
			if info, err := os.Lstat(filepath.Join(r.dir, above)); err == nil && (!info.IsDir() || above == path) {
				break
			}
			above = filepath.ToSlash(filepath.Dir(above))
		}
		if above != "." {
			for old, text := range files {
				if old == above || strings.HasPrefix(old, above+"/") {
					destroyed = append(destroyed, text)
					r.touched[old] = true
				}
			}
			if err := os.RemoveAll(filepath.Join(r.dir, above)); err != nil {
				t.Fatal(err)
			}
		}
		write(path)
	case op < 8:
		path := pick()
		if os.Remove(filepath.Join(r.dir, path)) == nil {
			destroyed = append(destroyed, files[path])
			r.touched[path] = true
		}
	default:
		from, to := pick(), name()
		if old, there := files[to]; there {
			destroyed = append(destroyed, old)
		}
		at := filepath.Join(r.dir, to)
		if os.MkdirAll(filepath.Dir(at), 0o755) == nil && os.Rename(filepath.Join(r.dir, from), at) == nil {
			r.touched[from] = true
			r.touched[to] = true
		}
	}
	return destroyed
}

// TestFollowLosesNothing makes random changes on both sides, and interrupts updates at random moments. Each
// content that was ever in the followed directory must still exist there, unless the follower's user has
// destroyed it, or it was one of too many old versions of a file. Files that the follower's user has not touched must
// be as the publisher has them.
func TestFollowLosesNothing(t *testing.T) {
	t.Parallel()
	steps := testset.Count(60, 400, 10_000)
	if testing.Short() { // for the race detector
		steps = 200
	}
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			simulateFollowing(t, func(t *testing.T, f *following) { loseNothing(t, f, seed, steps/4) })
		})
	}
}

// oldVersionsMax is the number of old versions that package placing keeps of one file and day.
const oldVersionsMax = 5

// interruptUpdate cancels an update after a real time, because its work takes no virtual time.
func (f *following) interruptUpdate(after time.Duration) {
	ctx, cancel := context.WithCancel(f.t.Context())
	go func() {
		f.clock.Await(after)
		cancel()
	}()

	f.update(ctx)
	<-ctx.Done()
}

func loseNothing(t *testing.T, f *following, seed uint64, steps int) {
	random := rand.New(rand.NewPCG(seed, 1))
	ann := &randomEdits{Rand: random, dir: f.from, touched: map[string]bool{}}
	bob := &randomEdits{Rand: random, dir: f.to, touched: map[string]bool{}}
	f.write(f.from, tree{"a": "first a;", "b": "first b;"})
	f.update(t.Context())
	must := map[string]int{}
	crowded := "" // the old versions of the files that have so many that the next update may delete one
	for step := 0; step < steps; {
		for range 1 + random.IntN(8) {
			step++
			if random.IntN(3) > 0 {
				ann.step(t)
				continue
			}
			for _, text := range bob.step(t) {
				must[text] = -1 // the user has destroyed it, and may have had the only copy
			}
		}
		if random.IntN(3) == 0 {
			f.interruptUpdate(time.Duration(random.IntN(20)) * time.Millisecond)
		}
		if question, asks := errors.AsType[*follow.Question](f.update(t.Context())); asks {
			question.Accept(&f.record)
			if err := f.update(t.Context()); errors.As(err, &question) {
				t.Fatalf("seed %d, step %d: the answer leads to another question: %v", seed, step, err)
			}
		}
		theirs, mine := readFollowed(t, f.from), readFollowed(t, f.to)
		for _, text := range theirs {
			ann.past = append(ann.past, text)
		}
		ann.past = ann.past[max(0, len(ann.past)-50):]
		all := ""
		for _, text := range mine {
			all += text
		}
		for text, state := range must {
			if state <= 0 || strings.Contains(all, text) {
				continue
			}
			if !strings.Contains(crowded, text) {
				t.Fatalf("seed %d, step %d: %q is lost", seed, step, text)
			}
			delete(must, text)
		}
		crowded = ""
		for path, text := range mine {
			if old := strings.HasPrefix(path, "old/"); !old && must[text] == 0 {
				must[text] = 1
			} else if old && strings.Count(text, ";") >= oldVersionsMax {
				crowded += text
			}
		}
		for path, text := range theirs {
			if !bob.touched[path] && mine[path] != text && !blocked(bob.touched, path) {
				t.Fatalf("seed %d, step %d: %s has %q here, and %q at the publisher", seed, step, path, mine[path], text)
			}
		}
		for path := range mine {
			if _, there := theirs[path]; !there && !bob.touched[path] && !strings.HasPrefix(path, "old/") && !strings.Contains(path, " (") {
				t.Fatalf("seed %d, step %d: %s is still here", seed, step, path)
			}
		}
	}
}

// blocked reports whether the user has made a file where the path needs a directory, or the other way round.
func blocked(touched map[string]bool, path string) bool {
	for other := range touched {
		if strings.HasPrefix(path, other+"/") || strings.HasPrefix(other, path+"/") {
			return true
		}
	}
	return false
}
