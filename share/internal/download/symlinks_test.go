package download_test

import (
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func startLinking(t *testing.T) (ann, bob person) {
	t.Parallel()
	sharetest.NeedLinks(t)
	return startPerson(t), startPerson(t)
}

// publishLinked shares the directory "app" with exactly these files and links.
func (p person) publishLinked(items string, exclude ...string) share.Share {
	p.remove("app")
	p.writeLinked(items)
	return p.Add(p.t, p.path("app"), share.AddOptions{Exclude: exclude})
}

func (p person) writeLinked(items string) { sharetest.WriteLinked(p.t, p.path("app"), items) }

func (p person) mustHaveLinked(want string) {
	p.t.Helper()
	sharetest.MustHaveLinked(p.t, p.path("app"), want)
}

func TestLinksArriveAreSeededAndKeepTheID(t *testing.T) {
	ann, bob := startLinking(t)
	const want = "bin/tool>../cur/run cur>v2 only/top>.. v2/run=12345"
	original := ann.publishLinked("v2/run=12345 cur>v2 bin/tool>../cur/run only/top>..")
	got := bob.mustGet(ann, "app", share.GetOptions{})
	bob.mustHaveLinked(want)
	if got.Size != 5 || original.Size != 15 || original.LinkedSize != 10 {
		t.Errorf("got %d bytes of a share with %d, of which %d are linked; want 5, 15 and 10", got.Size, original.Size, original.LinkedSize)
	}
	if again := bob.mustGet(ann, "app", share.GetOptions{}); !again.Already || again.Extra.Count > 0 {
		t.Errorf("the second download = %+v, want no change", again)
	}

	cat := startPerson(t)
	if _, err := cat.Get(t, original.ID.String(), share.GetOptions{Peers: []peer.AddrInfo{bob.AddrInfo()}}); err != nil {
		t.Fatal(err)
	}
	cat.mustHaveLinked(want)
	if added := cat.Add(t, cat.path("app"), share.AddOptions{}); added.ID != original.ID {
		t.Errorf("the copy has the ID %s, want %s", added.ID, original.ID)
	}
}

func TestUpdatesChangeLinks(t *testing.T) {
	ann, bob := startLinking(t)
	const same = "s1=1 s2=2 s3=3 v1/a=one v2/a=two"
	for _, version := range []struct{ published, want string }{
		{"x>v1 y=file", "x>v1 y=file"},
		{"x>v2 y>s1", "x>v2 y>s1"},
		{"x/a=own x/l>a y=again", "x/a=own x/l>a y=again"},
		{"x>v1 y>v2", "x>v1 y>v2"},
		{"x/l>../s2 y>s3", "x/l>../s2 y>s3"},
	} {
		ann.publishLinked(same + " " + version.published)
		got := bob.mustGet(ann, "app", share.GetOptions{})
		bob.mustHaveLinked(same + " " + version.want)
		if got.Edited.Count+got.Extra.Count > 0 || got.Already {
			t.Errorf("%s: edited %v, extra %v, already %v", version.published, got.Edited, got.Extra, got.Already)
		}
	}
	sharetest.MustHaveLinked(t, bob.path("app/.p2pshare-old"), "yours/x/l>a") // only this path has no successor
}

func TestCopiesBecomeLinksUnlessTheyAreTheUsers(t *testing.T) {
	ann, bob := startLinking(t)
	ann.publishLinked("v/a=1 edited/a=1 filled/a=1 plain/a=1")
	bob.mustGet(ann, "app", share.GetOptions{})
	bob.writeLinked("edited/a=mine filled/b=mine")

	ann.publishLinked("v/a=1 edited>v filled>v plain>v")
	var notes sharetest.Notes
	got := bob.mustGet(ann, "app", share.GetOptions{Note: notes.Add})
	bob.mustHaveLinked("edited/a=mine filled/a=1 filled/b=mine plain>v v/a=1")
	checkNames(t, "Edited", got.Edited, "edited/a")
	if lines := notes.About("symbolic links"); !slices.Equal(lines, []string{"symbolic links that were saved as copies: 1"}) {
		t.Errorf("notes = %q, want one that counts only the copy in filled", lines)
	}
}

func TestLinkOfTheUserStaysUnlessForced(t *testing.T) {
	ann, bob := startLinking(t)
	const same = "v1/a=1 v2/a=2 v3/a=3"
	ann.publishLinked(same + " x>v1")
	bob.mustGet(ann, "app", share.GetOptions{})
	bob.writeLinked("x>v3")

	ann.publishLinked(same + " x>v2 y>x")
	got := bob.mustGet(ann, "app", share.GetOptions{})
	bob.mustHaveLinked(same + " x>v3 y/a=2")
	checkNames(t, "Edited", got.Edited, "x")

	got = bob.mustGet(ann, "app", share.GetOptions{Force: true})
	bob.mustHaveLinked(same + " x>v2 y>x")
	checkNames(t, "SetAside", got.SetAside, "x")
}

func TestNewLinkDoesNotLeadToAnEdit(t *testing.T) {
	ann, bob := startLinking(t)
	ann.publishLinked("v1/a=1 v2/a=2 x>v1")
	bob.mustGet(ann, "app", share.GetOptions{})
	bob.writeLinked("v2/a=mine")

	ann.publishLinked("v1/a=1 v2/a=2 x>v2")
	bob.mustGet(ann, "app", share.GetOptions{})
	bob.mustHaveLinked("v1/a=1 v2/a=mine x/a=2")
}

func TestNothingIsWrittenThroughALinkOfTheUser(t *testing.T) {
	ann, bob := startLinking(t)
	ann.publishLinked("a=1 sub/b=2")
	bob.mustGet(ann, "app", share.GetOptions{})
	bob.writeLinked("mine/b=2 sub>mine")
	bob.mustGet(ann, "app", share.GetOptions{})

	ann.publishLinked("a=1 sub/b=new sub/c=3 sub/l>../a")
	if _, err := bob.get(ann, "app", share.GetOptions{Force: true}); !errors.Is(err, share.ErrPartial) {
		t.Errorf("Get = %v, want ErrPartial", err)
	}
	bob.mustHaveLinked("a=1 mine/b=2 sub>mine")
}

func TestLinkWaitsForItsFiles(t *testing.T) {
	ann, bob := startLinking(t)
	ann.publishLinked("v1/a=1 x>v1")
	bob.mustGet(ann, "app", share.GetOptions{})

	ann.publishLinked("v1/a=1 v2/a=2 x>v2")
	if err := os.MkdirAll(bob.path("app/v2/a"), 0o755); err != nil {
		t.Fatal(err)
	}
	if _, err := bob.get(ann, "app", share.GetOptions{}); !errors.Is(err, share.ErrPartial) {
		t.Errorf("Get = %v, want ErrPartial", err)
	}
	bob.mustHaveLinked("v1/a=1 x>v1")

	bob.remove("app/v2")
	bob.mustGet(ann, "app", share.GetOptions{})
	bob.mustHaveLinked("v1/a=1 v2/a=2 x>v2")
}

func TestLinkIsACopyIfItsTargetIsNotSaved(t *testing.T) {
	ann, bob := startLinking(t)
	ann.publishLinked("a=1 .hidden=2 secret=3 sub/b=4 h>.hidden s>secret sub/in>b sub/out>../a", "secret")
	bob.mustGet(ann, "app", share.GetOptions{Include: []string{"h", "s", "in"}})
	bob.mustHaveLinked("h=2 sub/in=4")

	bob.mustGet(ann, "app", share.GetOptions{Path: "sub"})
	sharetest.MustHaveLinked(t, bob.path("sub"), "b=4 in>b out=1")
}

func TestResumedDownloadWritesThroughNoLink(t *testing.T) {
	ann, bob := startLinking(t)
	ann.publishLinked("v1/a=1 v2/a=2 x>v2")
	sharetest.WriteLinked(t, bob.path(".app.p2p-part"), "v1/a=1 v2>v1 x/a=2")
	bob.mustGet(ann, "app", share.GetOptions{})
	bob.mustHaveLinked("v1/a=1 v2/a=2 x>v2")
}
