package share

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func simulateFollowingLinks(t *testing.T, test func(*testing.T, *following)) {
	t.Parallel()
	sharetest.NeedLinks(t)
	simulateFollowing(t, test)
}

// changeLinked removes some paths of the publisher, writes files and links, and updates the followed directory.
func (f *following) changeLinked(removed, written string) error {
	f.t.Helper()
	for name := range strings.FieldsSeq(removed) {
		if err := os.RemoveAll(filepath.Join(f.from, name)); err != nil {
			f.t.Fatal(err)
		}
	}
	sharetest.WriteLinked(f.t, f.from, written)
	return f.update(f.t.Context())
}

func TestFollowChangesLinks(t *testing.T) {
	simulateFollowingLinks(t, func(t *testing.T, f *following) {
		const same = "s1=1 s2=2 s3=3 v1/a=one v2/a=two"
		f.changeLinked("", same)
		for _, version := range []string{
			"x>v1 y=file",
			"x>v2 y>s1",
			"x/a=own x/l>a y=again",
			"x>v1 y>v2",
			"x/l>../s2 y>s3 z/top>..",
			"y>s3",
		} {
			if err := f.changeLinked("x y z", version); err != nil {
				t.Errorf("%s: %v", version, err)
			}
			sharetest.MustHaveLinked(t, f.to, same+" "+version)
		}

		f.changeLinked("", "s1=changed")
		f.changeLinked("", "s3=behind")
		sharetest.MustHaveLinked(t, f.to, "s1=changed s2=2 s3=behind v1/a=one v2/a=two y>s3")
		if want := int64(len("changed2behindonetwo")); f.record.Size != want {
			t.Errorf("Size = %d, want %d", f.record.Size, want)
		}
	})
}

// TestFollowRandomLinks lets the publisher turn a few paths into files, directories and links again and again.
func TestFollowRandomLinks(t *testing.T) {
	testset.Slow(t)
	simulateFollowingLinks(t, func(t *testing.T, f *following) {
		seed := testset.Seed()
		random := rand.New(rand.NewPCG(seed, 0))
		const same = "s1=1 s2=2 s3=3 s4=4 v1/a=one v2/a=two"
		f.changeLinked("", same)
		for range testset.Count(25, 150, 2000) {
			items := []string{same}
			targets := []string{".", "s1", "v1", "v2", "v2/a"}
			for _, name := range []string{"x", "y", "z"} {
				target := targets[random.IntN(len(targets))]
				forms := []string{"", "@=1", "@=two", "@/a=one", "@/a=two", "@/a=3 @/l>../" + target, "@/l>../" + target, "@>" + target, "@>" + target}
				form := forms[random.IntN(len(forms))]
				if form != "" {
					items = append(items, strings.ReplaceAll(form, "@", name))
				}
				if form != "" && !strings.HasPrefix(form, "@/l") { // no listing has a directory with only links to links to directories
					targets = append(targets, name)
				}
			}

			version := strings.Join(items, " ")
			err := f.changeLinked("x y z", strings.TrimPrefix(version, same))
			sharetest.MustHaveLinked(t, f.to, version)
			if err != nil || t.Failed() {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
	})
}

func TestFollowKeepsWhatTheUserDidToLinks(t *testing.T) {
	simulateFollowingLinks(t, func(t *testing.T, f *following) {
		const same = "v1/a=1 v2/a=2 v3/a=3"
		f.changeLinked("", same+" changed>v1 deleted>v1 filled/a=1")
		sharetest.WriteLinked(t, f.to, "changed>v3 filled/b=mine")
		if err := os.Remove(filepath.Join(f.to, "deleted")); err != nil {
			t.Fatal(err)
		}

		f.changeLinked("", "changed>v2 filled>v1")
		sharetest.MustHaveLinked(t, f.to, "changed>v3 filled/a=1 filled/b=mine "+same)
		if f.record.LinkCopies != 1 {
			t.Errorf("LinkCopies = %d, want 1", f.record.LinkCopies)
		}

		f.changeLinked("changed", "deleted>v2")
		sharetest.MustHaveLinked(t, f.to, "changed>v3 deleted>v2 filled/a=1 filled/b=mine "+same)
	})
}

func TestFollowAdoptsALinkInPlaceOfACopy(t *testing.T) {
	simulateFollowingLinks(t, func(t *testing.T, f *following) {
		f.changeLinked("", "v/a=1 x/a=1")
		sharetest.WriteLinked(t, f.to, "x>v")
		if err := f.changeLinked("", "x>v"); err != nil {
			t.Error(err)
		}
		sharetest.MustHaveLinked(t, f.to, "v/a=1 x>v")
	})
}

func TestFollowChangesNothingThroughALink(t *testing.T) {
	simulateFollowingLinks(t, func(t *testing.T, f *following) {
		f.changeLinked("", "a=1 b=2 c=3 sub/changed=4 sub/removed=5")
		if err := os.Rename(filepath.Join(f.to, "sub"), filepath.Join(f.to, "mine")); err != nil {
			t.Fatal(err)
		}
		sharetest.WriteLinked(t, f.to, "sub>mine")

		err := f.changeLinked("sub/removed", "a=new sub/changed=new sub/new=new sub/link>../b")
		if !errors.Is(err, ErrPartial) || !strings.Contains(err.Error(), "sub is a symbolic link") {
			t.Errorf("the update = %v, want an error that names the link", err)
		}
		sharetest.MustHaveLinked(t, f.to, "a=new b=2 c=3 mine/changed=4 mine/removed=5 sub>mine")
	})
}

func TestAddReadsALinkedFileOnce(t *testing.T) {
	t.Parallel()
	sharetest.NeedLinks(t)
	ann, _ := startPeer(t, node.Config{})
	dir := filepath.Join(ann.dir, "app")
	sharetest.WriteLinked(t, dir, "m/file=12345 .hidden=123 a>m/file b>m y>m z>m/file h1>.hidden h2>.hidden")

	if _, err := ann.lib.Add(t.Context(), dir, AddOptions{}); err != nil {
		t.Fatal(err)
	}
	if read := ann.lib.files.Hashed.Load(); read != 8 {
		t.Errorf("Add has read %d bytes, want 8", read)
	}
}

func TestLinkDoesNotNameAFileThatWasTakenOut(t *testing.T) {
	t.Parallel()
	sharetest.NeedLinks(t)
	ann, _ := startPeer(t, node.Config{})
	bob, _ := startPeer(t, node.Config{})
	dir := filepath.Join(ann.dir, "app")
	sharetest.WriteLinked(t, dir, "a=1 secret/b=2 x>secret/b y>a")
	_, err1 := ann.lib.Add(t.Context(), dir, AddOptions{})
	_, err2 := ann.lib.Add(t.Context(), filepath.Join(dir, "secret"), AddOptions{Scope: Scope{To: bob.ID()}})
	r, _, err3 := ann.lib.catalog.ByPath(dir)
	attrs, err4 := os.ReadFile(ann.lib.adder.Listings.Path(r.Attrs))
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	if text := string(attrs); strings.Contains(text, "secret") || !strings.Contains(text, "..p2p-part/y/..p2p-part/a") {
		t.Errorf("the attributes must have only the link y:\n%s", text)
	}
}

func TestScanOfSingleFilesKeepsLinks(t *testing.T) {
	t.Parallel()
	sharetest.NeedLinks(t)
	ann := openLibrary(t, Config{}) // it does not run, so no watcher scans beside the test
	other := openLibrary(t, Config{})
	dir := filepath.Join(t.TempDir(), "app")
	sharetest.WriteLinked(t, dir, "a=1 b=1 c=2 x>a y>c")
	addTo(t, ann, dir, AddOptions{Watch: true})

	for _, change := range []string{"x>b", "y=2", "new>c", "d=4"} {
		sharetest.WriteLinked(t, dir, change)
		changed := filepath.Join(dir, change[:strings.IndexAny(change, "=>")])
		scan, err := ann.adder.Scan(t.Context(), dir, []string{changed}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}

		whole := addTo(t, other, dir, AddOptions{})
		if s := scan.Share; s.ID != whole.ID || s.Attrs != whole.Attrs || s.LinkedSize != whole.LinkedSize {
			t.Errorf("%s: the scan gives %+v, want %+v", change, s, whole)
		}
	}
}

func TestLinkReturnsWithItsRebuiltTarget(t *testing.T) {
	t.Parallel()
	sharetest.NeedLinks(t)
	ann := openLibrary(t, Config{})
	dir := filepath.Join(t.TempDir(), "app")
	sharetest.WriteLinked(t, dir, "a=1 latest>build")
	addTo(t, ann, dir, AddOptions{Watch: true})

	sharetest.WriteLinked(t, dir, "b=2")
	if _, err := ann.adder.Scan(t.Context(), dir, []string{filepath.Join(dir, "b")}, nil, nil); err != nil {
		t.Errorf("the scan of an unrelated file: %v", err)
	}

	sharetest.WriteLinked(t, dir, "build=3")
	scan, err := ann.adder.Scan(t.Context(), dir, []string{filepath.Join(dir, "build")}, nil, nil)
	if errors.Is(err, watch.ErrWhole) {
		scan, err = ann.adder.Scan(t.Context(), dir, nil, nil, nil)
	}
	if s := scan.Share; err != nil || s.Files != 4 || s.ProblemCount != 0 {
		t.Errorf("%d files with the problems %v, %v; want 4 with the link", s.Files, s.Problems, err)
	}
}
