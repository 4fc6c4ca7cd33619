package download_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestGetFetchesOnlyWhatThisMachineLacks downloads a file of 12 chunk groups, of which other files on this
// machine have some.
func TestGetFetchesOnlyWhatThisMachineLacks(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	const groups = 12
	data := sharetest.Bytes((groups-1)*content.GroupSize+5, "film")
	damaged := func(groups ...int) []byte {
		b := bytes.Clone(data)
		for _, i := range groups {
			b[i*content.GroupSize] ^= 1
		}
		return b
	}
	getter, _ := librarytest.Start(t, node.Config{})
	g := peertest.StartGate(t, data, peertest.OpenGate)
	type files map[string][]byte
	for name, test := range map[string]struct {
		target []byte
		seeds  files
		want   int
	}{
		"damaged target":              {target: damaged(2, 5), want: 2 * content.GroupSize},
		"damaged where it ends":       {target: damaged(groups - 1), want: 5},
		"shorter target":              {target: data[:3*content.GroupSize], want: len(data) - 3*content.GroupSize},
		"longer target":               {target: append(bytes.Clone(data), "and more"...), want: 0},
		"other target":                {target: sharetest.Bytes(len(data), "other"), want: len(data)},
		"whole seed, renamed":         {seeds: files{"deep/in/it.bin": data}, want: 0},
		"older seed of that name":     {seeds: files{"old/film.mp4": damaged(0, 1)[:len(data)-5]}, want: 2*content.GroupSize + 5},
		"two seeds that differ":       {seeds: files{"1/film.mp4": damaged(3, 4), "2/film.mp4": damaged(4, 5)}, want: content.GroupSize},
		"target and seed":             {target: damaged(1, 2), seeds: files{"film.mp4": damaged(2, 3)}, want: content.GroupSize},
		"seed of another content":     {seeds: files{"film.mp4": sharetest.Bytes(len(data), "other")}, want: len(data)},
		"seed that nothing points to": {seeds: files{"x": data[:len(data)-1]}, want: len(data)},
	} {
		t.Run(name, func(t *testing.T) {
			getter.Folder = t.TempDir()
			seeds := t.TempDir()
			for name, data := range test.seeds {
				if err := os.MkdirAll(filepath.Dir(filepath.Join(seeds, name)), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(filepath.Join(seeds, name), data, 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if test.target != nil {
				getter.Write(t, "film.mp4", test.target)
			}
			got := <-getter.StartGet(t.Context(), g.Film(), share.GetOptions{Force: true, NoServe: true, SeedFrom: []string{seeds}})
			if got.Err != nil || got.Got.BytesFetched != int64(test.want) {
				t.Errorf("Get fetched %d bytes, %v, want %d", got.Got.BytesFetched, got.Err, test.want)
			}
			sharetest.MustHold(t, filepath.Join(getter.Folder, "film.mp4"), data)
			for name, data := range test.seeds {
				sharetest.MustHold(t, filepath.Join(seeds, name), data)
			}
			if left := peertest.Partials(t, getter.Folder); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
	t.Run("no such directory", func(t *testing.T) {
		getter.Folder = t.TempDir()
		got := <-getter.StartGet(t.Context(), g.Film(), share.GetOptions{SeedFrom: []string{filepath.Join(getter.Folder, "none")}})
		if !errors.Is(got.Err, fs.ErrNotExist) {
			t.Errorf("Get = %v, want the missing directory told", got.Err)
		}
	})
}

// TestGetFetchesNothingThatIsShared downloads contents that the receiver already shares from another place,
// alone or inside a directory.
func TestGetFetchesNothingThatIsShared(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	data := sharetest.Bytes(3*content.GroupSize+1, "film")
	tree := sharetest.MakeTree(t, sharer.Folder, "album", 30)
	sharer.Write(t, "album/film.mp4", data)
	sharer.Add(t, tree, share.AddOptions{})
	sharer.Add(t, sharer.Write(t, "film.mp4", data), share.AddOptions{})
	getter.Add(t, sharetest.MakeTree(t, getter.Folder, "mine/photos", 20), share.AddOptions{})
	getter.Add(t, getter.Write(t, "mine/talk.mp4", data), share.AddOptions{})

	got, err := getter.Get(t, "film.mp4", share.GetOptions{})
	if err != nil || got.BytesFetched != 0 {
		t.Errorf("Get of a file = %d bytes fetched, %v, want none", got.BytesFetched, err)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "film.mp4"), data)
	got, err = getter.Get(t, "album", share.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(sharetest.ReadTree(t, tree), sharetest.ReadTree(t, got.Path)); diff != "" {
		t.Errorf("the tree differs (-shared +got):\n%s", diff)
	}
	wanted := got.BytesFetched - listingSize(t, sharer, got.ID)
	if most := int64(10 * 30 * 7); wanted > most { // the ten files that are not in mine/photos
		t.Errorf("Get of a directory fetched %d bytes beside its listing, want at most %d", wanted, most)
	}
}

// listingPath returns the file in which p keeps a listing, or the attributes of a directory.
func listingPath(p *librarytest.Peer, id content.ID) string {
	return filepath.Join(catalog.ListingDir(p.Dir()), id.Hex())
}

// listingSize returns the size of the listing and the attributes of a shared directory.
func listingSize(t *testing.T, p *librarytest.Peer, id content.ID) (size int64) {
	t.Helper()
	shares, err := p.Lib.Lookup(id.String())
	if err != nil || len(shares) == 0 {
		t.Fatalf("Lookup(%s) = %v, %v", id, shares, err)
	}
	for _, id := range []content.ID{id, shares[0].Attrs} {
		info, err := os.Stat(listingPath(p, id))
		if err != nil {
			t.Fatal(err)
		}
		size += info.Size()
	}
	return size
}

// TestGetDirectoryFetchesEqualFilesOnce: a directory has many names for few contents, small and large ones,
// and other files on this machine have some of them.
func TestGetDirectoryFetchesEqualFilesOnce(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	var once int64
	for i := range 5 {
		data := sharetest.Bytes(1000+i*(content.GroupSize+7)/2, fmt.Sprint("equal ", i))
		once += int64(len(data))
		for j := range 8 {
			sharer.Write(t, fmt.Sprintf("album/%d/%d.bin", j, i), data)
		}
	}
	seeded := sharetest.Bytes(5000, "seeded")
	sharer.Write(t, "album/seeded.bin", seeded)
	sharer.Add(t, filepath.Join(sharer.Folder, "album"), share.AddOptions{})
	getter.Write(t, "seeds/under another name", seeded)

	got, err := getter.Get(t, "album", share.GetOptions{SeedFrom: []string{filepath.Join(getter.Folder, "seeds")}})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(sharetest.ReadTree(t, filepath.Join(sharer.Folder, "album")), sharetest.ReadTree(t, got.Path)); diff != "" {
		t.Errorf("the tree differs (-shared +got):\n%s", diff)
	}
	if fetched := got.BytesFetched - listingSize(t, sharer, got.ID); fetched != once {
		t.Errorf("Get fetched %d bytes beside the listing, want each content once: %d", fetched, once)
	}
}
