package coord_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

// program uses only the public library.
type program struct {
	t      *testing.T
	peer   *share.Peer
	groups *coord.Coord
	office *coord.Client
	docs   string // its own folder
}

func startProgram(t *testing.T) *program {
	p := &program{t: t, docs: filepath.Join(t.TempDir(), "docs")}
	n := node.Config{Dir: filepath.Join(t.TempDir(), "home"), NoDHT: true, NoMulticast: true, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}}
	var err error
	p.peer, p.groups, err = coord.Start(t.Context(), n, share.Config{}, coord.Config{})
	p.must(err)
	t.Cleanup(func() { p.peer.Close() })
	p.must(os.Mkdir(p.docs, 0o755))
	return p
}

// startOffice returns the only member that stores replicas, and a writer.
func startOffice(t *testing.T) (nas, ann *program) {
	nas, ann = startProgram(t), startProgram(t)
	g, _, err := nas.groups.Create(t.Context(), "office", coord.MemberOptions{})
	nas.must(err)
	nas.office, ann.office = nas.groups.Client(g.ID()), ann.groups.Client(g.ID())
	token, err := nas.office.Invite(t.Context(), coord.AsWriter, time.Hour)
	nas.must(err)
	_, err = ann.groups.Join(t.Context(), token, "office", coord.MemberOptions{})
	ann.must(err)
	return nas, ann
}

func (p *program) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *program) pinLetter(text string, replace bool) (coord.Pinned, error) {
	p.must(os.WriteFile(filepath.Join(p.docs, "letter"), []byte(text), 0o644))
	return p.office.PinPath(p.t.Context(), p.docs, coord.PinPathOptions{Replicas: 1, Replace: replace, Wait: true})
}

func (p *program) expectLetter(name, want string) {
	p.t.Helper()
	target := filepath.Join(p.t.TempDir(), "restored")
	_, err := p.peer.Download(p.t.Context(), "@office/"+name, share.GetOptions{Target: target})
	p.must(err)
	got, err := os.ReadFile(filepath.Join(target, "letter"))
	if string(got) != want {
		p.t.Errorf("%s has the letter %q, %v; want %q", name, got, err, want)
	}
}

func TestProgramKeepsTheNameOfAPin(t *testing.T) {
	t.Parallel()
	_, ann := startOffice(t)
	_, err := ann.office.PinPath(t.Context(), ann.docs, coord.PinPathOptions{Name: "papers", Replicas: 1})
	ann.must(err)

	if second, err := ann.pinLetter("draft", true); err != nil || second.Name != "papers" {
		t.Fatalf("the second pin = %+v, %v", second, err)
	}
}

func TestProgramPinsReplacesAndRestoresAFolder(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	nas, ann := startOffice(t)
	first, err := ann.pinLetter("draft", false)
	if err != nil || first.Verdict.Reason != report.ReasonSafe {
		t.Fatalf("the first pin = %+v, %v", first, err)
	}
	if _, err := ann.pinLetter("the final text", false); !errors.Is(err, coord.ErrConflict) {
		t.Fatalf("a new version without Replace: %v", err)
	}
	second, err := ann.pinLetter("the final text", true)
	if err != nil || second.Replaced != first.ID {
		t.Fatalf("the second pin = %+v, %v", second, err)
	}

	ann.must(os.Remove(filepath.Join(ann.docs, "letter")))
	if _, err := ann.office.PinPath(t.Context(), ann.docs, coord.PinPathOptions{Replace: true}); !errors.Is(err, share.ErrRefused) {
		t.Fatalf("an empty folder as the new version: %v", err)
	}
	ann.expectLetter("docs", "the final text")
	ann.expectLetter("docs#"+first.ID.Short(), "draft")

	taken, err := nas.pinLetter("of another device", true)
	if err != nil || len(taken.Kept) != 1 {
		t.Fatalf("the pin of another device = %+v, %v", taken, err)
	}
	ann.expectLetter(taken.Kept[0].Name, "the final text")
}
