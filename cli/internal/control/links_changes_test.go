package control

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
)

// linkOffer serves an offer by a new link, as each process of a peer does, and returns a guest of that link.
func linkOffer(t *testing.T, p *running, o share.Offer, address string) (_ *guest, stop func()) {
	var g errgroup.Group
	ctx, cancel := context.WithCancel(t.Context())
	url := must(p.server.links.LinkOffered(ctx, &g, o, "127.0.0.1"))(t)
	stop = func() {
		cancel()
		g.Wait()
	}
	t.Cleanup(stop)
	return newGuest(t, url, address), stop
}

// sendFolder offers a folder with these files, each of which contains its name.
func sendFolder(t *testing.T, p *running, files ...string) (o share.Offer, dir string) {
	dir = t.TempDir()
	for _, name := range files {
		writeOwnName(t, dir, name)
	}
	return must(p.lib.Send(t.Context(), share.SendOptions{Paths: []string{dir}}))(t), dir
}

func writeOwnName(t *testing.T, dir, name string) {
	if err := os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644); err != nil {
		t.Fatal(err)
	}
}

func awaitDelivery(t *testing.T, p *running, to string) {
	t.Helper()
	awaitThat(t, "the offer is delivered to "+to, func() bool {
		o := p.lib.Offers()[0]
		return o.State == share.OfferDelivered && len(o.Takers) == 1 && o.Takers[0].Alias == to
	})
}

func TestLinkServesItsFolderAfterThatIsSharedAgain(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	o, dir := sendFolder(t, p, "one", "two")
	bob, _ := linkOffer(t, p, o, "127.0.0.2")
	writeOwnName(t, dir, "later")
	must(p.lib.Send(t.Context(), share.SendOptions{Paths: []string{dir}}))(t)
	bob.checkAsProgram(bob.password,
		programRequest{"GET", "/one", "", nil, 200, "one"},
		programRequest{"GET", "/later", "", nil, 404, "no such file"})
	_, archive, _ := bob.do("GET", "/", "", nil, "Authorization", bob.authorization())
	files := must(zip.NewReader(strings.NewReader(archive), int64(len(archive))))(t).File
	if len(files) != 2 || time.Since(files[0].Modified) > 24*time.Hour {
		t.Errorf("the archive has %d files, the first of %v; want two with their dates", len(files), files[0].Modified)
	}
	awaitDelivery(t, p, "127.0.0.2")
}

func TestRemoveEndsOffersOnlyIfTheShareWasForThem(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	sent, dir := sendFolder(t, p, "one")
	added := p.add(t, "film", []byte("film"))
	also := must(p.lib.Send(t.Context(), share.SendOptions{Paths: []string{added.Path}}))(t)
	var lines []string
	for _, path := range []string{dir, added.Path} {
		err := connect(t, p.home).Remove(t.Context(), RemoveRequest{What: path}, func(e api.Event) {
			lines = append(lines, fmt.Sprint(e.(*Removed).Offers))
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"&{[" + sent.ID + "] []}", "&{[] [" + also.ID + "]}"}; !slices.Equal(lines, want) {
		t.Errorf("the ended and the open offers are %q, want %q", lines, want)
	}
	if now := p.lib.Offers(); now[0].State != share.OfferEnded || !now[1].State.Open() {
		t.Errorf("the offers are %s and %s", now[0].State, now[1].State)
	}
}

func TestFilesBeforeAndAfterARestartAreOneUse(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	o, _ := sendFolder(t, p, "one", "two")
	bob, stop := linkOffer(t, p, o, "127.0.0.2")
	bob.checkAsProgram(bob.password, programRequest{"GET", "/one", "", nil, 200, "one"})
	awaitThat(t, "the first file has arrived", func() bool { return len(p.lib.Offers()[0].Takers) == 1 })
	stop()
	bob, _ = linkOffer(t, p, o, "127.0.0.2")
	bob.checkAsProgram(bob.password, programRequest{"GET", "/two", "", nil, 200, "two"})
	awaitDelivery(t, p, "127.0.0.2")
}

func TestDownloadThatARestartHasCutIsOneUse(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	path := filepath.Join(t.TempDir(), "film")
	if err := os.WriteFile(path, make([]byte, 32<<20), 0o644); err != nil { // more than the buffers of a connection
		t.Fatal(err)
	}
	o := must(p.lib.Send(t.Context(), share.SendOptions{Paths: []string{path}}))(t)
	bob, stop := linkOffer(t, p, o, "127.0.0.2")
	defer bob.begin("GET /", "").Close()
	stop()
	bob, _ = linkOffer(t, p, o, "127.0.0.2")
	bob.awaitStatus("GET", "/", 206, "Range", "bytes=1-")
	awaitDelivery(t, p, "127.0.0.2")
}

// The second request stands for the first one in a later process, in which no slot is reserved yet.
func TestGuestWhoHasUploadedBeforeARestartKeepsTheUse(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	before := must(p.lib.RequestFiles(share.RequestOptions{Dir: t.TempDir()}))(t)
	bob, stop := linkOffer(t, p, before, "127.0.0.2")
	bob.password = before.Code
	unfinished := bob.begin("PUT /cut", "Content-Length: 3\r\nExpect: 100-continue\r\n")
	bob.checkAsProgram(bob.password, programRequest{"PUT", "/one", "1", nil, 201, "saved"})
	unfinished.Close()
	stop()

	after := must(p.lib.RequestFiles(share.RequestOptions{Dir: t.TempDir()}))(t)
	if err := p.lib.SaveGuests(after.ID, must(p.lib.LoadGuests(before.ID))(t)); err != nil {
		t.Fatal(err)
	}
	cat, _ := linkOffer(t, p, after, "127.0.0.3")
	cat.checkAsProgram(after.Code, programRequest{"PUT", "/two", "2", nil, 503, "Somebody else"})
}

func TestRemoveTakesOnlyThatFileOutOfAnOffer(t *testing.T) {
	t.Parallel()
	ann := startRunning(t)
	bob := startRunning(t)
	dir := t.TempDir()
	writeOwnName(t, dir, "mistake")
	writeOwnName(t, dir, "letter")
	mistake, letter := filepath.Join(dir, "mistake"), filepath.Join(dir, "letter")
	o := must(ann.lib.Send(t.Context(), share.SendOptions{Paths: []string{mistake, letter}}))(t)
	remove := func(path string) {
		if err := connect(t, ann.home).Remove(t.Context(), RemoveRequest{What: path}, func(api.Event) {}); err != nil {
			t.Fatal(err)
		}
	}
	cat, _ := linkOffer(t, ann, o, "127.0.0.2")
	remove(mistake)
	must(ann.lib.Add(t.Context(), mistake, share.AddOptions{Scope: share.Scope{To: ann.node.ID()}}))(t)

	found := must(bob.lib.ReceiveCode(t.Context(), must(share.ParseCode(o.Code))(t), share.ReceiveOptions{Peers: []peer.AddrInfo{ann.node.AddrInfo()}}))(t)
	taken, err := bob.lib.Take(t.Context(), found, share.TakeOptions{Dir: bob.dir})
	if !errors.Is(err, share.ErrPartial) || len(taken) != 1 || taken[0].Name != "letter" {
		t.Errorf("the receiver takes %+v, %v; want only the letter", taken, err)
	}
	if problem := ann.lib.Offers()[0].Problem; !strings.Contains(problem, "mistake, because you have stopped") {
		t.Errorf("the sender is told %q", problem)
	}
	cat.awaitStatus("GET", "/mistake", 404)
	cat.awaitStatus("GET", "/letter", 200)

	remove(letter)
	if state := ann.lib.Offers()[0].State; state != share.OfferEnded {
		t.Errorf("without files the offer is %s", state)
	}
}
