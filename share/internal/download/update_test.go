package download_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// forEachReceiver runs a test for a receiver that shares its copy, and for one that does not.
func forEachReceiver(t *testing.T, test func(t *testing.T, ann, bob person, o share.GetOptions)) {
	t.Parallel()
	sharetest.NeedChangeTimes(t)
	for name, o := range map[string]share.GetOptions{"seeding": {}, "not seeding": {NoServe: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, startPerson(t), startPerson(t), o)
		})
	}
}

// publishOld is like publish, with files that are older than their copies.
func (p person) publishOld(dir, files string) {
	p.write(dir, files)
	p.makeOld(dir)
	p.addAgain(dir)
}

func (p person) makeOld(dir string) {
	p.must(filepath.WalkDir(p.path(dir), func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		return os.Chtimes(path, time.Time{}, time.Unix(1e9, 0))
	}))
}

func (p person) addAgain(dir string) { p.Add(p.t, p.path(dir), share.AddOptions{}) }

func (p person) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// awaitNextTick makes the files that exist now old enough to be trusted after a reading.
func (p person) awaitNextTick() { sharetest.NewDiskClock(p.t).Await(2 * disk.ClockTick) }

// editInSecret changes the bytes of a file, and keeps its size and its time.
func (p person) editInSecret(name string) {
	info, err := os.Stat(p.path(name))
	p.must(err)
	data, err := os.ReadFile(p.path(name))
	p.must(err)

	p.awaitNextTick()
	p.must(os.WriteFile(p.path(name), sharetest.Flipped(data, 0), 0))
	p.must(os.Chtimes(p.path(name), time.Time{}, info.ModTime()))
}

func (p person) forgetNotes() { p.must(os.RemoveAll(filepath.Join(p.Dir(), "saved"))) }

// forgetProofs empties the file of proofs. The earlier listing stays, because only it tells whose an empty directory is.
func (p person) forgetProofs() {
	files, _ := filepath.Glob(filepath.Join(p.Dir(), "saved", "*", "proofs"))
	for _, file := range files {
		data, err := os.ReadFile(file)
		p.must(err)
		var head map[string]any
		p.must(json.NewDecoder(bytes.NewReader(data)).Decode(&head))

		delete(head, "count")
		delete(head, "complete")
		data, err = json.Marshal(head)
		p.must(err)
		data = append(data, '\n')
		p.must(os.WriteFile(file, binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data)), 0o600))
	}
}

func (p person) mustSkip(want int64, from person, name string, o share.GetOptions) share.Got {
	p.t.Helper()
	got := p.mustGet(from, name, o)
	if got.Unread != want {
		p.t.Errorf("%d files were not read, want %d", got.Unread, want)
	}
	return got
}

func (p person) mustHaveMode(name string, want fs.FileMode) {
	p.t.Helper()
	info, err := os.Lstat(p.path(name))
	if err != nil || info.Mode().Perm() != want&^sharetest.Umask(p.t) {
		p.t.Errorf("%s: %v, %v, want the mode %v", name, info, err, want)
	}
}

func TestUpdateReadsOnlyWhatWasTouched(t *testing.T) {
	forEachReceiver(t, func(t *testing.T, ann, bob person, o share.GetOptions) {
		ann.Write(t, "site/film", sharetest.Bytes(600_000, "film"))
		ann.publishOld("site", "a=1 b=1 c=1 sub/d=1")
		bob.mustSkip(0, ann, "site", o)

		if got := bob.mustSkip(5, ann, "site", o); !got.Already || got.BytesReceived > 0 || got.Files != 5 {
			t.Errorf("an unchanged copy: %+v", got)
		}

		ann.publishOld("site", "a=22")
		bob.mustSkip(4, ann, "site", o)
		bob.mustSkip(5, ann, "site", o)

		bob.editInSecret("site/b")
		checkNames(t, "Edited", bob.mustSkip(4, ann, "site", o).Edited, "b")

		o.Force = true
		checkNames(t, "SetAside", bob.mustSkip(0, ann, "site", o).SetAside, "b")
	})
}

func TestLargeSingleFileIsReadOnlyIfTouched(t *testing.T) {
	forEachReceiver(t, func(t *testing.T, ann, bob person, o share.GetOptions) {
		ann.Add(t, ann.Write(t, "film", sharetest.Bytes(600_000, "film")), share.AddOptions{})
		bob.mustGet(ann, "film", o)
		bob.awaitNextTick()
		bob.mustGet(ann, "film", o) // reads it if it was written and renamed within one tick
		bob.mustSkip(1, ann, "film", o)

		forced := o
		forced.Force = true
		bob.mustSkip(0, ann, "film", forced)

		bob.editInSecret("film")
		if _, err := bob.get(ann, "film", o); !errors.Is(err, share.ErrExists) {
			t.Errorf("Get over an edit = %v, want ErrExists", err)
		}
	})
}

func TestCopyWithoutProofsIsReadOnce(t *testing.T) {
	for name, loseProofs := range map[string]func(bob person){
		"saved by 0.5.0": person.forgetNotes,
		"restored": func(bob person) {
			bob.must(os.Rename(bob.path("site"), bob.path("backup")))
			bob.must(os.CopyFS(bob.path("site"), os.DirFS(bob.path("backup"))))
			bob.makeOld("site") // as a backup program does; a file whose two times are equal is read each time
		},
		"damaged notes": func(bob person) {
			notes, _ := filepath.Glob(filepath.Join(bob.Dir(), "saved", "*", "*"))
			for _, path := range notes {
				data, err := os.ReadFile(path)
				bob.must(errors.Join(err, os.WriteFile(path, sharetest.Flipped(data, len(data)-10), 0)))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachReceiver(t, func(t *testing.T, ann, bob person, o share.GetOptions) {
				ann.publishOld("site", "a=1 b=2 sub/c=3")
				bob.mustGet(ann, "site", o)
				loseProofs(bob)

				bob.awaitNextTick()
				bob.mustSkip(0, ann, "site", o)
				bob.mustSkip(3, ann, "site", o)
			})
		})
	}
}

func TestUpdateBringsBackWhatWasDeleted(t *testing.T) {
	sharetest.NeedLinks(t)
	forEachReceiver(t, func(t *testing.T, ann, bob person, o share.GetOptions) {
		ann.must(os.MkdirAll(ann.path("site/empty"), 0o755))
		sharetest.Symlink(t, "a", ann.path("site/link"))
		ann.publishOld("site", "a=1 b=2 sub/c=3")
		bob.mustGet(ann, "site", o)

		for _, name := range []string{"site/empty", "site/link", "site/b", "site/sub"} {
			bob.remove(name)
			bob.mustGet(ann, "site", o)
			if _, err := os.Lstat(bob.path(name)); err != nil {
				t.Errorf("%s has not come back: %v", name, err)
			}
		}

		bob.write("site", "sub/mine=1 .DS_Store=1")
		checkNames(t, "Extra", bob.mustSkip(4, ann, "site", o).Extra, "sub/mine")
	})
}

func TestUpdateFollowsModes(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no modes")
	}
	forEachReceiver(t, func(t *testing.T, ann, bob person, o share.GetOptions) {
		chmod := func(p person, mode fs.FileMode, names ...string) {
			for _, name := range names {
				p.must(os.Chmod(p.path(name), mode))
			}
		}
		ann.write("tool", "run=1 old=2 key=3 both=4 strict=5 opened=6 edited=7 dir/a=8")
		chmod(ann, 0o644, "tool/run", "tool/key", "tool/both", "tool/strict", "tool/edited")
		chmod(ann, 0o755, "tool", "tool/old", "tool/dir")
		chmod(ann, 0o600, "tool/opened")
		ann.publishOld("tool", "")
		bob.mustGet(ann, "tool", o)

		chmod(bob, 0o600, "tool/strict")
		chmod(bob, 0o644&^sharetest.Umask(t), "tool/opened")
		bob.write("tool", "edited=bob")
		chmod(ann, 0o755, "tool/run", "tool/strict", "tool/edited")
		chmod(ann, 0o644, "tool/old")
		chmod(ann, 0o600, "tool/key", "tool/both")
		chmod(ann, 0o700, "tool", "tool/dir")
		ann.publishOld("tool", "both=44")

		got := bob.mustGet(ann, "tool", o)
		for name, want := range map[string]fs.FileMode{
			".": 0o700, "dir": 0o700, "run": 0o755, "old": 0o644, "key": 0o600, "both": 0o600,
			"strict": 0o700, "opened": 0o644, "edited": 0o755,
		} {
			bob.mustHaveMode("tool/"+name, want)
		}
		checkNames(t, "SetAside", got.SetAside)
		checkNames(t, "Edited", got.Edited, "edited")
	})
}

func TestUpdateKeepsOwnModesOfAReplacedFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no modes")
	}
	forEachReceiver(t, func(t *testing.T, ann, bob person, o share.GetOptions) {
		ann.write("tool", "a=1 b=2 c=3 locked=4 script=5 program=6")
		ann.must(os.Chmod(ann.path("tool/program"), 0o755))
		ann.publishOld("tool", "")
		bob.mustGet(ann, "tool", o)

		own := map[string]fs.FileMode{"locked": 0o400, "script": 0o700, "program": 0o600}
		for name, mode := range own {
			bob.must(os.Chmod(bob.path("tool/"+name), mode))
		}
		ann.publishOld("tool", "locked=44 script=55 program=66")

		bob.mustGet(ann, "tool", o)
		bob.mustHave("tool", "a=1 b=2 c=3 locked=44 program=66 script=55")
		for name, mode := range own {
			bob.mustHaveMode("tool/"+name, mode)
		}
	})
}

func TestNewModeSparesHardLinks(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no modes")
	}
	forEachReceiver(t, func(t *testing.T, ann, bob person, o share.GetOptions) {
		files := []string{"small", "large", "edited"}
		ann.write("tool", "a=1 small=2 edited=3")
		ann.Write(t, "tool/large", sharetest.Bytes(3*content.GroupSize, "large"))
		chmod := func(mode fs.FileMode) {
			for _, name := range files {
				ann.must(os.Chmod(ann.path("tool/"+name), mode))
			}
		}
		chmod(0o755)
		ann.publishOld("tool", "")
		bob.mustGet(ann, "tool", o)

		for _, name := range files {
			bob.must(os.Link(bob.path("tool/"+name), bob.path(name)))
		}
		chmod(0o600)
		ann.publishOld("tool", "edited=33")

		checkNames(t, "SetAside", bob.mustGet(ann, "tool", o).SetAside)
		for _, name := range files {
			bob.mustHaveMode("tool/"+name, 0o600)
			bob.mustHaveMode(name, 0o755)
		}
		if again := bob.mustGet(ann, "tool", o); !again.Already {
			t.Errorf("the next download = %+v, want no change", again)
		}
	})
}

func TestNewRestrictionOfTheSameContentReachesTheCopy(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"album", "album/a"} {
		ann, bob, cat := startPerson(t), startPerson(t), startPerson(t)
		ann.publishOld("album", "a=1 b=2")
		if name != "album" {
			ann.Lib.Remove(t.Context(), ann.path("album"))
			ann.addAgain(name)
		}
		id := bob.mustGet(ann, filepath.Base(name), share.GetOptions{}).ID
		fromBob := share.GetOptions{Peers: []peer.AddrInfo{bob.AddrInfo()}, Target: cat.path("first"), NoServe: true}
		if _, err := cat.Get(t, id.String(), fromBob); err != nil {
			t.Fatal(err)
		}

		ann.Add(t, ann.path(name), share.AddOptions{Scope: report.Scope{To: bob.ID()}})
		bob.mustGet(ann, filepath.Base(name), share.GetOptions{})

		fromBob.Target = cat.path("second")
		if _, err := cat.Get(t, id.String(), fromBob); err == nil {
			t.Errorf("%s: a stranger still gets it from Bob", name)
		}
	}
}

func TestUpdateFollowsKinds(t *testing.T) {
	forEachReceiver(t, func(t *testing.T, ann, bob person, o share.GetOptions) {
		ann.publishOld("site", "a=1 b=2 c=3 docs=4 img/x=5 notes=6 work/y=7")
		bob.mustGet(ann, "site", o)
		bob.write("site", "notes=bob work/mine=bob")
		for _, name := range []string{"docs", "img", "notes", "work"} {
			ann.remove("site/" + name)
		}
		ann.publishOld("site", "docs/index=8 img=9 notes/z=10 work=11")

		got, err := bob.get(ann, "site", o)
		if !errors.Is(err, share.ErrPartial) || got.ProblemCount != 2 {
			t.Errorf("Get = %+v, %v, want a problem for each of Bob's two changes", got.Problems, err)
		}
		checkNames(t, "SetAside", got.SetAside, "docs", "img/x")
		bob.mustHave("site", ".p2pshare-old/yours/docs=4 .p2pshare-old/yours/img/x=5 a=1 b=2 c=3 docs/index=8 img=9 notes=bob work/mine=bob work/y=7")
	})
}

func TestUpdateDownloadsLittleOfALargeListing(t *testing.T) {
	testset.Slow(t)
	forEachReceiver(t, func(t *testing.T, ann, bob person, o share.GetOptions) {
		const files = 4000
		for i := range files {
			ann.Write(t, fmt.Sprintf("site/%x", sharetest.Bytes(100, fmt.Sprint(i))), nil)
		}
		ann.publishOld("site", "z=1")
		first := bob.mustGet(ann, "site", o)

		ann.publishOld("site", "z=2")
		if got := bob.mustSkip(files, ann, "site", o); got.BytesReceived > first.BytesReceived/3 {
			t.Errorf("the update has received %d bytes, and the first download %d", got.BytesReceived, first.BytesReceived)
		}
	})
}

// Carl reads every file in each round, as if there were no proofs. Dan gets the directory from Bob's share.
func TestProofsChangeNoResult(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	sharetest.NeedLinks(t)
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			ann, bob, carl, dan := startPerson(t), startPerson(t), startPerson(t), startPerson(t)
			ann.publishOld("site", "k1=1 k2=2 k3=3 k4=4 k5=5 k6=6")

			for round := range 20 {
				changeAtRandom(random, round, ann)
				changeAtRandom(random, round, ann)
				if round > 0 && random.IntN(5) == 0 {
					changeAtRandom(random, -round, bob, carl)
				}
				ann.publishOld("site", "")

				o := share.GetOptions{Force: random.IntN(6) == 0, NoServe: random.IntN(6) == 0}
				carl.forgetProofs()
				want, wantErr := carl.get(ann, "site", o)
				if want.Unread > 0 {
					t.Fatalf("round %d: Carl has not read %d files", round, want.Unread)
				}
				got, err := bob.get(ann, "site", o)
				if diff := cmp.Diff(carl.describeResult(want, wantErr), bob.describeResult(got, err)); diff != "" {
					t.Fatalf("round %d: (-without proofs +with them):\n%s", round, diff)
				}

				if got.Shared != nil {
					dan.remove("site")
					_, err := dan.Get(t, got.ID.String(), share.GetOptions{Peers: bob.asPeers(), NoServe: true, Target: dan.path("site")})
					if err != nil || !sharetest.SameTree(t, dan.path("site"), ann.path("site")) {
						t.Fatalf("round %d: Bob passes on another directory than Ann's: %v", round, err)
					}
				}
			}
		})
	}
}

// changeAtRandom makes the same change in the directory "site" of each person.
func changeAtRandom(random *rand.Rand, round int, people ...person) {
	paths := []string{"a", "b", "a/c", "b/c", "b/d/e"}
	name := "site/" + paths[random.IntN(len(paths))]
	size := []int{0, 10, 10, 300_000}[random.IntN(4)]
	data := sharetest.Bytes(size, fmt.Sprint(round/3))
	change := random.IntN(8)

	for _, p := range people {
		for dir := filepath.Dir(name); dir != "site"; dir = filepath.Dir(dir) {
			if info, err := os.Lstat(p.path(dir)); err == nil && !info.IsDir() {
				p.remove(dir)
			}
		}
		p.must(os.MkdirAll(filepath.Dir(p.path(name)), 0o755))
		p.remove(name)

		switch change {
		case 0: // it stays deleted
		case 1:
			p.must(os.Mkdir(p.path(name), 0o755))
		case 2:
			target, _ := filepath.Rel(filepath.Dir(name), "site/k1")
			sharetest.Symlink(p.t, target, p.path(name))
		default:
			p.Write(p.t, name, data)
		}
	}
}

func (p person) describeResult(got share.Got, err error) map[string]any {
	return map[string]any{
		"failed": err != nil, "already": got.Already, "files": got.Files, "size": got.Size, "problems": got.ProblemCount,
		"edited": got.Edited, "extra": got.Extra, "set aside": got.SetAside, "shared": got.Shared != nil,
		"disk": p.describeDisk("site"),
	}
}

// describeDisk returns the mode and the content of each entry in a directory. It follows no link.
func (p person) describeDisk(dir string) map[string]string {
	all := map[string]string{}
	files := os.DirFS(p.path(dir))
	p.must(fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		target, _ := fs.ReadLink(files, name)
		data, _ := fs.ReadFile(files, name)
		all[name] = fmt.Sprint(info.Mode(), target, crc32.ChecksumIEEE(data))
		return err
	}))
	return all
}

func TestUpdateOfManyFilesKeepsTheShareWhole(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	ann, bob, dan := startPerson(t), startPerson(t), startPerson(t)
	ann.Write(t, "site/film", sharetest.Bytes(600_000, "film"))
	ann.publishOld("site", "a=1")
	bob.mustGet(ann, "site", share.GetOptions{})

	for i := range saving.PendingMax + 1 {
		ann.Write(t, fmt.Sprint("site/many/", i), nil)
	}
	ann.addAgain("site")
	got := bob.mustGet(ann, "site", share.GetOptions{})

	_, err := dan.Get(t, got.ID.String(), share.GetOptions{Peers: bob.asPeers(), Target: dan.path("site")})
	if err != nil || !sharetest.SameTree(t, dan.path("site"), ann.path("site")) {
		t.Errorf("Bob passes on another directory than Ann's: %v", err)
	}
}
