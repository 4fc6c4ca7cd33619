package index

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// TestRandomHistories lets two to five devices live through edits, moves, wrong clocks, long absences, kills, restored
// backups and forgotten deletions. Whenever they have all met:
//
//  1. each content that no person has replaced or deleted is in the folder,
//  2. all folders are equal,
//  3. more exchanges change nothing, and
//  4. no file has come back that was deleted while all agreed.
func TestRandomHistories(t *testing.T) {
	seeds := 6
	steps := 2000
	switch os.Getenv("TESTS") {
	case "long":
		seeds = 4
		steps = 10_000
	case "soak":
		seeds = 200
		steps = 10_000
	}
	for seed := range uint64(seeds) {
		w := &world{Rand: rand.New(rand.NewPCG(seed, 7)), alive: map[content.ID]bool{}, dead: map[content.ID]bool{}}
		if err := w.liveThrough(steps); err != nil {
			t.Errorf("seed %d, step %d: %v", seed, w.now, err)
		}
	}
}

type world struct {
	*rand.Rand
	devices []*device
	backups []*device // of the first device; the others must remember what it forgets
	now     int64
	alive   map[content.ID]bool // contents that no person has replaced or deleted
	dead    map[content.ID]bool // contents that were deleted while all devices agreed
}

type tree = map[names.Path]content.ID

type device struct {
	*Index
	clockError, awayUntil int64
	disk, here            tree // here: what was on the disk when the device last looked
	times                 map[names.Path]int64
	old                   map[content.ID]bool
}

func sortPaths[V any](m map[names.Path]V) []names.Path { return slices.Sorted(maps.Keys(m)) }

func pickOne[T any](w *world, list []T) T { return list[w.IntN(len(list))] }

func (d *device) clone() *device {
	c := *d
	x := New(d.Run)
	x.Known = maps.Clone(d.Known)
	x.Forgot = maps.Clone(d.Forgot)
	for p, v := range d.All() {
		x.Put(p, v)
	}
	c.Index = x
	c.disk = maps.Clone(d.disk)
	c.here = maps.Clone(d.here)
	c.times = maps.Clone(d.times)
	c.old = maps.Clone(d.old)
	return &c
}

func (w *world) liveThrough(steps int) error {
	for range 2 + w.IntN(4) {
		w.devices = append(w.devices, &device{Index: New(w.Uint64()), clockError: w.Int64N(2001), disk: tree{}, here: tree{},
			times: map[names.Path]int64{}, old: map[content.ID]bool{}})
	}
	for w.now = 1; w.now <= int64(steps); w.now++ {
		switch d, k := pickOne(w, w.devices), w.IntN(100); {
		case k < 25:
			w.actAsPerson(d)
		case k < 45:
			d.scanDisk()
		case k < 85:
			w.meetDevice(d, pickOne(w, w.devices))
		case k < 87:
			d.awayUntil = w.now + w.Int64N(1500)
		case k < 90:
			d.ForgetDeletions(1 << 62)
		case k < 92:
			d.Run = w.Uint64()
		case k == 92 && w.IntN(8) == 0:
			w.devices[0].scanDisk()
			w.backups = append(w.backups, w.devices[0].clone())
		case k == 93 && w.IntN(8) == 0 && len(w.backups) > 0:
			w.restoreBackup()
		case k == 94 && w.IntN(10) == 0:
			if err := w.settleAndCheck(); err != nil {
				return err
			}
			w.deletePermanently(d)
		}
	}
	return w.settleAndCheck()
}

func (w *world) meetDevice(d, other *device) {
	if d == other || max(d.awayUntil, other.awayUntil) > w.now {
		return
	}
	other.scanDisk()
	news := other.NewsFor(d.Known, d.Digest)
	if third := pickOne(w, w.devices); w.IntN(8) == 0 && third.awayUntil <= w.now { // its news overtake the first ones
		d.Learn(third.NewsFor(d.Known, d.Digest))
	}
	if w.IntN(4) > 0 {
		d.scanDisk()
	}
	d.Learn(news)
	changes := 1 << 30
	if w.IntN(5) == 0 {
		changes = w.IntN(3) // then the device is killed
	}
	d.applyIndex([]*device{d, other}, changes)
}

func (w *world) restoreBackup() {
	lost := w.devices[0]
	for _, id := range lost.disk {
		delete(w.alive, id)
	}
	for id := range lost.old { // others may wait for it
		delete(w.alive, id)
	}
	for _, v := range lost.All() {
		delete(w.alive, v.ID)
	}
	clear(w.dead) // the deletions may not have left the device
	w.devices[0] = pickOne(w, w.backups).clone()
	w.devices[0].Run = w.Uint64()
}

func (w *world) deletePermanently(d *device) {
	if len(d.disk) == 0 {
		return
	}
	if id := d.disk[pickOne(w, sortPaths(d.disk))]; IsFile(id) {
		maps.DeleteFunc(d.disk, func(_ names.Path, other content.ID) bool { return other == id })
		delete(w.alive, id)
		w.dead[id] = true
		d.scanDisk()
	}
}

var usualPaths = []names.Path{"a.txt", "b", "c", "d", "d/a", "d/b", "e/a", "e/f/g", "e/f"}

// actAsPerson saves, deletes, moves, copies or restores a file, or deletes a directory.
func (w *world) actAsPerson(d *device) {
	p, to := pickOne(w, usualPaths), pickOne(w, usualPaths)
	if len(d.disk) > 0 && w.IntN(3) > 0 {
		p = pickOne(w, sortPaths(d.disk))
	}
	switch id, k := d.disk[p], w.IntN(12); {
	case id == Dir && k < 9:
	case id == Dir || (!id.IsZero() && k >= 6 && k < 8):
		for q, gone := range d.disk {
			if q == p || strings.HasPrefix(string(q), string(p)+"/") {
				delete(w.alive, gone)
				delete(d.disk, q)
			}
		}
	case id.IsZero() || k < 6:
		id = content.Root(fmt.Append(nil, w.now))
		if w.saveFile(d, p, id) {
			w.alive[id] = true
		}
	case k < 10:
		delete(d.disk, p)
		if !w.saveFile(d, to, id) {
			d.disk[p] = id
		}
	case k == 10:
		w.saveFile(d, to, id)
	case len(d.old) > 0:
		w.saveFile(d, p, pickOne(w, slices.SortedFunc(maps.Keys(d.old), func(a, b content.ID) int { return slices.Compare(a[:], b[:]) })))
	}
}

func (w *world) saveFile(d *device, p names.Path, id content.ID) bool {
	for dir := Parent(p); dir != "."; dir = Parent(dir) {
		if IsFile(d.disk[dir]) {
			return false
		}
	}
	if d.disk[p] == Dir {
		return false
	}
	for dir := Parent(p); dir != "."; dir = Parent(dir) {
		d.disk[dir] = Dir
	}
	if d.disk[p] != id {
		delete(w.alive, d.disk[p])
	}
	delete(w.dead, id)
	d.disk[p] = id
	d.times[p] = w.now + d.clockError
	return true
}

func (d *device) scanDisk() {
	deleted := slices.DeleteFunc(sortPaths(d.here), func(p names.Path) bool { return !d.disk[p].IsZero() })
	for _, p := range append(deleted, sortPaths(d.disk)...) {
		if d.disk[p] != d.here[p] {
			d.Edit(p, Version{ID: d.disk[p], Was: d.here[p], Time: d.times[p]})
		}
	}
	d.here = maps.Clone(d.disk)
	d.RestoreParents()
}

// applyIndex makes the disk like the index, with at most the given number of changes. It returns the paths whose content none of
// the sources has.
func (d *device) applyIndex(sources []*device, changes int) (missing []names.Path) {
	available := map[content.ID]bool{Dir: true}
	for _, s := range sources {
		for _, id := range s.disk {
			available[id] = true
		}
	}
	replace := func(p names.Path, v Version) {
		changes--
		if changes < 0 || d.disk[p] != d.here[p] { // the next scan finds a person's change
			return
		}
		if IsFile(d.disk[p]) {
			d.old[d.disk[p]] = true
		}
		d.disk[p] = v.ID
		d.here[p] = v.ID
		d.times[p] = v.Time
		if v.ID.IsZero() {
			delete(d.disk, p)
			delete(d.here, p)
		}
	}
	filled := map[names.Path]bool{}
	for _, p := range slices.Backward(sortPaths(d.disk)) {
		if id := d.Get(p).ID; (id.IsZero() || IsFile(id) != IsFile(d.disk[p])) && !filled[p] {
			replace(p, Version{})
		}
		filled[Parent(p)] = filled[Parent(p)] || !d.disk[p].IsZero()
	}
	for _, p := range sortPaths(maps.Collect(d.All())) {
		switch v := d.Get(p); {
		case v.ID.IsZero() || v.ID == d.disk[p] || d.disk[p] == Dir || (Parent(p) != "." && d.disk[Parent(p)] != Dir):
		case available[v.ID] || d.old[v.ID]:
			replace(p, v)
		default:
			missing = append(missing, p)
		}
	}
	return missing
}

// settleAndCheck lets all devices meet until nothing changes, and checks the four rules.
func (w *world) settleAndCheck() error {
	for round, before := 0, ""; ; round++ {
		if round > 60 {
			return fmt.Errorf("the devices still change their folders after %d rounds", round)
		}
		var missing []names.Path
		after := ""
		for _, d := range w.devices {
			d.scanDisk()
			for _, other := range w.devices {
				d.Learn(other.NewsFor(d.Known, d.Digest))
			}
			missing = d.applyIndex(w.devices, 1<<30)
			after += fmt.Sprint(len(d.Known), d.Known[d.Run], len(d.disk), len(missing), len(d.Known.Beyond(w.devices[0].Known)), ";")
		}
		last := w.devices[len(w.devices)-1]
		if after == before && len(missing) == 0 {
			break
		}
		if after == before { // nobody has these contents any more
			for _, p := range missing {
				last.Enter(p, Version{ID: last.here[p], Was: last.Get(p).ID, Time: last.times[p]})
			}
		}
		before = after
	}
	present := map[content.ID]bool{}
	for _, id := range w.devices[0].disk {
		present[id] = true
	}
	for i, d := range w.devices {
		if !maps.Equal(d.disk, w.devices[0].disk) {
			return fmt.Errorf("device %d has %q, and device 0 has %q, or their contents differ", i, sortPaths(d.disk), sortPaths(w.devices[0].disk))
		}
	}
	for id := range w.alive {
		if !present[id] {
			return fmt.Errorf("%s is lost", id)
		}
	}
	for id := range w.dead {
		if present[id] {
			return fmt.Errorf("%s has come back", id)
		}
	}
	return nil
}
