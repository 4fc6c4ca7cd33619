package share

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// versionStory has a holder with versions of one large file.
type versionStory struct {
	*testing.T
	sharer, holder *testPeer
	home           string
	stop           func()
	inFolder       bool

	made int
	last content.ID
	kept map[content.ID][]byte // the file, by the ID of the replica
}

const versionSize = 2 << 20

func beginVersionStory(t *testing.T, inFolder bool) *versionStory {
	testset.Slow(t)
	t.Parallel()
	v := &versionStory{T: t, home: t.TempDir(), inFolder: inFolder, kept: map[content.ID][]byte{}}
	v.sharer, _ = startPeer(t, node.Config{})
	v.start()
	return v
}

func (v *versionStory) start() { v.holder, v.stop = startPeer(v.T, node.Config{Dir: v.home}) }

func (v *versionStory) must(err error) {
	v.Helper()
	if err != nil {
		v.Fatal(err)
	}
}

// restart runs a function while the holder is stopped.
func (v *versionStory) restart(meanwhile func() error) {
	v.Helper()
	v.stop()
	v.must(meanwhile())
	v.start()
	v.must(v.holder.lib.store.Recover(v.Context()))
	v.must(v.holder.lib.store.MergeRecovered(v.Context()))
}

func (v *versionStory) catalogPath() string { return filepath.Join(v.home, "catalog.db") }

func (v *versionStory) share(data []byte) report.Share {
	v.made++
	path := v.sharer.write(v.T, fmt.Sprintf("%d/mail.db", v.made), data)
	if v.inFolder {
		path = filepath.Dir(path)
	}
	return v.sharer.add(v.T, path, AddOptions{})
}

func (v *versionStory) pin(data []byte) content.ID {
	s := v.share(data)
	o := v.sharer.from(s)
	o.Previous = v.last
	v.holder.hold(v.T, s.ID, o)
	v.kept[s.ID] = data
	v.last = s.ID
	return s.ID
}

// pinEdits returns versions that differ in 4 KiB each, the oldest first.
func (v *versionStory) pinEdits(count int) (ids []content.ID) {
	data := sharetest.Bytes(versionSize, "first")
	for i := range count {
		data = slices.Clone(data)
		copy(data[(i+1)*100_000:], sharetest.Bytes(4096, fmt.Sprint(i)))
		ids = append(ids, v.pin(data))
	}
	return ids
}

func (v *versionStory) release(id content.ID) {
	v.Helper()
	v.must(v.holder.lib.Release(v.Context(), id))
	delete(v.kept, id)
}

func (v *versionStory) scrub(id content.ID) (Scrubbed, error) {
	return v.holder.lib.Scrub(v.Context(), id, ScrubOptions{Sources: v.sharer.from(report.Share{}).Sources})
}

func (v *versionStory) fileOf(replica content.ID) string {
	id := contentID(v.kept[replica])
	r, _, err := v.holder.lib.catalog.Replicas.GetStored(id)
	v.must(err)
	return fileOfRecord(v.holder.lib, id, r)
}

// mustBeWhole reads each kept version, and checks the records and the used space.
func (v *versionStory) mustBeWhole(sizeMax int64) {
	v.Helper()
	var buf [content.GroupSize]byte
	for id, want := range v.kept {
		if h, ok, err := v.holder.lib.Held(id); !ok || h.Damaged || err != nil {
			v.Fatalf("Held(%s) = %+v, %v, %v, want an intact replica", id, h, ok, err)
		}
		v.must(v.holder.lib.ProveHeld(v.Context(), id))

		f, err := v.holder.lib.store.Open(contentID(want))
		v.must(err)
		for i := range content.GroupCount(f.Size) {
			v.must(f.ReadGroup(i, &buf))
			if !bytes.HasPrefix(want[i*content.GroupSize:], buf[:content.GroupLen(f.Size, i)]) {
				v.Fatalf("chunk group %d of %s differs", i, id)
			}
		}
		v.must(f.Content.Close())
	}

	v.holder.mustBeInOrder(v.T)
	if got := treeSize(v.T, storeDir(v.holder.lib)); got > sizeMax {
		v.Fatalf("%d versions take %d bytes, want at most %d", len(v.kept), got, sizeMax)
	}
}

func editAtRandom(r *rand.Rand, data []byte) []byte {
	fresh := sharetest.Bytes(1+r.IntN(8000), fmt.Sprint(r.Uint64()))
	at := r.IntN(len(data) - len(fresh))
	switch r.IntN(5) {
	case 0:
		return slices.Concat(data, fresh)
	case 1:
		return slices.Concat(data[:at], fresh, data[at+len(fresh):])
	case 2:
		return slices.Concat(data[:at], fresh, data[at:])
	case 3:
		return slices.Concat(data[:at], data[at+len(fresh):])
	}
	return slices.Concat(data[at:], fresh, data[:at])
}

func TestVersionsStayWholeAndSmall(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			v := beginVersionStory(t, seed%2 == 1)
			r := rand.New(rand.NewPCG(seed, 0))
			pickKept := func() content.ID {
				ids := slices.SortedFunc(maps.Keys(v.kept), func(a, b content.ID) int { return bytes.Compare(a[:], b[:]) })
				return ids[r.IntN(len(ids))]
			}

			v.pin(sharetest.Bytes(versionSize, "first"))
			for range 40 {
				switch step := r.IntN(12); {
				case step == 0:
					v.restart(func() error { return nil })
				case step == 1:
					v.restart(func() error { return os.Remove(v.catalogPath()) })
				case step == 2:
					v.pin(v.kept[pickKept()])
				case step < 6 && len(v.kept) > 1:
					v.release(pickKept())
					if v.kept[v.last] == nil {
						v.last = pickKept()
					}
				default:
					v.pin(editAtRandom(r, v.kept[v.last]))
				}
				v.mustBeWhole(versionSize + int64(v.made)*(32<<10))
			}

			for len(v.kept) > 1 {
				v.release(pickKept())
				v.mustBeWhole(versionSize + int64(v.made)*(32<<10))
			}
			v.mustBeWhole(int64(len(v.kept[pickKept()])) + 200)
			v.release(pickKept())
			v.mustBeWhole(0)
		})
	}
}

func TestPatchedVersionIsServedAndRestored(t *testing.T) {
	v := beginVersionStory(t, false)
	first := v.pinEdits(3)[0]
	v.mustBeWhole(versionSize + 10_000)

	other, _ := startPeer(t, node.Config{})
	v.must(other.lib.Challenge(t.Context(), first, KindFile, v.holder.AddrInfo()))
	other.hold(t, first, v.holder.from(report.Share{}))

	target := filepath.Join(t.TempDir(), "restored")
	_, err := v.holder.get(t, first.String(), GetOptions{Target: target})
	v.must(err)
	if got, err := os.ReadFile(target); err != nil || !bytes.Equal(got, v.kept[first]) {
		t.Errorf("restored %d bytes that differ from the version, %v", len(got), err)
	}
}

func TestOlderVersionThatArrivesLaterBecomesThePatch(t *testing.T) {
	v := beginVersionStory(t, false)
	newest := v.pinEdits(1)[0]
	data := v.kept[newest][5000:]
	s := v.share(data)
	o := v.sharer.from(s)
	o.Previous, o.IsOlder = newest, true
	v.holder.hold(t, s.ID, o)
	v.kept[s.ID] = data

	v.mustBeWhole(versionSize + 200)
	if got := v.fileOf(newest); got != storedAt(v.holder.lib, newest) {
		t.Errorf("the newest version is in %s, want a plain file", got)
	}
}

func overwrite(path string, at int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte("rot"), at)
	return errors.Join(err, f.Close())
}

func TestScrubRepairsAChain(t *testing.T) {
	v := beginVersionStory(t, false)
	ids := v.pinEdits(4)
	oldest, middle, newest := ids[0], ids[1], ids[3]
	for name, damage := range map[string]func() error{
		"data of the plain file": func() error { return overwrite(v.fileOf(newest), 1<<20) },
		"data of a patch":        func() error { return overwrite(v.fileOf(middle), 2000) },
		"table of a patch":       func() error { return overwrite(v.fileOf(middle), 40) },
		"long patch":             func() error { return overwrite(v.fileOf(oldest), 10_000) },
		"short patch":            func() error { return os.Truncate(v.fileOf(middle), 1000) },
		"missing patch":          func() error { return os.Remove(v.fileOf(middle)) },
		"missing plain file":     func() error { return os.Remove(v.fileOf(newest)) },
		"empty disk":             func() error { return os.RemoveAll(storeDir(v.holder.lib)) },
	} {
		t.Log(name)
		v.must(damage())
		_, err := v.scrub(oldest)
		v.must(err)
		v.mustBeWhole(versionSize + 15_000)
	}
}

func TestDamageThatStaysCountsForEachVersionThatHasIt(t *testing.T) {
	v := beginVersionStory(t, false)
	ids := v.pinEdits(4)
	v.must(overwrite(v.fileOf(ids[3]), 200_100)) // the oldest version has other data there
	v.must(os.RemoveAll(v.sharer.dir))

	if _, err := v.scrub(ids[2]); err == nil {
		t.Fatal("Scrub without a source has repaired the replica")
	}
	for i, id := range ids {
		if got := v.holder.holding(t)[id].Damaged; got != (i > 0) {
			t.Errorf("version %d: Damaged = %v, want %v", i, got, i > 0)
		}
	}

	v.restart(func() error { return os.Remove(v.catalogPath()) })
	strays, err := v.holder.lib.Strays()
	if err != nil || len(strays) != 3 {
		t.Fatalf("Strays = %+v, %v, want the three damaged versions", strays, err)
	}
	for _, h := range strays {
		v.must(v.holder.lib.store.RemoveStray(h.ID))
		delete(v.kept, h.ID)
	}
	v.mustBeWhole(versionSize)
}

func TestVersionsSurviveAnOlderCatalog(t *testing.T) {
	v := beginVersionStory(t, false)
	ids := v.pinEdits(2)
	var older []byte
	saveCatalog := func() (err error) { older, err = os.ReadFile(v.catalogPath()); return err }
	restoreCatalog := func() error { return os.WriteFile(v.catalogPath(), older, 0o600) }

	v.restart(saveCatalog)
	newest := v.pin(v.kept[ids[1]][1000:])
	v.restart(restoreCatalog)
	v.mustBeWhole(versionSize + 10_000)

	v.restart(saveCatalog)
	v.release(newest)
	v.restart(restoreCatalog)
	v.release(newest)
	v.mustBeWhole(versionSize + 10_000)
}

func TestRewritingAChainContinuesAfterACrash(t *testing.T) {
	v := beginVersionStory(t, false)
	ids := v.pinEdits(4)
	records := func() catalog.Replicas { return v.holder.lib.catalog.Replicas }
	restartAndCheck := func() {
		t.Helper()
		v.restart(func() error { return nil })
		v.mustBeWhole(versionSize + 15_000)
	}

	// The new file has its name, but no record.
	v.must(records().MarkDoubtful(catalog.StoredName{ID: ids[0], Base: ids[2]}))
	v.must(os.WriteFile(storedAt(v.holder.lib, ids[0])+"."+ids[2].Hex(), []byte("patch"), 0o600))
	v.must(os.WriteFile(filepath.Join(storeDir(v.holder.lib), "new", "rewritten-1"), []byte("half"), 0o600))
	restartAndCheck()

	// The patch is recorded, and the plain file is not deleted yet.
	v.must(records().MarkDoubtful(catalog.StoredName{ID: ids[1]}))
	v.must(os.WriteFile(storedAt(v.holder.lib, ids[1]), v.kept[ids[1]], 0o600))
	restartAndCheck()

	// The releases of the newest version and of another one have only begun.
	for _, id := range []content.ID{ids[1], ids[3]} {
		r, _, err := records().Get(id)
		r.Stage = catalog.ReplicaDropping
		v.must(errors.Join(err, records().Put(id, r)))
		delete(v.kept, id)
	}
	restartAndCheck()
}

func TestReleasedVersionThatIsStillNeededGoesLater(t *testing.T) {
	v := beginVersionStory(t, false)
	ids := v.pinEdits(3)
	needed := v.fileOf(ids[1])
	away := filepath.Join(t.TempDir(), "away") // so it can't be rewritten, as on a full disk
	v.must(os.Rename(needed, away))
	v.release(ids[2])
	if _, err := v.holder.lib.store.Open(ids[2]); !errors.Is(err, report.ErrNotShared) {
		t.Fatalf("Open(a released version) = %v, want ErrNotShared", err)
	}

	v.must(os.Rename(away, needed))
	if c, err := v.holder.lib.Collect(t.Context()); err != nil || c.Bytes < 4096 {
		t.Errorf("Collect = %+v, %v, want the space of the released version", c, err)
	}
	v.mustBeWhole(versionSize + 5000)
}

func TestSpaceOfVersionsIsWhatTheirReleaseFrees(t *testing.T) {
	v := beginVersionStory(t, true)
	ids := v.pinEdits(12)
	for _, goes := range [][]content.ID{ids[5:6], ids[:2], ids[10:], slices.Concat(ids[2:5], ids[6:10])} {
		spaces, err := v.holder.lib.SpaceOfHeld(goes)
		v.must(err)
		var promised int64
		for _, space := range spaces {
			promised += space.Bytes
		}

		before := v.holder.lib.Usage().Used
		for _, id := range goes {
			v.release(id)
		}
		const tableMax = 200
		if freed := before - v.holder.lib.Usage().Used; freed < promised || freed > promised+tableMax*int64(len(goes)) {
			t.Errorf("releasing %d versions has freed %d bytes, but SpaceOfHeld has said %d", len(goes), freed, promised)
		}
	}
}

func (v *versionStory) mustBeDamaged(ids []content.ID, want ...bool) {
	v.Helper()
	for i, id := range ids {
		if got := v.holder.holding(v.T)[id].Damaged; got != want[i] {
			v.Errorf("version %d: Damaged = %v, want %v", i, got, want[i])
		}
	}
}

func TestReleaseRecordsTheDamageThatItCopies(t *testing.T) {
	for name, c := range map[string]struct {
		released int
		at       int64
	}{
		"from the plain file": {3, 1 << 20},
		"from a patch":        {2, 2000},
	} {
		t.Run(name, func(t *testing.T) {
			v := beginVersionStory(t, false)
			ids := v.pinEdits(4)
			released := v.fileOf(ids[c.released])
			v.must(overwrite(released, c.at))

			v.release(ids[c.released])
			if _, err := os.Lstat(released); err == nil {
				t.Error("the released file has stayed")
			}
			v.mustBeDamaged(slices.Delete(slices.Clone(ids), c.released, c.released+1), true, true, c.released == 3)

			for id := range v.kept {
				_, err := v.scrub(id)
				v.must(err)
			}
			v.mustBeWhole(versionSize + 15_000)
		})
	}
}

func TestDamageThatPreventsAPatchIsRecorded(t *testing.T) {
	v := beginVersionStory(t, false)
	ids := v.pinEdits(2)
	v.must(overwrite(v.fileOf(ids[1]), 1<<20))

	data := slices.Clone(v.kept[ids[1]])
	copy(data[1<<20:], "new") // so the download does not need the damaged bytes
	s := v.share(data)
	o := v.sharer.from(s)
	o.Previous, o.IsOlder = ids[0], true
	v.holder.hold(t, s.ID, o)

	v.mustBeDamaged(append(ids, s.ID), true, true, false)
}

func TestDamagedFileThatCannotBecomeAPatchIsRecorded(t *testing.T) {
	v := beginVersionStory(t, false)
	ids := v.pinEdits(2)
	v.must(overwrite(v.fileOf(ids[1]), 1<<20))

	newest := v.pin(slices.Concat(v.kept[ids[1]], []byte("more")))
	v.mustBeDamaged(append(ids, newest), true, true, false)
}

func TestChainThatCannotBeRewrittenGoesWithItsLastVersion(t *testing.T) {
	v := beginVersionStory(t, false)
	ids := v.pinEdits(3)
	needed := v.fileOf(ids[1])
	away := filepath.Join(t.TempDir(), "away") // so it can't be rewritten, as on a full disk
	v.must(os.Rename(needed, away))
	v.release(ids[2])
	v.release(ids[1])
	if scope, err := v.holder.lib.access.ScopeFor(ids[2], access.Asker{}); scope != nil || err != nil {
		t.Errorf("ScopeFor(a released version) = %v, %v, want nil", scope, err)
	}

	v.must(os.Rename(away, needed))
	v.release(ids[0])
	v.mustBeWhole(0)
}
