package integration

import (
	"bytes"
	"image"
	"image/jpeg"
	"image/png"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

// album has three peers. Ann has a photo, and Bob wants to see it.
type album struct {
	*testing.T
	ann, bob, eve *librarytest.Peer
	stopEve       func()
	photo         []byte
	path          string
	id            content.ID
}

func encodePhoto(width int) []byte {
	var b bytes.Buffer
	png.Encode(&b, image.NewGray(image.Rect(0, 0, width, 8)))
	return b.Bytes()
}

func startAlbum(t *testing.T, annsKey node.NetworkKey) *album {
	a := &album{T: t, photo: encodePhoto(16)}
	a.ann, _ = librarytest.Start(t, node.Config{NoDHT: true, NetworkKey: annsKey})
	a.bob, _ = librarytest.Start(t, node.Config{NoDHT: true})
	a.eve, a.stopEve = librarytest.Start(t, node.Config{NoDHT: true})
	a.path, a.id = a.ann.Write(t, "photo.png", a.photo), content.Root(a.photo)
	a.check(a.bob.Connect(t.Context(), a.ann.AddrInfo()))
	return a
}

func (a *album) check(err error) {
	a.Helper()
	if err != nil {
		a.Fatal(err)
	}
}

func (a *album) at(p *librarytest.Peer) share.Meant {
	return share.NewMeant("photo.png", a.id, share.KindFile, -1, p.AddrInfo())
}

// shareWith also puts the thumbnail into Ann's cache.
func (a *album) shareWith(p peer.ID) {
	librarytest.Add(a.T, a.ann.Lib, a.path, share.AddOptions{Scope: share.Scope{To: p}})
	_, err := a.ann.Lib.Thumbnail(a.Context(), a.at(a.ann))
	a.check(err)
}

func (a *album) offerTo(p peer.ID, paths ...string) string {
	o, err := a.ann.Lib.Send(a.Context(), share.SendOptions{Paths: append(paths, a.path), To: p})
	a.check(err)
	return o.ID
}

func TestThumbnailFollowsTheRulesOfItsFile(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prepare      func(*album)
		key          node.NetworkKey
		hasThumbnail bool
	}{
		"public":             {prepare: func(a *album) { a.shareWith("") }, hasThumbnail: true},
		"for Bob":            {prepare: func(a *album) { a.shareWith(a.bob.ID()) }, hasThumbnail: true},
		"for Eve":            {prepare: func(a *album) { a.shareWith(a.eve.ID()) }},
		"closed network":     {prepare: func(a *album) { a.shareWith("") }, key: node.NewNetworkKey()},
		"closed, for Bob":    {prepare: func(a *album) { a.shareWith(a.bob.ID()) }, key: node.NewNetworkKey(), hasThumbnail: true},
		"paused":             {prepare: func(a *album) { a.shareWith(""); a.ann.Lib.PauseShares() }},
		"Bob is blocked":     {prepare: func(a *album) { a.shareWith(""); a.check(a.ann.Lib.Block(a.bob.ID(), content.ID{})) }},
		"photo is blocked":   {prepare: func(a *album) { a.shareWith(""); a.check(a.ann.Lib.Block("", a.id)) }},
		"photo was replaced": {prepare: func(a *album) { a.shareWith(""); a.ann.Write(a.T, "photo.png", encodePhoto(999)) }},
		"offered to Bob":     {prepare: func(a *album) { a.offerTo(a.bob.ID()) }, hasThumbnail: true},
		"offered to Eve":     {prepare: func(a *album) { a.offerTo(a.eve.ID()) }},
		"code is not proved": {prepare: func(a *album) { a.offerTo("") }},
		"offer has ended":    {prepare: func(a *album) { a.check(a.ann.Lib.EndOffer(a.Context(), a.offerTo(a.bob.ID()))) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startAlbum(t, c.key)
			c.prepare(a)
			if _, err := a.bob.Lib.Thumbnail(t.Context(), a.at(a.ann)); (err == nil) != c.hasThumbnail {
				t.Errorf("got %v, want a thumbnail: %v", err, c.hasThumbnail)
			}
			if rows, _ := a.ann.Lib.Activity(t.Context(), 10); c.hasThumbnail && len(rows) > 0 {
				t.Errorf("the activity list has %+v", rows)
			}
		})
	}
}

func TestUnacceptedPictureIsNotDecoded(t *testing.T) {
	t.Parallel()
	for name, store := range map[string]func(*album){
		"replica": func(a *album) {
			_, err := a.ann.Lib.Hold(a.Context(), a.id, share.HoldOptions{Sources: []peer.AddrInfo{a.eve.AddrInfo()}})
			a.check(err)
		},
		"cache": func(a *album) {
			r, err := a.ann.Lib.OpenMeant(a.Context(), a.at(a.eve), share.OpenOptions{})
			a.check(err)
			defer r.Close()
			_, err = io.ReadAll(r)
			a.check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startAlbum(t, node.NetworkKey{})
			librarytest.Add(t, a.eve.Lib, a.eve.Write(t, "photo.png", a.photo), share.AddOptions{})
			store(a)
			a.stopEve()
			for _, asker := range []*librarytest.Peer{a.ann, a.bob} {
				if _, err := asker.Lib.Thumbnail(t.Context(), a.at(a.ann)); err == nil {
					t.Error("Ann has decoded Eve's picture")
				}
			}
		})
	}
}

func TestChangedFileGetsANewThumbnail(t *testing.T) {
	t.Parallel()
	a := startAlbum(t, node.NetworkKey{})
	for _, width := range []int{16, 400} {
		f, err := os.Open(a.ann.Write(t, "photo.png", encodePhoto(width)))
		a.check(err)
		small, err := a.ann.Lib.ThumbnailOfFile(t.Context(), f)
		f.Close()
		if c, _ := jpeg.DecodeConfig(bytes.NewReader(small)); c.Width != width {
			t.Errorf("width %d, %v, want %d", c.Width, err, width)
		}
	}
}

func TestReceiverLooksIntoAnOfferAndPicks(t *testing.T) {
	t.Parallel()
	a := startAlbum(t, node.NetworkKey{})
	ctx := t.Context()
	all := []string{"trip/a.png", "trip/b.png", "trip/day/c.png", "photo.png"}
	a.check(os.MkdirAll(filepath.Join(a.ann.Folder, "trip", "day"), 0o755))
	for i, name := range all {
		a.ann.Write(t, name, encodePhoto(1+i))
	}
	id := a.offerTo(a.bob.ID(), filepath.Join(a.ann.Folder, "trip"))
	bob := a.bob.Lib
	librarytest.AwaitOffer(t, bob, bob.Inbox, id, share.OfferWaiting)
	var listed []string
	for e, err := range bob.ReadOffer(ctx, id) {
		a.check(err)
		m, err := bob.LookInOffer(ctx, id, e.Path)
		a.check(err)
		_, err = bob.Thumbnail(ctx, m)
		a.check(err)
		listed = append(listed, string(e.Path))
	}
	if state := a.ann.Lib.Offers()[0].State; !slices.Equal(listed, all) || state != share.OfferWaiting {
		t.Errorf("Bob sees %q, and the offer is %s", listed, state)
	}

	if bob.PickFromOffer(ctx, id, []share.Path{"trip/z.png"}) == nil {
		t.Error("Bob can pick a file that was not offered")
	}
	a.check(bob.PickFromOffer(ctx, id, []share.Path{"trip/b.png", "trip/day"}))
	accepted, err := bob.AcceptOffer(id, a.bob.Folder, false)
	a.check(err)
	_, err = bob.Take(ctx, accepted, share.TakeOptions{})
	a.check(err)
	for name, width := range map[string]int{"trip/b.png": 2, "trip/day/c.png": 3} {
		if got, err := os.ReadFile(filepath.Join(a.bob.Folder, name)); !bytes.Equal(got, encodePhoto(width)) {
			t.Errorf("%s differs: %v", name, err)
		}
	}
	if saved, _ := os.ReadDir(filepath.Join(a.bob.Folder, "trip")); len(saved) != 2 || accepted.Count != 1 {
		t.Errorf("Bob has accepted %d items, and saved %v", accepted.Count, saved)
	}
}

func TestPickedFilesKeepAttributesAndAreReported(t *testing.T) {
	t.Parallel()
	a := startAlbum(t, node.NetworkKey{})
	ctx := t.Context()
	then := time.Unix(1_500_000_000, 0)
	ann := a.ann.Lib
	bob := a.bob.Lib
	trip := filepath.Join(a.ann.Folder, "trip")
	a.check(os.Mkdir(trip, 0o755))
	a.check(os.Mkdir(filepath.Join(trip, "secret"), 0o700))
	only := []share.Path{"trip/run", "trip/secret/run2"}
	for _, p := range only {
		file := filepath.Join(a.ann.Folder, string(p))
		a.check(os.WriteFile(file, []byte(p), 0o755))
		a.check(os.Chtimes(file, then, then))
	}
	id := a.offerTo(a.bob.ID(), trip)
	librarytest.AwaitOffer(t, bob, bob.Inbox, id, share.OfferWaiting)
	a.check(bob.PickFromOffer(ctx, id, only))
	accepted, err := bob.AcceptOffer(id, a.bob.Folder, false)
	a.check(err)
	_, err = bob.Take(ctx, accepted, share.TakeOptions{})
	a.check(err)

	original, err := os.Stat(filepath.Join(trip, "run"))
	a.check(err)
	for name, mode := range map[string]os.FileMode{"trip/run": original.Mode(), "trip/secret/run2": original.Mode()} {
		info, err := os.Stat(filepath.Join(a.bob.Folder, name))
		a.check(err)
		if !info.ModTime().Equal(then) || (runtime.GOOS != "windows" && info.Mode() != mode) {
			t.Errorf("%s has %v and %v, want %v and %v", name, info.ModTime(), info.Mode(), then, mode)
		}
	}
	secret, err := os.Stat(filepath.Join(a.bob.Folder, "trip", "secret"))
	a.check(err)
	if runtime.GOOS != "windows" && secret.Mode().Perm() != 0o700 {
		t.Errorf("the private directory has the mode %v", secret.Mode())
	}

	librarytest.AwaitOffer(t, ann, ann.Offers, id, share.OfferDelivered)
	rows, err := ann.Activity(ctx, 0)
	a.check(err)
	want := share.OfferPick{Count: 2, Size: 24}
	if got := ann.Offers()[0].Takers[0].Picked; got != want || !slices.ContainsFunc(rows, func(row share.Activity) bool { return row.Picked == want }) {
		t.Errorf("Ann sees the pick %v and the activity %+v, want %v", got, rows, want)
	}
}
