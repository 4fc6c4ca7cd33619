package share

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// waysOut returns all ways in which an asker can learn of a content from l, or download it.
func (l *Library) waysOut(t *testing.T, name names.Name, id content.ID, from access.Asker) (ways []string) {
	t.Helper()
	word := names.WordDigest(names.IndexWords(name.Lookup())[0])
	query, err := names.ParseQuery(strings.TrimSuffix(string(name), filepath.Ext(string(name))))
	if err != nil {
		t.Fatal(err)
	}
	for way, q := range map[string]wire.MetaRequest{
		"its name":    {Op: wire.OpName, Key: hex.EncodeToString(name.Key())},
		"its ID":      {Op: wire.OpID, ID: id.String()},
		"the list":    {Op: wire.OpList},
		"a search":    {Op: wire.OpSearch, Query: &query},
		"what is had": {Op: wire.OpHaves, ID: id.String()},
	} {
		line, err := json.Marshal(q)
		if err != nil {
			t.Fatal(err)
		}
		var answer bytes.Buffer
		if err := l.server.AnswerMeta(t.Context(), &answer, line, from); err != nil {
			t.Fatal(err)
		}
		end, _ := manifest.Read(struct {
			io.Reader
			io.Writer
		}{&answer, io.Discard}, q, func(m report.Manifest, _ node.Envelope, _ *report.Scope) error {
			if m.Name == name || m.ID == id {
				ways = append(ways, way)
			}
			return nil
		})
		if end.Kind != "" || end.Scope != nil || end.Size > 0 {
			ways = append(ways, way)
		}
	}
	digest := name.Digest()
	if from.Via == node.ViaLAN && (l.server.Matches(from.ID, netip.Addr{}, digest[:]) || l.server.Matches(from.ID, netip.Addr{}, id[:]) || l.server.Matches(from.ID, netip.Addr{}, word[:])) {
		ways = append(ways, "a call on the local network")
	}
	if err := l.opens(t, id, from); err == nil {
		ways = append(ways, "the bytes")
	}
	if live := l.access.FindTransfer(id, from, from.Allows); live != nil {
		live.Release()
		ways = append(ways, "the bytes while they come")
	}
	var failed error
	for key := range l.publisher.SweptKeys(&failed) {
		if bytes.Equal(key, name.Key()) || bytes.Equal(key, id.Multihash()) || bytes.Equal(key, names.KeyOf(word)) {
			ways = append(ways, "the DHT")
		}
	}
	if failed != nil {
		t.Fatal(failed)
	}
	slices.Sort(ways)
	return slices.Compact(ways)
}

// TestPrivateStaysPrivate: a friend gets private files in every possible way, into a public watched
// directory. Another peer then requests them from the friend: at once, after a scan, after the share was
// removed, and after a restart.
func TestPrivateStaysPrivate(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	owner, _ := startPeer(t, node.Config{})
	home := t.TempDir()
	friend, stop := startPeer(t, node.Config{Dir: home})
	stranger, _ := startPeer(t, node.Config{})
	asks := access.Asker{ID: stranger.ID(), Via: node.ViaLAN}
	public := filepath.Dir(friend.write(t, "public/known", []byte("known")))
	settle()
	friend.add(t, public, AddOptions{Watch: true})

	from := []peer.AddrInfo{owner.AddrInfo()}
	get := func(o GetOptions) func(*testing.T, report.Share) error {
		return func(t *testing.T, s report.Share) error {
			o.Peers = from
			o.Dir = public
			_, err := friend.get(t, s.ID.String(), o)
			return err
		}
	}
	ways := map[names.Name]func(*testing.T, report.Share) error{
		"whole.txt":           get(GetOptions{}),
		"unserved.txt":        get(GetOptions{NoServe: true}),
		"inside-whole.txt":    get(GetOptions{}),
		"inside-one.txt":      get(GetOptions{Path: "inside-one.txt"}),
		"inside-included.txt": get(GetOptions{Include: []string{"*.txt"}}),
		"piped.txt": func(t *testing.T, s report.Share) error {
			f, err := os.Create(filepath.Join(friend.dir, "piped"))
			if err != nil {
				return err
			}
			return errors.Join(get(GetOptions{Output: f})(t, s), f.Close())
		},
		"begun.txt": func(t *testing.T, s report.Share) error {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			_, err := friend.lib.Get(ctx, names.What{ID: s.ID}, GetOptions{Dir: public, Peers: from, Progress: func(p report.Progress) {
				if p.Phase == report.PhaseFetching {
					cancel()
				}
			}})
			if !errors.Is(err, context.Canceled) {
				t.Errorf("a get that was stopped = %v", err)
			}
			return nil
		},
		"claimed.txt": func(t *testing.T, s report.Share) error { // another peer claims that it is public
			d := friend.lib.downloader.NewDownload(names.What{ID: s.ID}, GetOptions{Dir: public, Peers: from}, nil)
			_, err := d.Run(t.Context(), claimedPublic{download.PlainKind{Download: d}})
			return err
		},
		"played.txt": func(t *testing.T, s report.Share) error { // the same
			m := NewMeant(s.Name, s.ID, s.Kind, s.Size, from...)
			m.Scope = &report.Scope{}
			r, err := friend.lib.OpenMeant(t.Context(), m, OpenOptions{})
			if err != nil {
				return err
			}
			defer r.Close()
			_, err = io.Copy(io.Discard, r)
			return err
		},
		"read.txt": func(t *testing.T, s report.Share) error { // as a file manager does with the network drive
			r, err := friend.lib.OpenMeant(t.Context(), NewMeant(s.Name, s.ID, s.Kind, s.Size, from...), OpenOptions{})
			if err != nil {
				return err
			}
			defer r.Close()
			data, err := io.ReadAll(r)
			friend.write(t, "copied from the drive", data)
			return err
		},
	}
	ids := map[names.Name]content.ID{}
	for name, in := range ways {
		data := sharetest.Bytes(2*content.GroupSize, string(name))
		ids[name] = contentID(data)
		path := owner.write(t, string(name), data)
		if strings.HasPrefix(string(name), "inside") {
			path = filepath.Dir(owner.write(t, "dir of "+string(name)+"/"+string(name), data))
		}
		s := owner.add(t, path, AddOptions{Scope: report.Scope{To: friend.ID()}})
		if err := in(t, s); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	check := func(when string) {
		t.Helper()
		for name, id := range ids {
			if out := friend.lib.waysOut(t, name, id, asks); len(out) > 0 {
				t.Errorf("%s a stranger has %s of the friend by %q", when, name, out)
			}
			// A false claim that it is public does not change that.
			plain := download.PlainKind{Download: &download.Download{Downloader: friend.lib.downloader}}
			if scope, err := plain.ChooseScope(t.Context(), scoped(Candidate{ID: id}, &report.Scope{})); err != nil || !friend.lib.Kept(scope) {
				t.Errorf("%s a copy of %s is for %+v, %v", when, name, scope, err)
			}
		}
	}
	check("at once")
	for name, id := range ids {
		if out := owner.lib.waysOut(t, name, id, asks); !slices.Equal(out, []string{"the DHT"}) { // where the friend finds it
			t.Errorf("a stranger has %s of its owner by %q", name, out)
		}
	}
	var failed error
	for key := range owner.lib.publisher.SweptKeys(&failed) { // includes files by their IDs
		if id, err := content.FromMultihash(key); err == nil && (id == ids["inside-one.txt"] || id == ids["inside-whole.txt"]) {
			t.Error("the DHT is told which files are in a private directory")
		}
	}
	if failed != nil {
		t.Error(failed)
	}
	settle()
	scan := func() {
		t.Helper()
		lookAgain(t, friend.lib, public, nil)
		if got := sharedIn(t, friend.lib, public); !slices.Equal(got, []string{"known"}) {
			t.Errorf("a scan shares %q with everybody", got)
		}
	}
	scan()
	check("after a scan")
	for name, id := range ids { // any peer that knows the ID of a replica may download it
		if h, err := friend.lib.Hold(t.Context(), id, HoldOptions{}); err == nil {
			t.Errorf("the friend's copy of %s is held for a group: %+v", name, h)
		}
	}
	for s, err := range friend.lib.List(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		if s.Path != public {
			if _, err := friend.lib.Remove(t.Context(), s.Path); err != nil {
				t.Fatal(err)
			}
		}
	}
	scan()
	check("when nothing of it is shared")
	stop()
	friend, _ = startPeer(t, node.Config{Dir: home})
	scan()
	check("after a restart")
	if s, err := friend.lib.Add(t.Context(), filepath.Dir(public), AddOptions{Narrow: true}); !errors.Is(err, report.ErrRefused) || !strings.Contains(err.Error(), " in it is shared with you only") {
		t.Errorf("Add of what nobody else may have = %+v, %v, want ErrRefused", s, err)
	}
	var warned []string
	friend.add(t, public, AddOptions{Watch: true, Warn: func(s string) { warned = append(warned, s) }})
	for _, name := range []names.Name{"whole.txt", "claimed.txt"} {
		file := string(name)
		if want := "left out " + file + ": it is for you only; to pass it on, send it separately"; !slices.Contains(warned, want) {
			t.Errorf("Add warned %q, want %q", warned, want)
		}
		if out := friend.lib.waysOut(t, name, ids[name], asks); len(out) > 0 {
			t.Errorf("after Add of its folder, a stranger has %s by %q", name, out)
		}
		friend.add(t, filepath.Join(public, file), AddOptions{DropRestrictions: true})
		if out := friend.lib.waysOut(t, name, ids[name], asks); len(out) == 0 {
			t.Errorf("%s is not for everybody after Add", name)
		}
	}
}

// TestACommonFileIsNoSecret: a licence file in an unlisted directory may also be in others.
func TestACommonFileIsNoSecret(t *testing.T) {
	t.Parallel()
	owner, _ := startPeer(t, node.Config{})
	friend, _ := startPeer(t, node.Config{})
	public := filepath.Dir(friend.write(t, "public/known", []byte("known")))
	settle()
	friend.add(t, public, AddOptions{Watch: true})
	dir := filepath.Dir(owner.write(t, "project/LICENSE", []byte("as is")))
	s := owner.add(t, dir, AddOptions{Scope: report.Scope{Unlisted: true}})
	from := []peer.AddrInfo{owner.AddrInfo()}
	got, err := friend.get(t, s.ID.String(), GetOptions{Peers: from})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := friend.get(t, s.ID.String(), GetOptions{Peers: from, Path: "LICENSE"}); err != nil {
		t.Fatal(err)
	}
	if _, err := friend.lib.Remove(t.Context(), got.Path); err != nil {
		t.Fatal(err)
	}
	friend.write(t, "public/LICENSE", []byte("as is"))
	settle()
	lookAgain(t, friend.lib, public, nil)
	if got, want := sharedIn(t, friend.lib, public), []string{"LICENSE", "known"}; !slices.Equal(got, want) {
		t.Errorf("a scan shares %q, want %q", got, want)
	}
}

// scoped returns c with the scope that its source reports.
func scoped(c Candidate, scope *report.Scope) Candidate {
	c.Scope = scope
	return c
}

// claimedPublic is a download for which a peer has claimed that the content is public.
type claimedPublic struct{ download.PlainKind }

func (k claimedPublic) FindContent(ctx context.Context) (Candidate, error) {
	c, err := k.PlainKind.FindContent(ctx)
	return scoped(Candidate{ID: c.ID, Name: c.Name, Kind: c.Kind, Size: c.Size}, &report.Scope{}), err
}

// opens opens a file of l that the asker may download.
func (l *Library) opens(t *testing.T, id content.ID, from access.Asker) error {
	t.Helper()
	found, err := l.catalog.FilesOf([]content.ID{id})
	if err != nil {
		t.Fatal(err)
	}
	c, err := l.files.OpenForPeer(t.Context(), id, found[id], from.Allows)
	if err == nil {
		c.Close()
	}
	return err
}
