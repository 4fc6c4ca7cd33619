package integration

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// checkLeftOut adds a directory, and checks which entries it leaves out.
func checkLeftOut(t *testing.T, p *librarytest.Peer, dir string, o share.AddOptions, want ...string) {
	t.Helper()
	o.DropRestrictions = true // those of the folder itself
	var got []string
	for _, problem := range p.Add(t, dir, o).Problems {
		got = append(got, problem.Path)
	}
	if !slices.Equal(got, want) {
		t.Errorf("with %+v, the folder leaves out %q, want %q", o, got, want)
	}
}

func TestRestrictionSurvivesARenameAndAnEdit(t *testing.T) {
	t.Parallel()
	sharetest.NeedBirthTimes(t)
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	dir := filepath.Dir(ann.Write(t, "docs/flyer", []byte("flyer")))
	private := share.AddOptions{Scope: share.Scope{Unlisted: true}}
	ann.Add(t, ann.Write(t, "docs/tax", []byte("tax")), private)
	ann.Add(t, filepath.Dir(ann.Write(t, "docs/bank/2025", []byte("2025"))), private)
	checkLeftOut(t, ann, dir, share.AddOptions{}, "bank", "tax")

	for _, name := range []string{"bank", "tax"} {
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(dir, name+"-final")); err != nil {
			t.Fatal(err)
		}
	}
	tax := ann.Write(t, "docs/tax-final", []byte("corrected"))
	ann.Write(t, "docs/bank-final/2026", []byte("2026"))
	checkLeftOut(t, ann, dir, share.AddOptions{}, "bank-final", "tax-final")
	ann.Add(t, tax, share.AddOptions{DropRestrictions: true})
	checkLeftOut(t, ann, dir, share.AddOptions{}, "bank-final")
}

func TestFolderKeepsTheExcludesOfAShareInside(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	for _, name := range []string{"work/key", "work/site/key", "work/site/raw/1", "work/site/page"} {
		ann.Write(t, name, []byte(name))
	}
	ann.Add(t, filepath.Join(ann.Folder, "work/site"), share.AddOptions{Exclude: []string{"key", "/raw/"}})

	var warnings []string
	s := ann.Add(t, filepath.Join(ann.Folder, "work"), share.AddOptions{Warn: func(text string) { warnings = append(warnings, text) }})
	isNamed := func(text string) bool { return strings.Contains(text, ": site/key, site/raw/;") }
	if s.Files != 2 || s.ProblemCount != 0 || !slices.ContainsFunc(warnings, isNamed) {
		t.Errorf("the folder has %d files and %d problems, with the warnings %q; want key and site/page", s.Files, s.ProblemCount, warnings)
	}
}

func TestFolderGoesWholeBeyondTheBoundsOfItsDownloads(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	inAnHour := share.Term{Until: time.Now().Add(time.Hour)}
	inAMinute := share.Term{Until: time.Now().Add(time.Minute)}
	dir := filepath.Dir(bob.Write(t, "in/own", []byte("own")))
	for name, o := range map[string]share.AddOptions{"near": {Area: ann.Lib.AreaHere()}, "unserved": {Area: ann.Lib.AreaHere()}, "brief": {Term: inAnHour}, "free": {}} {
		ann.Add(t, ann.Write(t, name, []byte(name)), o)
		if _, err := bob.Get(t, name, share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}, Target: dir, NoServe: name == "unserved"}); err != nil {
			t.Fatal(err)
		}
	}
	checkLeftOut(t, bob, dir, share.AddOptions{})
	checkLeftOut(t, bob, dir, share.AddOptions{Area: bob.Lib.AreaHere()})
	checkLeftOut(t, bob, dir, share.AddOptions{Area: bob.Lib.AreaHere(), Term: inAMinute})
}

func TestShareThatLosesItsNameIsNoLongerWatched(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	first := ann.Add(t, filepath.Dir(ann.Write(t, "2025/photos/a", []byte("a"))), share.AddOptions{Watch: true, Exclude: []string{"*.raw"}})
	ann.Add(t, filepath.Dir(ann.Write(t, "2026/photos/b", []byte("b"))), share.AddOptions{})
	if now, known := ann.Lib.AddOptionsOf(first.Path); !known || now.Watch || len(now.Exclude) != 1 {
		t.Errorf("the first folder has the options %+v, want its patterns and no watching", now)
	}
}

func TestPrivateDownloadStaysOutUntilItIsMovedToAnotherFolder(t *testing.T) {
	t.Parallel()
	sharetest.NeedBirthTimes(t)
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	docs := filepath.Dir(bob.Write(t, "docs/flyer", []byte("flyer")))
	for _, name := range []string{"pay", "tax", "photo"} {
		ann.Add(t, ann.Write(t, name, []byte(name)), share.AddOptions{Scope: share.Scope{To: bob.ID()}})
		if _, err := bob.Get(t, name, share.GetOptions{Dir: docs}); err != nil {
			t.Fatal(err)
		}
	}
	album := filepath.Dir(bob.Write(t, "album/cover", []byte("cover")))
	papers := docs + "-2026"
	err := errors.Join(
		os.Rename(filepath.Join(docs, "tax"), filepath.Join(docs, "tax-final")),
		os.Rename(filepath.Join(docs, "photo"), filepath.Join(album, "photo")),
		os.Rename(docs, papers))
	if err != nil {
		t.Fatal(err)
	}
	checkLeftOut(t, bob, papers, share.AddOptions{}, "pay", "tax-final")
	checkLeftOut(t, bob, album, share.AddOptions{})
}

func TestRestrictedSourceCompletesAFolderWhosePublicCopyWasEdited(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 3)
	ann, bob, cat := net[1], net[2], net[3]
	var album share.Share
	for p, scope := range map[*librarytest.Peer]share.Scope{ann: {To: bob.ID()}, cat: {}} {
		p.Write(t, "album/cover", []byte("cover"))
		album = p.Add(t, filepath.Dir(p.Write(t, "album/photo", []byte("photo"))), share.AddOptions{Scope: scope})
	}
	cat.Write(t, "album/photo", []byte("cut"))
	got, err := bob.Get(t, album.ID.String(), share.GetOptions{Dir: t.TempDir(), Peers: []peer.AddrInfo{cat.AddrInfo(), ann.AddrInfo()}})
	photo, _ := os.ReadFile(filepath.Join(got.Path, "photo"))
	if err != nil || string(photo) != "photo" || got.Shared != nil {
		t.Errorf("Get = %+v, %v, with the photo %q, want a whole copy that is not seeded", got, err, photo)
	}
}

func TestRestrictedFileLeavesAFolderAlsoUnderItsLinks(t *testing.T) {
	t.Parallel()
	for _, restricted := range []string{"docs/bank/tax", "docs/bank"} {
		ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
		dir := filepath.Dir(ann.Write(t, "docs/menu", []byte("menu")))
		ann.Write(t, "docs/bank/tax", []byte("tax"))
		for link, target := range map[string]string{"latest": "bank/tax", "money": "bank"} {
			err := os.Symlink(filepath.FromSlash(target), filepath.Join(dir, link))
			if _, unreadable := os.Readlink(filepath.Join(dir, link)); err != nil || unreadable != nil {
				t.Skip("this disk has no symbolic links")
			}
		}
		ann.Add(t, dir, share.AddOptions{})

		ann.Add(t, filepath.Join(ann.Folder, restricted), share.AddOptions{Scope: share.Scope{Unlisted: true}})
		if found, err := ann.Lib.Lookup(dir); err != nil || found[0].Files != 1 {
			t.Errorf("after %s was restricted, the folder is %+v, %v; want 1 file", restricted, found, err)
		}
		if s := ann.Add(t, dir, share.AddOptions{}); s.Files != 1 {
			t.Errorf("added again, the folder has %d files; want 1", s.Files)
		}
	}
}

func TestLinkThatNoListingCanHaveIsNamed(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	dir := filepath.Dir(filepath.Dir(ann.Write(t, "sdk/v1/a", []byte("a"))))
	for _, link := range [][2]string{{"links/current", "../v1"}, {"only/all", "../links"}} {
		at := filepath.Join(dir, link[0])
		err := errors.Join(os.Mkdir(filepath.Dir(at), 0o755), os.Symlink(filepath.FromSlash(link[1]), at))
		if _, unreadable := os.Readlink(at); err != nil || unreadable != nil {
			t.Skip("this disk has no symbolic links")
		}
	}

	var warnings []string
	ann.Add(t, dir, share.AddOptions{Warn: func(text string) { warnings = append(warnings, text) }})
	if len(warnings) != 1 || !strings.HasSuffix(warnings[0], ": 1, such as only/all") {
		t.Errorf("the warnings are %q; want one about only/all", warnings)
	}
}
