package control

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// slowDownload is a download from Ann to Bob's directory dir, which is too slow to end during a test.
type slowDownload struct {
	*testing.T
	ann, bob *running
	client   *Client // Bob's
	dir      string
	offer    string // the ID, if Ann has made an offer
}

// othersParts belong to other downloads. One is in a directory of the user, whose name Ann also uses.
var othersParts = []string{".other.p2p-part", "Course/.other.p2p-part"}

// connectAnnAndBob is newSlowDownload without the limit and the files.
func connectAnnAndBob(t *testing.T) *slowDownload {
	d := &slowDownload{T: t, ann: startRunning(t), dir: t.TempDir()}
	d.bob = startRunning(t, d.ann)
	d.client = connect(t, d.bob.home)
	d.check(d.ann.node.Connect(t.Context(), d.bob.node.AddrInfo()))
	return d
}

func newSlowDownload(t *testing.T) *slowDownload {
	d := connectAnnAndBob(t)
	must(d.client.Limits(t.Context(), LimitsRequest{MaxDown: new(int64(content.GroupSize))}))(t)

	for _, name := range []string{"talk.mp4", "Course/week1/film", "Talks/film"} {
		d.write(d.ann.dir, name, seeded(64*content.GroupSize, name))
	}
	for _, name := range append([]string{"talk.mp4", "Course/mine"}, othersParts...) {
		d.write(d.dir, name, []byte("Bob's"))
	}
	return d
}

func (d *slowDownload) check(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *slowDownload) write(dir, name string, data []byte) {
	path := filepath.Join(dir, name)
	d.check(os.MkdirAll(filepath.Dir(path), 0o755))
	d.check(os.WriteFile(path, data, 0o644))
}

// send returns when Ann's offer is in Bob's inbox.
func (d *slowDownload) send(names ...string) {
	req := offers.SendRequest{To: d.bob.node.ID().String()}
	for _, name := range names {
		req.Paths = append(req.Paths, filepath.Join(d.ann.dir, name))
	}
	d.offer = must(connect(d.T, d.ann.home).SendDetached(d.Context(), req, func(api.Event) {}))(d.T).ID

	awaitThat(d.T, "the offer can be read", func() bool {
		_, err := d.bob.lib.LookInOffer(d.Context(), d.offer, share.Path(names[0]))
		return err == nil
	})
}

func (d *slowDownload) accept(only ...string) {
	askFor(d.T, d.client, "POST", offers.PathInbox+"/accept", offers.InboxRequest{ID: d.offer, Dir: d.dir, Only: only}, new(any))
}

func (d *slowDownload) get(name string, req jobs.GetRequest) {
	req.What = must(d.ann.lib.Add(d.Context(), filepath.Join(d.ann.dir, name), share.AddOptions{}))(d.T).ID.String()
	must(d.client.GetDetached(d.Context(), req))(d.T)
}

func (d *slowDownload) listTransfers() (lines []jobs.Transfer) {
	for line, err := range d.client.Transfers(d.Context()) {
		d.check(err)
		lines = append(lines, line)
	}
	return lines
}

// awaitData returns the ID of the transfer.
func (d *slowDownload) awaitData() (id string) {
	awaitThat(d.T, "data has arrived", func() bool {
		for _, line := range d.listTransfers() {
			if line.Phase == share.PhaseFetching && line.Done >= content.GroupSize {
				id = line.ID
			}
		}
		return id != ""
	})
	return id
}

func (d *slowDownload) listParts() (parts []string) {
	fs.WalkDir(os.DirFS(d.dir), ".", func(name string, _ fs.DirEntry, _ error) error { // an entry may be deleted meanwhile
		if strings.HasSuffix(name, ".p2p-part") {
			parts = append(parts, name)
		}
		return nil
	})
	return parts
}

func TestStopAndDeleteRemovesOnlyTheDownloadsParts(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	sendFile := func(d *slowDownload) {
		d.send("talk.mp4")
		d.accept()
	}
	pause := func(d *slowDownload, id string) {
		must(d.client.ChangeTransfer(d.Context(), "pause", jobs.TransferRequest{ID: id}))(d.T)
	}
	endOffer := func(d *slowDownload, id string) {
		d.check(d.ann.lib.EndOffer(d.Context(), d.offer))
		ended(d.T, d.client, id)
	}

	for name, c := range map[string]struct {
		begin     func(*slowDownload)
		interrupt func(d *slowDownload, id string)
	}{
		"numbered file": {begin: sendFile},
		"paused offer":  {begin: sendFile, interrupt: pause},
		"failed offer":  {begin: sendFile, interrupt: endOffer},
		"several items": {interrupt: endOffer, begin: func(d *slowDownload) {
			d.send("Course", "talk.mp4")
			d.accept()
		}},
		"pick": {begin: func(d *slowDownload) {
			d.send("Course")
			d.accept("Course/week1/film")
		}},
		"offer in the foreground": {begin: func(d *slowDownload) {
			d.send("talk.mp4")
			go d.client.Receive(d.Context(), jobs.ReceiveRequest{Offer: d.offer, Dir: d.dir}, nil, func(api.Event) {})
		}},
		"include": {interrupt: pause, begin: func(d *slowDownload) {
			d.get("Talks", jobs.GetRequest{Target: d.dir, Include: []string{"film"}})
		}},
		"forced file": {begin: func(d *slowDownload) {
			d.get("talk.mp4", jobs.GetRequest{Target: filepath.Join(d.dir, "talk.mp4"), Force: true})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newSlowDownload(t)
			c.begin(d)
			id := d.awaitData()
			if c.interrupt != nil {
				c.interrupt(d, id)
			}
			if parts := d.listParts(); len(parts) <= len(othersParts) {
				t.Fatalf("the download has no part among %q", parts)
			}

			must(d.client.ChangeTransfer(t.Context(), "cancel", jobs.TransferRequest{ID: id, Remove: true}))(t)
			d.awaitNoTransfer()
			awaitThat(t, "only the parts of other downloads are left", func() bool { return slices.Equal(d.listParts(), othersParts) })
		})
	}
}

func (d *slowDownload) awaitNoTransfer() {
	awaitThat(d.T, "the transfer has ended", func() bool { return len(d.listTransfers()) == 0 })
}

func TestPlainCancelKeepsThePartOfAnOffer(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	d := newSlowDownload(t)
	d.send("talk.mp4")
	d.accept()

	must(d.client.ChangeTransfer(t.Context(), "cancel", jobs.TransferRequest{ID: d.awaitData()}))(t)
	d.awaitNoTransfer()
	if parts := d.listParts(); !slices.Contains(parts, ".talk (2).mp4.p2p-part") {
		t.Errorf("the parts are %q", parts)
	}
}

// The next run of the peer needs the path even if this one is killed.
func TestTargetIsRecordedWhileTheOfferArrives(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	d := newSlowDownload(t)
	d.send("talk.mp4")
	d.accept()

	awaitThat(t, "the path is recorded", func() bool {
		recorded, _ := readRecorded(d.bob.home) // the file may not exist yet
		return len(recorded) == 1 && filepath.Base(recorded[0].Path) == "talk (2).mp4"
	})
}

func TestRefusedDownloadDeletesNothingInTheUsersFolder(t *testing.T) {
	t.Parallel()
	d := newSlowDownload(t)
	d.get("Course", jobs.GetRequest{Dir: d.dir})
	id := d.listTransfers()[0].ID
	if line := ended(t, d.client, id); line.State != jobs.TransferFailed {
		t.Fatalf("the transfer is %+v, want it refused", line)
	}

	must(d.client.ChangeTransfer(t.Context(), "cancel", jobs.TransferRequest{ID: id, Remove: true}))(t)
	if parts := d.listParts(); !slices.Equal(parts, othersParts) {
		t.Errorf("the parts are %q, want %q", parts, othersParts)
	}
}
