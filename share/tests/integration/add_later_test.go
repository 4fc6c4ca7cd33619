package integration

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

func startAlone(t *testing.T) *librarytest.Peer {
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	return p
}

func endingIn(span time.Duration) share.AddOptions {
	return share.AddOptions{Term: share.Term{Until: time.Now().Add(span)}}
}

// gets reports whether a peer can download content from another one. It keeps no copy.
func gets(t *testing.T, p, from *librarytest.Peer, id content.ID) bool {
	_, err := p.Get(t, id.String(), share.GetOptions{Peers: []peer.AddrInfo{from.AddrInfo()}, Target: filepath.Join(t.TempDir(), "got"), NoServe: true})
	return err == nil
}

func TestFolderLeavesOutWhatEndsSooner(t *testing.T) {
	peertest.Simulate(t, func(t *testing.T) {
		ann, bob := startAlone(t), startAlone(t)
		dir := filepath.Dir(ann.Write(t, "docs/menu", []byte("menu")))
		draft := ann.Write(t, "docs/draft", []byte("draft"))
		ann.Add(t, dir, share.AddOptions{})
		s := ann.Add(t, draft, endingIn(time.Hour))
		if now, _ := ann.Lib.Lookup(dir); now[0].Files != 1 {
			t.Errorf("the earlier folder still has %d files", now[0].Files)
		}
		checkLeftOut(t, ann, dir, endingIn(time.Minute))
		checkLeftOut(t, ann, dir, endingIn(2*time.Hour), "draft")
		checkLeftOut(t, ann, dir, share.AddOptions{}, "draft")
		if pin, err := share.RecordsOf(ann.Lib).Make(t.Context(), report.Owner{Kind: report.OwnerPin}, dir, false, nil); err != nil || pin.Files != 1 || pin.ProblemCount != 1 {
			t.Errorf("a pin of the folder is %+v, %v; want it without the draft", pin, err)
		}

		time.Sleep(61 * time.Minute)
		checkLeftOut(t, ann, dir, share.AddOptions{}, "draft")
		if gets(t, bob, ann, s.ID) {
			t.Error("the file is served after its end")
		}
		checkLeftOut(t, ann, dir, share.AddOptions{Scope: share.Scope{To: ann.ID()}}, "draft") // as for an offer or a link

		ann.Add(t, draft, share.AddOptions{})
		if _, err := ann.Lib.Remove(t.Context(), draft); err != nil {
			t.Fatal(err)
		}
		checkLeftOut(t, ann, dir, share.AddOptions{})
	})
}

func TestDownloadWithholdsWhatIsRestrictedLater(t *testing.T) {
	for _, how := range []string{"to", "unlisted", "expire", "subfolder"} {
		t.Run(how, func(t *testing.T) {
			peertest.Simulate(t, func(t *testing.T) {
				ann, stopAnn := librarytest.Start(t, node.Config{NoDHT: true})
				bob, cat, eve := startAlone(t), startAlone(t), startAlone(t)
				ann.Write(t, "docs/in/letter", []byte("letter"))
				folder := ann.Add(t, filepath.Dir(ann.Write(t, "docs/menu", []byte("menu"))), share.AddOptions{})
				got, err := bob.Get(t, "docs", share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
				if err != nil {
					t.Fatal(err)
				}
				stopAnn()
				if !gets(t, eve, bob, folder.ID) {
					t.Fatal("the download is not passed on")
				}

				path := filepath.Join(got.Path, "in", "letter")
				letter := content.Root([]byte("letter"))
				o := share.AddOptions{Scope: share.Scope{To: cat.ID()}}
				switch how {
				case "unlisted":
					o.Scope = share.Scope{Unlisted: true}
				case "expire":
					o = endingIn(time.Hour)
				case "subfolder":
					path = filepath.Dir(path)
				}
				var warnings []string
				o.WarnMessage = func(m share.Message) { warnings = append(warnings, m.Key) }
				bob.Add(t, path, o)
				if !slices.Equal(warnings, []string{"add.in_download"}) {
					t.Errorf("add warns of %q, want the other copies of the download", warnings)
				}
				if gets(t, eve, bob, folder.ID) || !bob.Lib.WithholdsEntry(share.Share{Path: got.Path}) {
					t.Error("the folder is passed on with the letter")
				}
				if o.Scope.To != "" && gets(t, eve, bob, letter) {
					t.Error("the letter goes to another device")
				}
				if !gets(t, cat, bob, letter) {
					t.Error("the letter's own share is not served")
				}

				if _, err := bob.Lib.Remove(t.Context(), path); err != nil {
					t.Fatal(err)
				}
				if gets(t, eve, bob, letter) {
					t.Error("the letter is passed on after its share has ended")
				}
				if how == "unlisted" { // the receiver of an offer is given the ID
					return
				}
				if _, _, err := bob.Lib.Refresh(t.Context(), got.Path); !errors.Is(err, share.ErrRefused) {
					t.Errorf("for a link or a pin, Refresh returns %v, want ErrRefused", err)
				}
				offer, err := bob.Lib.Send(t.Context(), share.SendOptions{Paths: []string{got.Path}})
				if err != nil || offer.Size != int64(len("menu")) {
					t.Errorf("an offer of the folder has %d bytes, want only the menu: %v", offer.Size, err)
				}
			})
		})
	}
}

func TestPinGivesWhatIsRestrictedLaterOnlyToMembers(t *testing.T) {
	for _, source := range []string{"share", "replica", "followed group"} {
		t.Run(source, func(t *testing.T) {
			peertest.Simulate(t, func(t *testing.T) {
				member := startAlone(t)
				cat := startAlone(t)
				eve := startAlone(t)
				group := share.Config{IsMember: func(p peer.ID) bool { return p == member.ID() }}
				if source == "followed group" {
					group = share.Config{PinSources: func(content.ID) []peer.AddrInfo { return []peer.AddrInfo{member.AddrInfo()} }}
				}
				ann, _ := librarytest.StartWith(t, node.Config{NoDHT: true}, group)
				letter := ann.Write(t, "docs/letter", []byte("letter"))
				dir := filepath.Dir(ann.Write(t, "docs/menu", []byte("menu")))
				pin, err := share.RecordsOf(ann.Lib).Make(t.Context(), report.Owner{Kind: report.OwnerPin}, dir, false, nil)
				if err != nil {
					t.Fatal(err)
				}
				if source == "replica" {
					if _, err := ann.Lib.Hold(t.Context(), pin.ID, share.HoldOptions{Kind: share.KindDir}); err != nil {
						t.Fatal(err)
					}
					if err := share.RecordsOf(ann.Lib).End(report.Owner{Kind: report.OwnerPin}, dir); err != nil {
						t.Fatal(err)
					}
				}
				var warnings []string
				s := ann.Add(t, letter, share.AddOptions{Scope: share.Scope{To: cat.ID()}, Warn: func(w string) { warnings = append(warnings, w) }})
				if want := "the same content is also shared with devices that know its ID through p2pshare pin"; !slices.Equal(warnings, []string{want}) {
					t.Errorf("add warns %q, want %q", warnings, want)
				}
				if gets(t, eve, ann, s.ID) {
					t.Error("a stranger gets the letter")
				}
				if !gets(t, cat, ann, s.ID) || !gets(t, member, ann, pin.ID) {
					t.Error("the letter's reader, or a member of the group, gets nothing")
				}
			})
		})
	}
}

func TestSealedFolderLeavesOutWhatAReaderMustNotGet(t *testing.T) {
	t.Parallel()
	ann, bob, eve := startAlone(t), startAlone(t), startAlone(t)
	dir := filepath.Dir(ann.Write(t, "docs/menu", []byte("menu")))
	letter := ann.Write(t, "docs/in/letter", []byte("letter"))
	forBob := share.AddOptions{Scope: share.Scope{To: bob.ID()}, Area: ann.Lib.AreaHere()}
	check := func(want int64, readers ...peer.ID) {
		t.Helper()
		result, err := ann.Lib.BeginSealing(t.TempDir(), content.ID{}).Look(t.Context(), share.SealingRequest{Path: dir, Readers: readers})
		if err != nil {
			t.Fatal(err)
		}
		if result.Problems.Count != want {
			t.Errorf("for the readers %v, it leaves out %v; want %d entries", readers, result.Problems.First, want)
		}
	}
	ann.Add(t, dir, forBob)
	check(0, eve.ID()) // the user names the folder itself
	ann.Add(t, filepath.Dir(letter), forBob)
	check(0, ann.ID())
	check(0, ann.ID(), bob.ID())
	check(1, bob.ID(), eve.ID())
	if err := os.RemoveAll(filepath.Dir(letter)); err != nil {
		t.Fatal(err)
	}
	ann.Add(t, ann.Write(t, "docs/pay", []byte("pay")), forBob)
	check(1, eve.ID())
}
