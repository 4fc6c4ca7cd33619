package download_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// person is a peer whose files are described by a text such as "album/a=1 album/b=2".
type person struct {
	*librarytest.Peer
	t *testing.T
}

func startPerson(t *testing.T) person {
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	return person{p, t}
}

func (p person) path(name string) string { return filepath.Join(p.Folder, name) }

func (p person) write(dir, files string) {
	for file := range strings.FieldsSeq(files) {
		name, data, _ := strings.Cut(file, "=")
		p.Write(p.t, filepath.Join(dir, name), []byte(data))
	}
}

// publish shares a directory with exactly these files.
func (p person) publish(dir, files string) {
	p.remove(dir)
	p.write(dir, files)
	p.Add(p.t, p.path(dir), share.AddOptions{})
}

func (p person) remove(name string) {
	if err := os.RemoveAll(p.path(name)); err != nil {
		p.t.Fatal(err)
	}
}

func (p person) get(from person, name string, o share.GetOptions) (share.Got, error) {
	o.Peers = []peer.AddrInfo{from.AddrInfo()}
	o.From = from.AddrInfo().ID
	return p.Get(p.t, name, o)
}

func (p person) mustGet(from person, name string, o share.GetOptions) share.Got {
	p.t.Helper()
	got, err := p.get(from, name, o)
	if err != nil {
		p.t.Fatal(err)
	}
	return got
}

// mustBeOffered checks that a download is refused in favor of another name, and that it succeeds there.
func (p person) mustBeOffered(other string, from person, name string, o share.GetOptions) {
	p.t.Helper()
	_, err := p.get(from, name, o)
	taken, ok := errors.AsType[*share.ExistsError](err)
	if !ok || taken.Beside != p.path(other) {
		p.t.Fatalf("Get = %#v (%v), want an ExistsError that offers %s", err, err, other)
	}
	o.Target = taken.Beside
	o.Force = false
	if got := p.mustGet(from, name, o); got.Path != taken.Beside {
		p.t.Errorf("it was saved as %s, want %s", got.Path, taken.Beside)
	}
}

func (p person) mustHave(dir, want string) {
	p.t.Helper()
	var files []string
	err := fs.WalkDir(os.DirFS(p.path(dir)), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(filepath.Join(p.path(dir), name))
		files = append(files, name+"="+string(data))
		return err
	})
	if got := strings.Join(files, " "); err != nil || got != want {
		p.t.Errorf("%s has %q, %v, want %q", dir, got, err, want)
	}
}

func checkNames(t *testing.T, what string, got share.FileList, want ...string) {
	t.Helper()
	if !slices.Equal(got.Names, want) || got.Count != int64(len(want)) {
		t.Errorf("%s = %+v, want %q", what, got, want)
	}
}

func TestUpdateReplacesOldVersionsAndKeepsEdits(t *testing.T) {
	t.Parallel()
	for name, o := range map[string]share.GetOptions{"plain": {}, "not served": {NoServe: true}, "with patterns": {Include: []string{"?"}}} {
		t.Run(name, func(t *testing.T) {
			ann, bob := startPerson(t), startPerson(t)
			ann.publish("course", "a=a1 b=b1 c=c1 d=d1 e=e1")
			bob.mustGet(ann, "course", o)
			bob.write("course", "b=bob c=bob")
			ann.publish("course", "a=a2 b=b2 c=c1 d=d1 f=f2")
			got := bob.mustGet(ann, "course", o)
			bob.mustHave("course", "a=a2 b=bob c=bob d=d1 e=e1 f=f2")
			checkNames(t, "Edited", got.Edited, "b", "c")
			checkNames(t, "Extra", got.Extra, "e")
			if _, err := bob.Lib.Lookup(got.Path); !errors.Is(err, report.ErrNotShared) || got.Shared != nil {
				t.Errorf("a directory with edits is passed on: %v, %v", got.Shared, err)
			}
			if got := bob.mustGet(ann, "course", o); got.Already {
				t.Error("a directory with edits counts as the same bytes")
			}

			ann.publish("course", "a=a3 b=b2 c=c1 d=d1 e=e3 f=f2")
			forced := o
			forced.Force = true
			got = bob.mustGet(ann, "course", forced)
			bob.mustHave("course", ".p2pshare-old/yours/b=bob .p2pshare-old/yours/c=bob a=a3 b=b2 c=c1 d=d1 e=e3 f=f2")
			checkNames(t, "SetAside", got.SetAside, "b", "c")
		})
	}
}

func TestUpdateAfterAPartialUpdateFindsNoEdits(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.publish("course", "sub/a=a1 sub/b=b1 sub/c=c1")
	bob.mustGet(ann, "course", share.GetOptions{Path: "sub"})
	ann.publish("course", "sub/a=a2 sub/b=b2 sub/c=c1")
	bob.mustGet(ann, "course", share.GetOptions{Path: "sub", Include: []string{"a"}})
	ann.publish("course", "sub/a=a3 sub/b=b3 sub/c=c1")
	bob.mustGet(ann, "course", share.GetOptions{Path: "sub"})
	bob.mustHave("sub", "a=a3 b=b3 c=c1")
}

func TestEditDuringAnUpdateIsKept(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.publish("course", "a=a1 b=b1")
	bob.mustGet(ann, "course", share.GetOptions{})
	bob.write("course", "b=bob")
	large := sharetest.Bytes(3*content.GroupSize, "large")
	ann.Write(t, "course/a", large)
	ann.Add(t, ann.path("course"), share.AddOptions{})
	var edit sync.Once
	o := share.GetOptions{Force: true, Note: func(text string) {
		if strings.Contains(text, ".p2pshare-old") { // the files were compared, and none is replaced yet
			edit.Do(func() { bob.write("course", "a=later") })
		}
	}}
	checkNames(t, "SetAside", bob.mustGet(ann, "course", o).SetAside, "a", "b")
	bob.mustHave("course/.p2pshare-old", "yours/a=later yours/b=bob")
	sharetest.MustHold(t, bob.path("course/a"), large)
}

func TestOtherFoldersAreNotMixed(t *testing.T) {
	t.Parallel()
	ann, cat := startPerson(t), startPerson(t)
	ann.publish("DCIM", "1=ann1 2=ann2 3=ann3")
	cat.publish("DCIM", "1=cat1 2=cat2 3=cat3")
	for name, test := range map[string]struct {
		prepare func(bob person)
		want    string
	}{
		"equal names":       {func(bob person) { bob.write("DCIM", "1=bob") }, "1=bob"},
		"other names":       {func(bob person) { bob.write("DCIM", "sub/x=bob") }, "sub/x=bob"},
		"another publisher": {func(bob person) { bob.mustGet(cat, "DCIM", share.GetOptions{}) }, "1=cat1 2=cat2 3=cat3"},
		"in place of a deleted copy": {func(bob person) {
			bob.write("own", "x=bob")
			bob.mustGet(ann, "DCIM", share.GetOptions{})
			bob.remove("DCIM")
			if err := os.Rename(bob.path("own"), bob.path("DCIM")); err != nil {
				bob.t.Fatal(err)
			}
		}, "x=bob"},
	} {
		t.Run(name, func(t *testing.T) {
			bob := startPerson(t)
			test.prepare(bob)
			bob.mustBeOffered("DCIM (2)", ann, "DCIM", share.GetOptions{})
			bob.mustHave("DCIM", test.want)
			bob.mustHave("DCIM (2)", "1=ann1 2=ann2 3=ann3")
			bob.mustBeOffered("DCIM (2)", ann, "DCIM", share.GetOptions{})
		})
	}
}

func TestPartialCopyIsCompletedAndThenUpdated(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.publish("album", "a=1 b=2")
	bob.write("album", "a=1 .DS_Store=x")
	bob.mustGet(ann, "album", share.GetOptions{})
	ann.publish("album", "a=3 b=2")
	bob.mustGet(ann, "album", share.GetOptions{})
	bob.mustHave("album", ".DS_Store=x .p2pshare-old/yours/a=1 a=3 b=2")
}

func TestNameGivenToAnotherFolderLosesNothing(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.publish("DCIM", "1=a 2=b 3=c")
	bob.mustGet(ann, "DCIM", share.GetOptions{})
	ann.publish("DCIM", "1=d 4=e 5=f 6=g")
	bob.mustBeOffered("DCIM (2)", ann, "DCIM", share.GetOptions{})
	ann.publish("DCIM", "1=h 7=i")
	bob.mustBeOffered("DCIM (3)", ann, "DCIM", share.GetOptions{})
	bob.mustHave("DCIM", "1=a 2=b 3=c")

	ann.publish("DCIM", "1=j 2=k 3=l") // the same paths, so it may be an update
	checkNames(t, "SetAside", bob.mustGet(ann, "DCIM", share.GetOptions{}).SetAside, "1", "2", "3")
	ann.publish("DCIM", "1=m")
	bob.mustGet(ann, "DCIM", share.GetOptions{Force: true})
	bob.mustHave("DCIM/.p2pshare-old", "yours/1=a yours/2=b yours/3=c yours (2)/1=j")
}

func TestRewrittenFolderIsUpdatedAndLosesNothing(t *testing.T) {
	t.Parallel()
	for _, force := range []bool{false, true} {
		ann, bob := startPerson(t), startPerson(t)
		ann.publish("DCIM", "1=a 2=b 3=c")
		bob.mustGet(ann, "DCIM", share.GetOptions{})

		ann.publish("DCIM", "1=d 2=e 3=f 4=g")
		bob.mustGet(ann, "DCIM", share.GetOptions{Force: force})
		bob.mustHave("DCIM", ".p2pshare-old/yours/1=a .p2pshare-old/yours/2=b .p2pshare-old/yours/3=c 1=d 2=e 3=f 4=g")

		bob.must(os.Rename(bob.path("DCIM/.p2pshare-old/yours/1"), bob.path("DCIM/1")))
		checkNames(t, "SetAside", bob.mustGet(ann, "DCIM", share.GetOptions{Force: force}).SetAside, "1")
	}
}

func TestPartUnderOwnNameIsRecognizedByItsOrigin(t *testing.T) {
	t.Parallel()
	ann, cat, bob := startPerson(t), startPerson(t), startPerson(t)
	o := share.GetOptions{Path: "train", Target: bob.path("data")}
	ann.publish("set", "train/a=1 train/b=2 test/c=3")
	bob.mustGet(ann, "set", o)
	ann.publish("set", "train/a=4 train/b=2 test/c=3")
	bob.mustGet(ann, "set", o)
	bob.mustHave("data", "a=4 b=2")

	cat.publish("set", "train/a=5 train/b=6")
	bob.mustBeOffered("data (2)", cat, "set", o)
	bob.mustHave("data", "a=4 b=2")

	o.Path = "test"
	bob.mustGet(ann, "set", o)
	bob.mustHave("data", "a=4 b=2 test/c=3")
}

func TestPartInsideItsWholeCopyIsNoEdit(t *testing.T) {
	t.Parallel()
	for name, part := range map[string]share.GetOptions{
		"a subfolder":                {Path: "train", Target: "set"},
		"a subfolder, named in full": {Path: "train", Target: "set/train"},
		"a file":                     {Path: "train/a", Target: "set/train", Force: true},
	} {
		t.Run(name, func(t *testing.T) {
			ann, bob := startPerson(t), startPerson(t)
			part.Target = bob.path(part.Target)
			ann.publish("set", "c=3 train/a=1 train/b=2")
			bob.mustGet(ann, "set", share.GetOptions{})

			ann.publish("set", "c=5 train/a=4 train/b=2")
			bob.mustGet(ann, "set", part)
			bob.mustHave("set", "c=3 train/a=4 train/b=2")

			ann.publish("set", "c=5 train/a=6 train/b=2")
			bob.mustGet(ann, "set", share.GetOptions{})
			bob.mustHave("set", "c=5 train/a=6 train/b=2")
		})
	}
}

func TestForceSetsAsideAnEditWhereAFolderGoes(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.publish("site", "a=1 notes=2")
	bob.mustGet(ann, "site", share.GetOptions{})
	bob.write("site", "notes=bob")

	ann.publish("site", "a=1 notes/new=3")
	bob.mustGet(ann, "site", share.GetOptions{Force: true})
	bob.mustHave("site", ".p2pshare-old/yours/notes=bob a=1 notes/new=3")
}

func TestUpdateDeletesOnlyItsOwnNeedlessParts(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.publish("backup", "a=1 monday=2")
	bob.mustGet(ann, "backup", share.GetOptions{})
	large := sharetest.Bytes(2*content.GroupSize, "part")
	ours := bob.Write(t, "backup/.monday.p2p-part", large)
	other := bob.Write(t, "backup/.film.p2p-part", large)

	ann.publish("backup", "a=1 tuesday=3")
	bob.mustGet(ann, "backup", share.GetOptions{})
	if _, err := os.Lstat(ours); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the part of a removed file is still there: %v", err)
	}
	sharetest.MustHold(t, other, large)
}

func TestPartDoesNotKeepAFolderThatBecomesAFile(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.publish("site", "a=1 docs/b=2")
	bob.mustGet(ann, "site", share.GetOptions{})
	bob.write("site", "docs/.c.p2p-part=3")

	ann.publish("site", "a=1 docs=4")
	bob.mustGet(ann, "site", share.GetOptions{})
	bob.mustHave("site", ".p2pshare-old/yours/docs/b=2 a=1 docs=4")
}

func TestForceKeepsWhatItReplacesInAnotherFolder(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.publish("album", "a=ann same=same sub/b=ann")
	bob.write("album", "a=bob mine=bob same=same sub/b=bob")
	got := bob.mustGet(ann, "album", share.GetOptions{Force: true})
	bob.mustHave("album", ".p2pshare-old/yours/a=bob .p2pshare-old/yours/sub/b=bob a=ann mine=bob same=same sub/b=ann")
	checkNames(t, "SetAside", got.SetAside, "a", "sub/b")
	checkNames(t, "Extra", got.Extra, "mine")
}

func TestDownloadNeverReplacesAShare(t *testing.T) {
	t.Parallel()
	ann := startPerson(t)
	ann.publish("Music", "a=ann sub/b=ann")
	ann.Add(t, ann.Write(t, "a", []byte("ann")), share.AddOptions{})
	for name, test := range map[string]struct{ shared, what, dir, other string }{
		"at the target":      {"in/Music", "Music", "in", "in/Music (2)"},
		"above the target":   {"in", "Music", "in", "in/Music (2)"},
		"below the target":   {"in/Music/sub", "Music", "in", "in/Music (2)"},
		"a file below":       {"in/Music/a", "Music", "in", "in/Music (2)"},
		"the file":           {"in/Music/a", "a", "in/Music", "in/Music/a (2)"},
		"a file in a share":  {"in/Music", "a", "in/Music", "in/Music/a (2)"},
		"shared by a link":   {"link/Music", "Music", "in", "in/Music (2)"},
		"target behind link": {"in/Music", "Music", "link", "link/Music (2)"},
	} {
		t.Run(name, func(t *testing.T) {
			bob := startPerson(t)
			bob.write("in/Music", "a=bob sub/b=bob")
			if err := os.Symlink("in", bob.path("link")); err != nil && strings.Contains(name, "link") {
				t.Skip(err)
			}
			own := bob.Add(t, bob.path(test.shared), share.AddOptions{})
			o := share.GetOptions{Target: bob.path(test.dir), Force: true}
			if _, err := bob.get(ann, test.what, o); !errors.Is(err, share.ErrInTheWay) {
				t.Errorf("Get = %v, want ErrInTheWay", err)
			}
			bob.mustHave("in/Music", "a=bob sub/b=bob")
			bob.mustBeOffered(test.other, ann, test.what, o)
			if now, err := bob.Lib.Lookup(own.Path); err != nil || now[0].ID != own.ID {
				t.Errorf("the share is %+v, %v, want %s", now, err, own.ID)
			}
		})
	}
}

func TestDownloadKeepsTheRecordOfAShareWhoseFileIsGone(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.Add(t, ann.Write(t, "a", []byte("ann")), share.AddOptions{})
	own := bob.Add(t, bob.Write(t, "a", []byte("bob")), share.AddOptions{})
	bob.remove("a")
	bob.mustGet(ann, "a", share.GetOptions{})
	if now, err := bob.Lib.Lookup(own.Path); err != nil || now[0].ID != own.ID {
		t.Errorf("the share is %+v, %v, want %s", now, err, own.ID)
	}
}

func TestUpdateKeepsAFileThatNoDownloadHasWritten(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	bob.write("course", "thesis=mine")
	ann.publish("course", "a=1 b=2 c=3 thesis=mine")
	bob.mustGet(ann, "course", share.GetOptions{})
	ann.publish("course", "a=new b=2 c=3 thesis=mine")
	bob.mustGet(ann, "course", share.GetOptions{})
	ann.publish("course", "a=newer b=2 c=3 thesis=")
	got := bob.mustGet(ann, "course", share.GetOptions{})
	kept, _ := os.ReadFile(filepath.Join(got.SetAsideIn, "thesis"))
	if string(kept) != "mine" || !slices.Equal(got.SetAside.Names, []string{"thesis"}) {
		t.Errorf("the update has set aside %q with %q, want only the thesis", got.SetAside.Names, kept)
	}
}

func TestForceSparesAFileThatIsSharedDuringTheDownload(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.Add(t, ann.Write(t, "notes", []byte("of ann")), share.AddOptions{})
	own := bob.Write(t, "notes", []byte("of bob"))
	release := ann.HoldUploads(0)
	shareOwn := sync.OnceFunc(func() {
		bob.Add(t, own, share.AddOptions{})
		release()
	})
	_, err := bob.get(ann, "notes", share.GetOptions{Force: true, Progress: func(p share.Progress) {
		if p.Phase == share.PhaseFetching {
			shareOwn()
		}
	}})
	if data, _ := os.ReadFile(own); !errors.Is(err, share.ErrInTheWay) || string(data) != "of bob" {
		t.Errorf("Get = %v, and the share has %q", err, data)
	}
}

func TestWatchedMirrorTakesNoPrivateVersion(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.publish("dist", "a=1 b=1")
	bob.mustGet(ann, "dist", share.GetOptions{})
	bob.Add(t, bob.path("dist"), share.AddOptions{Watch: true})
	ann.publish("dist", "a=1 b=2")
	bob.mustGet(ann, "dist", share.GetOptions{})
	ann.write("dist", "c=secret")
	ann.Add(t, ann.path("dist"), share.AddOptions{Scope: share.Scope{To: bob.AddrInfo().ID}})
	bob.mustBeOffered("dist (2)", ann, "dist", share.GetOptions{})
	bob.mustHave("dist", "a=1 b=2")
}

func (p person) asPeers() []peer.AddrInfo { return []peer.AddrInfo{p.AddrInfo()} }
