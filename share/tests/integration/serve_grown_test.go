package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// addForOthers shares the file or directory at each path with a peer that is not in the test.
func addForOthers(t *testing.T, p *librarytest.Peer, paths []string) {
	t.Helper()
	other := share.Scope{To: sharetest.ID(t, sharetest.Key(t, 77))}
	for _, path := range paths {
		if _, err := p.Lib.Add(t.Context(), path, share.AddOptions{Scope: other}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestSharesForOthersHideNoShare(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ben, _ := librarytest.Start(t, node.Config{NoDHT: true})
	forBen := share.AddOptions{Scope: share.Scope{To: ben.ID()}}
	fromAnn := share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}}
	bens := ann.Add(t, ann.Write(t, "ben/invoice.pdf", []byte("ben")), forBen)

	var others []string
	for i := range 70 {
		others = append(others, ann.Write(t, fmt.Sprintf("%d/invoice.pdf", i), []byte("terms")))
	}
	addForOthers(t, ann, others)

	if got, err := ben.Get(t, "invoice.pdf", fromAnn); err != nil || got.ID != bens.ID {
		t.Errorf("the first file of the name: got %s, %v; want %s", got.ID, err, bens.ID)
	}
	if holder, ok := ann.Lib.FindNameHolder(filepath.Join(ann.Folder, "new", "invoice.pdf"), forBen); !ok || holder.Path != bens.Path {
		t.Errorf("the name belongs to %q, want %q", holder.Path, bens.Path)
	}

	ann.Add(t, filepath.Dir(ann.Write(t, "offer/terms.pdf", []byte("terms"))), forBen)
	if _, err := ben.Get(t, "offer", fromAnn); err != nil {
		t.Errorf("the last share with the content: %v", err)
	}

	var warnings []string
	ann.Add(t, ann.Write(t, "terms.pdf", []byte("terms")), share.AddOptions{Warn: func(w string) { warnings = append(warnings, w) }})
	if len(warnings) != 21 || !strings.HasSuffix(warnings[20], ": 51") {
		t.Errorf("%d warnings, want 20 that name a share and one that counts 51 more:\n%s", len(warnings), strings.Join(warnings, "\n"))
	}
}

func TestLastOfManyEqualFilesIsServed(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ben, _ := librarytest.Start(t, node.Config{NoDHT: true})
	var forms []string
	for i := range 20 {
		forms = append(forms, ann.Write(t, fmt.Sprintf("forms/%02d", i), []byte("empty form")))
	}
	ann.Add(t, filepath.Dir(forms[0]), share.AddOptions{})
	for _, path := range forms[:19] {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}

	_, err := ben.Get(t, "forms", share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
	got, errRead := os.ReadFile(filepath.Join(ben.Folder, "forms", "19"))
	if err := errors.Join(err, errRead); err != nil || string(got) != "empty form" {
		t.Errorf("the remaining file is %q, %v", got, err)
	}
}

func TestLinkToTheLastOfManyEqualFilesStaysRestricted(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	var last string
	for i := range 70 {
		last = ann.Write(t, fmt.Sprintf("private/%02d", i), []byte("secret"))
	}
	addForOthers(t, ann, []string{filepath.Dir(last)})
	public := filepath.Dir(ann.Write(t, "public/copy", []byte("secret")))
	for _, name := range []string{"link1", "link2"} {
		if err := os.Link(last, filepath.Join(public, name)); err != nil {
			t.Fatal(err)
		}
	}

	s, _ := ann.Lib.Add(t.Context(), public, share.AddOptions{})
	if s.Files != 1 || s.ProblemCount != 2 {
		t.Errorf("%d files and the problems %v, want the copy without the links", s.Files, s.Problems)
	}
}

func TestLargePrivateDownloadRestrictsOnlyItsFiles(t *testing.T) {
	testset.Long(t, "saves 10,050 files")
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ben, _ := librarytest.Start(t, node.Config{NoDHT: true})
	for i := range 10_050 {
		ann.Write(t, fmt.Sprintf("docs/%d", i), fmt.Append(nil, i))
	}
	ann.Add(t, filepath.Join(ann.Folder, "docs"), share.AddOptions{Scope: share.Scope{To: ben.ID()}})
	ben.Write(t, "all/docs/mine", []byte("mine"))

	o := share.GetOptions{Dir: filepath.Join(ben.Folder, "all"), Force: true}
	o.Peers = []peer.AddrInfo{ann.AddrInfo()}
	if _, err := ben.Get(t, "docs", o); err != nil {
		t.Fatal(err)
	}

	s, _ := ben.Lib.Add(t.Context(), o.Dir, share.AddOptions{})
	if s.Files != 1 || s.ProblemCount != 10_050 {
		t.Errorf("the share has %d files and leaves out %d, want Ben's own file and 10,050", s.Files, s.ProblemCount)
	}
}

func TestNameMeansTheShareThatWasAddedLast(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ben, _ := librarytest.Start(t, node.Config{NoDHT: true})
	for i := range 70 {
		if _, err := ann.Lib.Add(t.Context(), ann.Write(t, fmt.Sprintf("%d/report.pdf", i), fmt.Append(nil, i)), share.AddOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	want := ann.Add(t, filepath.Join(ann.Folder, "0", "report.pdf"), share.AddOptions{})

	o := share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}, Note: func(note string) {
		if strings.Contains(note, "too many devices") {
			t.Errorf("note %q, although one device has the name", note)
		}
	}}
	if got, err := ben.Get(t, "report.pdf", o); err != nil || got.ID != want.ID {
		t.Errorf("got %s, %v; want %s, which was added again", got.ID, err, want.ID)
	}

	older := content.Root([]byte("30"))
	cat, _ := librarytest.Start(t, node.Config{NoDHT: true})
	if got, err := cat.Get(t, "report.pdf#"+older.Short(), o); err != nil || got.ID != older {
		t.Errorf("got %s, %v; want %s by its short ID", got.ID, err, older)
	}
}
