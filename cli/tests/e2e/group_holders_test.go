package e2e

import (
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
)

// holders is a group whose members keep copies, and a writer that keeps none. All are daemons, in separate
// namespaces if possible, otherwise on loopback. They use neither the DHT nor the local network.
type holders struct {
	t       testing.TB
	members []*member
	writer  *member
	use     *control.Client // connected to the writer
	made    int
	sizes   *rand.Rand
	killed  []*member // their copies are lost

	mu   sync.Mutex
	pins map[string]pinnedFile // guarded by mu: pins that must exist, by name
}

type pinnedFile struct {
	id   content.ID
	size int64
	path string
}

// holdersOptions contains the options of newHolders.
type holdersOptions struct {
	count    int
	grace    time.Duration
	daemon   []string           // flags for the members' daemons
	create   []string           // flags for group create and group join
	netns    bool               // use namespaces if possible
	homes    map[int]string     // data directories of members that don't use the default
	capacity func(i int) string // "" for the default
}

func newHolders(t testing.TB, o holdersOptions) *holders {
	t.Helper()
	h := &holders{t: t, sizes: rand.New(rand.NewPCG(1, 2)), pins: map[string]pinnedFile{}}
	var nets []string
	if o.netns {
		nets = lab.NewNetwork(t).LANOf(o.count+1, "198.19."+fmt.Sprint(os.Getpid()%256)+".%d/24")
	}
	flags := func(i int) []string {
		if o.netns {
			return []string{"--no-lan", "--no-dht", "--listen", fmt.Sprintf("/ip4/198.19.%d.%d/tcp/4001", os.Getpid()%256, i+1)}
		}
		return append([]string{"--no-dht"}, lab.FixedLoopback(t)...)
	}
	begin := func(i int, extra ...string) *member {
		m := &member{Peer: lab.NewPeer(t, append(flags(i), extra...)...)}
		if o.homes[i] != "" && i < o.count {
			m.Home = o.homes[i]
		}
		if o.netns {
			m.Netns = nets[i]
		}
		m.start(t)
		return m
	}
	h.writer = begin(o.count)
	for i := range o.count {
		m := begin(i, append([]string{"--log-level", "info"}, o.daemon...)...) // for the method logs
		join := slices.Clone(o.create)
		if o.capacity != nil && o.capacity(i) != "" {
			join = append(join, "--capacity", o.capacity(i))
		}
		if i == 0 {
			m.group(t, append([]string{"create", "office", "--grace", o.grace.String()}, join...)...)
		} else {
			role := "voter"
			if i >= 5 {
				role = "storage"
			}
			token := h.members[0].group(t, "invite", "--role", role).Text("token")
			m.group(t, append([]string{"join", token}, join...)...)
		}
		h.members = append(h.members, m)
	}
	h.writer.group(t, "join", h.members[0].group(t, "invite", "--role", "writer").Text("token"), "--no-store")
	voters := min(o.count, 5)
	voters -= 1 - voters%2
	awaitGroup(t, h.members[0], "its voters", func(g lab.Event) bool { return int(g.Number("voters_up")) == voters })
	var err error
	h.use, err = control.Connect(t.Context(), h.writer.Home)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.use.Close)
	return h
}

// size returns a random file size; most files are small.
func (h *holders) size() int64 {
	switch n := h.sizes.IntN(100); {
	case n < 70:
		return 1 + h.sizes.Int64N(16<<10)
	case n < 98:
		return 1 + h.sizes.Int64N(300<<10)
	default:
		return 1 + h.sizes.Int64N(3<<20)
	}
}

// pin creates a random file on the writer and pins it. The test expects the pin to remain.
func (h *holders) pin(ctx context.Context, size int64) (string, error) {
	name, p, err := h.pinNew(ctx, size)
	if err == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.pins[name] = p
	}
	return name, err
}

func (h *holders) pinNew(ctx context.Context, size int64) (string, pinnedFile, error) {
	h.mu.Lock()
	h.made++
	name := fmt.Sprintf("file-%05d", h.made)
	seed := uint64(h.made)
	h.mu.Unlock()
	path := filepath.Join(h.writer.Dir, name)
	data := make([]byte, size)
	rng := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)})
	rng.Read(data)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		return "", pinnedFile{}, err
	}
	done, err := h.use.Pin(ctx, groups.PinRequest{What: path}, func(api.Event) {})
	if err != nil {
		return "", pinnedFile{}, err
	}
	return name, pinnedFile{done.ID, size, path}, nil
}

func (h *holders) unpin(ctx context.Context, name string) error {
	h.mu.Lock()
	p := h.pins[name]
	delete(h.pins, name)
	h.mu.Unlock()
	_, err := h.use.Unpin(ctx, groups.PinRequest{What: name})
	os.Remove(p.path)
	return err
}

// pinMany pins count files, several at a time.
func (h *holders) pinMany(count int, size func() int64) {
	h.t.Helper()
	work := make(chan int64)
	var pinning sync.WaitGroup
	for range 8 {
		pinning.Go(func() {
			for s := range work {
				if _, err := h.pin(h.t.Context(), s); err != nil {
					h.t.Errorf("pin: %v", err)
				}
			}
		})
	}
	for range count {
		work <- size()
	}
	close(work)
	pinning.Wait()
}

// pinSummary summarizes the state of all pins as the group reports it.
type pinSummary struct {
	ok, all int
	least   int // copies of the pin that has the fewest, with those of running members that have not reported for a while
	worst   groups.PinLine
	lines   map[content.ID]groups.PinLine
}

// summarize requests the pins of the test from the writer's daemon.
func (h *holders) summarize() (s pinSummary, err error) {
	ctx, cancel := context.WithTimeout(h.t.Context(), 20*time.Second)
	defer cancel()
	h.mu.Lock()
	mine := map[content.ID]bool{}
	for _, p := range h.pins {
		mine[p.id] = true
	}
	h.mu.Unlock()
	s.least = 1 << 30
	s.lines = map[content.ID]groups.PinLine{}
	for p, err := range h.use.Pins(ctx, url.Values{"fresh": {"true"}}) {
		if err != nil {
			return s, err
		}
		s.lines[p.ID] = p
		if !mine[p.ID] {
			continue
		}
		s.all++
		if p.Health == "ok" {
			s.ok++
		} else {
			s.worst = p
		}
		copies := len(p.Copies) + len(p.Unknown)
		for _, id := range p.Absent {
			if !slices.ContainsFunc(h.killed, func(m *member) bool { return m.id == string(id) }) {
				copies++
			}
		}
		s.least = min(s.least, copies)
	}
	return s, nil
}

// await polls until the state of the pins satisfies done. It returns the time that this took, and the lowest
// number of copies that it saw.
func (h *holders) await(what string, atMost time.Duration, done func(pinSummary) bool) (took time.Duration, least int) {
	h.t.Helper()
	start := time.Now()
	least = 1 << 30
	var last pinSummary
	var failed error
	for time.Since(start) < atMost {
		s, err := h.summarize()
		failed = err
		if err == nil {
			last = s
			least = min(least, s.least)
			if done(s) {
				return time.Since(start), least
			}
		}
		select {
		case <-time.After(400 * time.Millisecond): // there is no event to wait for
		case <-h.t.Context().Done():
			h.t.Fatal(h.t.Context().Err())
		}
	}
	h.t.Fatalf("waited %s in vain until %s: %d of %d are ok, as %+v (%v)%s", atMost, what, last.ok, last.all, last.worst, failed, h.logs())
	return 0, 0
}

func (h *holders) logs() (text string) {
	for i, m := range h.members {
		log := m.daemon.Stderr.String()
		text += fmt.Sprintf("\nmember %d %s:\n%s", i, m.id, log[max(0, len(log)-2000):])
	}
	return text
}

func allOK(s pinSummary) bool { return s.ok == s.all }

// awaitStores waits until the disks of the members contain exactly the copies that the group reports, and each pin has
// this number of them. It ignores stopped members.
func (h *holders) awaitStores(copies int) {
	h.t.Helper()
	var wrong []string
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); lab.Pause(h.t.Context(), 200*time.Millisecond) {
		wrong = h.compareStores(copies)
		if len(wrong) == 0 {
			return
		}
	}
	h.t.Errorf("the disks contain other copies than the group reports:\n%s", strings.Join(wrong, "\n"))
}

// compareStores returns the differences between the copies that the group reports and the files on the members' disks. It
// ignores files that are not pinned any more, because members keep these while they have space.
func (h *holders) compareStores(copies int) (wrong []string) {
	h.t.Helper()
	s, err := h.summarize()
	if err != nil {
		return []string{err.Error()}
	}
	differ := func(format string, a ...any) { wrong = append(wrong, fmt.Sprintf(format, a...)) }
	onDisk := map[content.ID]int{}
	for _, m := range h.members {
		for name, path := range storedFiles(h.t, m) {
			data, err := os.ReadFile(path)
			if err != nil { // deleted meanwhile
				differ("%v", err)
				continue
			}
			id := idOf(data)
			if id.Hex() != name {
				h.t.Errorf("%s has %s at %s", m.id, id, path)
			}
			if _, pinned := s.lines[id]; !pinned {
				continue
			}
			onDisk[id]++
			if !slices.ContainsFunc(s.lines[id].Copies, func(c groups.PinCopy) bool { return string(c.Peer) == m.id }) {
				differ("%s has a copy of %s that the group does not count: %+v", m.id, id.Short(), s.lines[id])
			}
		}
	}
	for id, p := range s.lines {
		if onDisk[id] != copies {
			differ("%s has %d copies on disks, want %d; the group says %d", p.Name, onDisk[id], copies, len(p.Copies))
		}
	}
	return wrong
}

// idOf returns the content ID of data.
func idOf(data []byte) content.ID {
	if len(data) <= content.GroupSize {
		return content.Root(data)
	}
	o := content.NewOutboard(int64(len(data)))
	for i := range o.Groups() {
		at := i * content.GroupSize
		o.SetGroup(i, data[at:min(int64(len(data)), at+content.GroupSize)])
	}
	return o.ID()
}

// storedFiles returns the complete files in a member's store, by name.
func storedFiles(t testing.TB, m *member) map[string]string {
	t.Helper()
	files := map[string]string{}
	root := filepath.Join(m.Home, "store")
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			if d != nil && d.Name() == "new" {
				return fs.SkipDir
			}
			return err
		}
		files[d.Name()] = path
		return nil
	})
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return files
}

// storeBytes returns the disk space of a member's store, including incomplete files.
// It lists all files before it measures one, so that it never counts both a deleted file and the one that has got its room.
func storeBytes(m *member) (n int64) {
	var paths []string
	filepath.WalkDir(filepath.Join(m.Home, "store"), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			paths = append(paths, path)
		}
		return nil
	})
	for _, path := range paths {
		if info, err := os.Lstat(path); err == nil {
			n += info.Size()
		}
	}
	return n
}

// leader returns the member that is the leader.
func (h *holders) leader() *member {
	h.t.Helper()
	id := awaitGroup(h.t, h.writer, "a leader", func(g lab.Event) bool { return g.Text("leader") != "" }).Text("leader")
	for _, m := range h.members {
		if m.id == id {
			return m
		}
	}
	h.t.Fatalf("%s leads, and is no member of the test", id)
	return nil
}

// churn pins and unpins files until stop is called. stop returns the numbers of both.
func (h *holders) churn() (stop func() (pins, unpins int)) {
	ctx, cancel := context.WithCancel(h.t.Context())
	var pins, unpins int
	var working sync.WaitGroup
	working.Go(func() {
		var mine []string
		rng := rand.New(rand.NewPCG(7, 7))
		for ctx.Err() == nil {
			if len(mine) > 20 || (len(mine) > 0 && rng.IntN(3) == 0) {
				i := rng.IntN(len(mine))
				if h.unpin(ctx, mine[i]) == nil {
					unpins++
				}
				mine = slices.Delete(mine, i, i+1)
				continue
			}
			short, done := context.WithTimeout(ctx, 10*time.Second)
			name, _, err := h.pinNew(short, 1+rng.Int64N(50<<10))
			done()
			if err == nil {
				pins++
				mine = append(mine, name)
			}
			lab.Pause(ctx, time.Duration(testset.Count(0, 250, 50))*time.Millisecond) // a normal client, not a flood
		}
	})
	return func() (int, int) {
		cancel()
		working.Wait()
		return pins, unpins
	}
}
