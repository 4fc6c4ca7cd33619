package download_test

import (
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestPatternsUpdateFilesBehindExistingLinks(t *testing.T) {
	for _, c := range []struct{ name, pattern, want string }{
		{"one file", "cur/x", "v1/o=old v1/x=new"},
		{"all files", "cur/*", "v1/o=new v1/x=new"},
		{"linked folder", "cur", "v1/o=new v1/x=new"},
		{"chain", "far/x", "v1/o=old v1/x=new"},
		{"linked file", "file", "v1/o=new v1/x=old"},
	} {
		t.Run(c.name, func(t *testing.T) {
			ann, bob := startLinking(t)
			const links = "cur>v1 far>cur file>cur/o"
			ann.publishLinked("v1/o=old v1/x=old " + links)
			bob.mustGet(ann, "app", share.GetOptions{})

			ann.publishLinked("v1/o=new v1/x=new " + links)
			var notes sharetest.Notes
			bob.mustGet(ann, "app", share.GetOptions{Include: []string{c.pattern}, Note: notes.Add})
			bob.mustHaveLinked(links + " " + c.want)
			if lines := notes.About("symbolic links"); len(lines) > 0 {
				t.Errorf("notes = %q, want none", lines)
			}
		})
	}
}

func TestPatternsKeepAnEditBehindALink(t *testing.T) {
	ann, bob := startLinking(t)
	ann.publishLinked("a=1 b=2 v1/x=old cur>v1")
	bob.mustGet(ann, "app", share.GetOptions{})
	bob.writeLinked("v1/x=mine")

	ann.publishLinked("a=1 b=2 v1/x=new cur>v1")
	got := bob.mustGet(ann, "app", share.GetOptions{Include: []string{"a", "cur/x"}})
	bob.mustHaveLinked("a=1 b=2 cur>v1 v1/x=mine")
	checkNames(t, "Edited", got.Edited, "v1/x")
}

func TestPartIsSavedBehindThePublishersLinkOnly(t *testing.T) {
	ann, bob := startLinking(t)
	ann.publishLinked("v1/x=old v2/x=two cur>v1")
	bob.mustGet(ann, "app", share.GetOptions{})
	part := share.GetOptions{Path: "cur", Target: bob.path("app"), Force: true}
	const want = "cur>v1 v1/.p2pshare-old/yours/x=old v1/x=new v2/x=two"

	ann.publishLinked("v1/x=new v2/x=two cur>v1")
	bob.mustGet(ann, "app", part)
	bob.mustHaveLinked(want)

	ann.publishLinked("v1/x=new v2/x=two cur>v2")
	if _, err := bob.get(ann, "app", part); err == nil {
		t.Error("Get saved the part behind a link to another place")
	}
	bob.mustHaveLinked(want)
}

func TestEditInPlaceOfALinkIsNoCopy(t *testing.T) {
	ann, bob := startLinking(t)
	ann.publishLinked("a=1 b>a")
	bob.mustGet(ann, "app", share.GetOptions{})
	bob.writeLinked("b=mine")

	var notes sharetest.Notes
	bob.mustGet(ann, "app", share.GetOptions{Note: notes.Add})
	bob.mustHaveLinked("a=1 b=mine")
	if lines := notes.About("symbolic links"); len(lines) > 0 {
		t.Errorf("notes = %q, want none", lines)
	}
}

func TestPartBehindALinkKeepsItsLinks(t *testing.T) {
	ann, bob := startLinking(t)
	ann.publishLinked("lib/x.1=1 lib/x>x.1 lib64>lib")
	bob.mustGet(ann, "app", share.GetOptions{Path: "lib64"})
	sharetest.MustHaveLinked(t, bob.path("lib64"), "x>x.1 x.1=1")
}

func TestVerifyReadsALinkedFileOnce(t *testing.T) {
	ann, bob := startLinking(t)
	const size = 100_000
	ann.Write(t, "app/v1/big", sharetest.Bytes(size, "big"))
	ann.writeLinked("cur>v1 one>v1/big two>one")
	ann.Add(t, ann.path("app"), share.AddOptions{})
	bob.mustGet(ann, "app", share.GetOptions{})

	for _, p := range []person{ann, bob} {
		var read int64
		err := p.Lib.Verify(t.Context(), "", share.VerifyOptions{}, func(v share.Verified) error {
			read += v.Read
			return nil
		})
		if err != nil || read < size || read >= 2*size {
			t.Errorf("Verify read %d bytes, %v; want %d and the listing", read, err, size)
		}
	}
}
