package download_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Listings with paths outside of the target directory, and target directories with links that lead out of
// them.

// dirLiar is a peer that publishes a directory with any text as its listing. It has the one content that
// lineOf names.
func dirLiar(t *testing.T, name names.Name, listing string) (p peertest.Publisher, n *node.Node, id content.ID) {
	t.Helper()
	file := peertest.NewLiar(t, []byte("x"), nil)
	dir := peertest.NewLiar(t, []byte(listing), nil)
	dir.Lie = func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		switch q.ID {
		case file.ID:
			return file.Honest(tag, q)
		case dir.ID:
			return nil
		}
		return peertest.Frame(wire.FrameError, tag, []byte{byte(wire.CodeNotHeld)})
	}
	p = peertest.NewPublisher(t)
	m := p.Manifest(name, dir.ID, 1)
	m.Kind = names.KindDir
	line := peertest.ManifestLine(p.Sign(t, m))
	n = peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: dir.Serve, wire.MetaProtocol: peertest.AnswerMeta(append(line, peertest.EndLine...))})
	return p, n, dir.ID
}

// twisted returns the line of file a with old replaced by new.
func twisted(old, new string) string { return strings.Replace(sharetest.ListingLine("a"), old, new, 1) }

var listingLies = map[string]string{
	"climbs":                   sharetest.ListingLine("../../etc/passwd"),
	"unfinished file":          sharetest.ListingLine(".foo.p2p-part") + sharetest.ListingLine("foo"),
	"climbs from inside":       sharetest.ListingLine("a/../../b"),
	"absolute":                 sharetest.ListingLine("/etc/passwd"),
	"backslash":                sharetest.ListingLine(`..\\b`),
	"dot":                      sharetest.ListingLine("./a"),
	"empty component":          sharetest.ListingLine("a//b"),
	"ends in a slash":          sharetest.ListingLine("a/"),
	"no path":                  sharetest.ListingLine(""),
	"NUL":                      sharetest.ListingLine(`a\u0000b`),
	"ESC":                      sharetest.ListingLine(`a\u001b[31mb`),
	"bidi":                     sharetest.ListingLine("a\u202eb"),
	"invalid UTF-8":            sharetest.ListingLine("a\xffb"),
	"not in normal form":       sharetest.ListingLine("e\u0301"),
	"long component":           sharetest.ListingLine(strings.Repeat("a", 256)),
	"long path":                sharetest.ListingLine(strings.Repeat("a/", 3000) + "a"),
	"file and directory":       sharetest.ListingLine("a") + sharetest.ListingLine("a/b"),
	"inside a file, far off":   sharetest.ListingLine("a") + sharetest.ListingLine("a-b") + sharetest.ListingLine("a.txt") + sharetest.ListingLine("a/b"),
	"inside an empty one":      `{"path":"a","kind":"dir"}` + "\n" + sharetest.ListingLine("a/b"),
	"unsorted":                 sharetest.ListingLine("b") + sharetest.ListingLine("a"),
	"twice the same":           sharetest.ListingLine("a") + sharetest.ListingLine("a"),
	"white space":              twisted(",", ", "),
	"keys in another order":    twisted(`{"path":"a","kind":"file"`, `{"kind":"file","path":"a"`),
	"duplicate keys":           twisted(`"path":"a"`, `"path":"b","path":"a"`),
	"unknown key":              twisted(`"size":1`, `"size":1,"link":"/etc/passwd"`),
	"a link":                   twisted(`"file"`, `"symlink"`),
	"negative size":            twisted(`"size":1`, `"size":-1`),
	"size in another form":     twisted(`"size":1`, `"size":1e0`),
	"size out of all bounds":   twisted(`"size":1`, `"size":99999999999999999999`),
	"no newline at the end":    twisted("\n", ""),
	"carriage returns":         twisted("\n", "\r\n"),
	"not JSON":                 "hello\n",
	"line without end":         strings.Repeat("a", 100_000),
	"good first, then a climb": sharetest.ListingLine("a") + sharetest.ListingLine("b") + sharetest.ListingLine("b/../../c"),
	// Each size is possible, but their sum is not.
	"sum of sizes": twisted(`"size":1`, `"size":1125899906842624`) + strings.Replace(twisted(`"size":1`, `"size":1125899906842624`), `"a"`, `"b"`, 1),
	// The content exists, but has another size than the listing says.
	"wrong size":          twisted(`"size":1`, `"size":2`),
	"size of many groups": twisted(`"size":1`, `"size":1000000`),
}

func TestGetWritesNothingOutsideTheTarget(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{})
	for test, listing := range listingLies {
		t.Run(test, func(t *testing.T) {
			p, liar, _ := dirLiar(t, "album", listing)
			outer := t.TempDir()
			getter.Folder = filepath.Join(outer, "one", "two")
			if err := os.MkdirAll(getter.Folder, 0o755); err != nil {
				t.Fatal(err)
			}
			_, err := getter.Get(t, "album", share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{liar.AddrInfo()}})
			peertest.WantCorrupt(t, err, p.ID)
			if _, err := os.Lstat(filepath.Join(getter.Folder, "album")); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("album was saved")
			}
			for name := range sharetest.ReadTree(t, outer) {
				if name != "one/two" && !strings.HasPrefix(name, "one/two/.album.p2p-part") {
					t.Errorf("%s was written", name)
				}
			}
			if left, err := os.ReadDir(catalog.ListingDir(getter.Dir())); err != nil || len(left) > 0 {
				t.Errorf("listings left in the home: %v, %v", left, err)
			}
		})
	}
}

// A source claims that a file is a directory. It is saved as a file.
func TestGetByIDTakesAFalseDirectoryForAFile(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{})
	listing := sharetest.ListingLine("../../etc/passwd")
	_, liar, id := dirLiar(t, "album", listing)
	got, err := getter.Get(t, id.String(), share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{liar.AddrInfo()}})
	if err != nil || got.Kind != names.KindFile {
		t.Fatalf("Get = %+v, %v, want a file", got, err)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "album"), []byte(listing))
}

// linkPlants are links that may exist in the directory dir, into which an album with a.txt and sub/b.txt is
// downloaded.
var linkPlants = map[string]func(dir, outside string) error{
	"the target is a link": func(dir, outside string) error {
		return os.Symlink(outside, filepath.Join(dir, "album"))
	},
	"a directory in it is a link": func(dir, outside string) error {
		return errors.Join(os.Mkdir(filepath.Join(dir, "album"), 0o755), os.Symlink(outside, filepath.Join(dir, "album/sub")))
	},
	"a relative link": func(dir, outside string) error {
		rel, err := filepath.Rel(filepath.Join(dir, "album"), outside)
		return errors.Join(err, os.Mkdir(filepath.Join(dir, "album"), 0o755), os.Symlink(rel, filepath.Join(dir, "album/sub")))
	},
	"a file in it is a link": func(dir, outside string) error {
		return errors.Join(os.Mkdir(filepath.Join(dir, "album"), 0o755), os.Symlink(filepath.Join(outside, "victim"), filepath.Join(dir, "album/a.txt")))
	},
	"a file in it is a link to nothing yet": func(dir, outside string) error {
		return errors.Join(os.Mkdir(filepath.Join(dir, "album"), 0o755), os.Symlink(filepath.Join(outside, "new"), filepath.Join(dir, "album/a.txt")))
	},
	"a partial file in it is a link": func(dir, outside string) error {
		return errors.Join(os.Mkdir(filepath.Join(dir, "album"), 0o755), os.Symlink(filepath.Join(outside, "victim"), filepath.Join(dir, "album/.a.txt.p2p-part")))
	},
	"the partial directory is a link": func(dir, outside string) error {
		return os.Symlink(outside, filepath.Join(dir, ".album.p2p-part"))
	},
	"the partial directory is a link beside it": func(dir, _ string) error {
		return errors.Join(os.Mkdir(filepath.Join(dir, "other"), 0o755), os.Symlink("other", filepath.Join(dir, ".album.p2p-part")))
	},
	"the partial directory is a file": func(dir, _ string) error {
		return os.WriteFile(filepath.Join(dir, ".album.p2p-part"), []byte("mine"), 0o644)
	},
	"a link in the partial directory": func(dir, outside string) error {
		return errors.Join(os.Mkdir(filepath.Join(dir, ".album.p2p-part"), 0o700), os.Symlink(outside, filepath.Join(dir, ".album.p2p-part/sub")))
	},
	"a file in the partial directory is a link": func(dir, outside string) error {
		return errors.Join(os.Mkdir(filepath.Join(dir, ".album.p2p-part"), 0o700),
			os.Symlink(filepath.Join(outside, "victim"), filepath.Join(dir, ".album.p2p-part/a.txt")))
	},
}

func TestGetFollowsNoLinkOutOfTheTarget(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	sharer.Write(t, "album/a.txt", []byte("shared a"))
	sharer.Write(t, "album/sub/b.txt", []byte("shared b"))
	sharer.Add(t, filepath.Join(sharer.Folder, "album"), share.AddOptions{})

	for name, plant := range linkPlants {
		for _, force := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				outside := t.TempDir()
				if err := os.WriteFile(filepath.Join(outside, "victim"), []byte("precious"), 0o644); err != nil {
					t.Fatal(err)
				}
				getter.Folder = t.TempDir()
				if err := plant(getter.Folder, outside); err != nil {
					t.Fatal(err)
				}
				_, err := getter.Get(t, "album", share.GetOptions{Force: force, NoServe: true})
				if diff := cmp.Diff(map[string]string{"victim": "precious"}, sharetest.ReadTree(t, outside)); diff != "" {
					t.Errorf("outside the target (-before +after):\n%s", diff)
				}
				if other, _ := os.ReadDir(filepath.Join(getter.Folder, "other")); len(other) > 0 {
					t.Errorf("%v was written through a link", other)
				}
				if err == nil {
					sharetest.MustHold(t, filepath.Join(getter.Folder, "album/a.txt"), []byte("shared a"))
					sharetest.MustHold(t, filepath.Join(getter.Folder, "album/sub/b.txt"), []byte("shared b"))
				}
			})
		}
	}
}

// An earlier download of another directory with the same name has left a partial directory. Its files neither
// block the new download nor become part of it.
func TestGetDirectoryLeavesNothingOfAnotherBehind(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	root := sharetest.MakeTree(t, sharer.Folder, "album", 20)
	sharer.Add(t, root, share.AddOptions{})
	part := ".album.p2p-part/"
	getter.Write(t, part+"a.txt", []byte("of the other"))
	getter.Write(t, part+"gone.txt", []byte("of the other"))
	getter.Write(t, part+"big.bin/was/a/directory", nil)
	getter.Write(t, part+"a-b", []byte("was a file"))
	getter.Write(t, part+".x.p2p-part", []byte("of a file that is not in it"))
	if _, err := getter.Get(t, "album", share.GetOptions{NoServe: true}); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(sharetest.ReadTree(t, root), sharetest.ReadTree(t, filepath.Join(getter.Folder, "album"))); diff != "" {
		t.Errorf("the tree differs (-shared +got):\n%s", diff)
	}
}
