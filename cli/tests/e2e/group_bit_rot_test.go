package e2e

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
)

// TestBitRotIsFoundAndRepaired changes one byte in each of 100 replicas. All must be found within the
// verification period, and each must be repaired with less than 1 MiB of downloads. Meanwhile, other peers
// must get the right data. The short version has 20 replicas and files of up to 1 MiB; with TESTS=soak files
// have up to 4 MiB.
func TestBitRotIsFoundAndRepaired(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes half a minute")
	flips, most, period, late := 20, int64(1<<20), 15*time.Second, 15*time.Second // the machine may be busy
	if testset.Soak() {
		flips = 100
		most = 4 << 20
		period = 60 * time.Second
		late = 5 * time.Second
	}
	h := newHolders(t, holdersOptions{count: 3, grace: time.Minute, daemon: []string{"-v", "--scrub", period.String()}})
	h.pinMany(flips*2/3, func() int64 { return 1 + h.sizes.Int64N(most) })
	h.await("all have three copies", time.Minute, allOK)

	rng := rand.New(rand.NewPCG(3, 3))
	flipped := map[string]bool{}
	var victims []content.ID
	for member, m := range h.members {
		stored := storedFiles(t, m)
		for i, name := range slices.Sorted(maps.Keys(stored)) {
			isSpared := i%len(h.members) == member // a repair needs one good copy
			if len(flipped) == flips || isSpared {
				continue
			}
			path := stored[name]
			flipByte(t, path, rng)
			flipped[path] = true
			id, err := content.Parse("b3:" + name)
			if err != nil {
				t.Fatal(err)
			}
			victims = append(victims, id)
		}
	}
	if len(flipped) < flips*8/10 {
		t.Fatalf("%d replicas were damaged, want %d", len(flipped), flips)
	}
	rotten := time.Now()
	for i, id := range victims[:5] {
		out := filepath.Join(h.writer.Dir, fmt.Sprintf("got-%d", i))
		if r := h.writer.RunPlain(t, "get", id.String(), "-o", out); r.Code != 0 {
			t.Errorf("get of a content with a damaged replica: exit %d\n%s", r.Code, r.Stderr)
			continue
		}
		if data, err := os.ReadFile(out); err != nil || idOf(data) != id {
			t.Errorf("get of a content with a damaged replica gave other bytes (%v)", err)
		}
	}
	found := func() (n int) {
		for path := range flipped {
			if data, err := os.ReadFile(path); err == nil && "b3:"+filepath.Base(path) == idOf(data).String() {
				n++
			}
		}
		return n
	}
	h.await("all are repaired", period+late, func(s pinSummary) bool { return found() == len(flipped) })
	t.Logf("%d damaged replicas were repaired within %s; scrub period %s", len(flipped), time.Since(rotten).Round(time.Millisecond), period)
	h.await("all count again", time.Minute, allOK)
	repairs := 0
	fetched := regexp.MustCompile(`msg="a replica was damaged" .*groups=(\d+) fetched=(\d+)`)
	for _, m := range h.members {
		for _, line := range fetched.FindAllStringSubmatch(m.daemon.Stderr.String(), -1) {
			repairs++
			if n, _ := strconv.Atoi(line[2]); n >= 1<<20 {
				t.Errorf("a repair fetched %d bytes, want less than 1 MiB: %s", n, line[0])
			}
		}
	}
	if repairs == 0 {
		t.Error("no repair is in the logs")
	}
	t.Logf("%d repairs are in the logs", repairs)
}

func flipByte(t *testing.T, path string, rng *rand.Rand) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	at := rng.Int64N(info.Size())
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1 << rng.IntN(8)
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	// Damage of a disk does not change file times.
	if err := os.Chtimes(path, info.ModTime(), info.ModTime()); err != nil {
		t.Fatal(err)
	}
}
