package share

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// editUnseen changes a byte of a shared file, and changes the catalog as if the file had always had its
// current times. That happens after a write through a mapping, or if a program restores the times.
func editUnseen(t *testing.T, l *Library, share, file string, at int64) {
	t.Helper()
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1
	if _, err := f.WriteAt(b, at); err != nil {
		t.Fatal(err)
	}
	info, err := disk.StatOpen(f)
	if err != nil {
		t.Fatal(err)
	}
	key := sharedAt(t, l, share).Key
	record, ok, err := l.catalog.File(key, file)
	if err != nil || !ok {
		t.Fatalf("file(%s) = %v, %v", file, ok, err)
	}
	record.Identity = disk.IdentityOf(info)
	if err := l.catalog.UpdateFile(catalog.File{FileRecord: record, Path: file, Share: key}); err != nil {
		t.Fatal(err)
	}
}

// An edit that left the times unchanged is noticed before a wrong byte is sent. The sharing peer reports it,
// and is still asked for other data.
func TestUnseenEditIsNeverSent(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	sharer, getter := net[1], net[2]
	from := GetOptions{NoServe: true, Peers: []peer.AddrInfo{sharer.AddrInfo()}}
	for name, size := range map[string]int{"small": 1000, "large": 5 * content.GroupSize} {
		getter.dir = t.TempDir()
		data := sharetest.Bytes(size, name)
		path := sharer.write(t, name, data)
		s := sharer.add(t, path, AddOptions{})
		editUnseen(t, sharer.lib, path, path, int64(size/2))
		_, err := getter.get(t, s.ID.String(), from)
		var bad *report.CorruptError
		if !errors.As(err, &bad) || !bad.Modified {
			t.Errorf("Get of the %s file = %v, want the sharer to say that it was modified", name, err)
		}
		peertest.MustHoldOnlyTrueBytes(t, getter.dir, data)
		r := sharedAt(t, sharer.lib, path)
		if err := sharer.lib.files.Examine(t.Context(), &r.Share, r); r.State != report.StateModified {
			t.Errorf("the %s file is %s, %v, want %s", name, r.State, err, report.StateModified)
		}
	}
	fine := sharer.add(t, sharer.write(t, "fine", []byte("fine")), AddOptions{})
	if _, err := getter.get(t, fine.ID.String(), from); err != nil {
		t.Errorf("Get of another file of the same peer: %v", err)
	}
	if stats, err := getter.lib.Stats(); err != nil || stats.Liars != 0 {
		t.Errorf("%d peers are taken for liars, %v", stats.Liars, err)
	}
}

// If one copy of a file has changed, another one on this machine is served.
func TestAnotherCopyServesForAnUnseenEdit(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	sharer, getter := net[1], net[2]
	data := sharetest.Bytes(5*content.GroupSize, "twice")
	first := sharer.write(t, "a/film", data)
	second := sharer.write(t, "b/film", data)
	s := sharer.add(t, first, AddOptions{})
	sharer.add(t, second, AddOptions{})
	editUnseen(t, sharer.lib, first, first, 2*content.GroupSize)
	if _, err := getter.get(t, s.ID.String(), GetOptions{NoServe: true}); err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, filepath.Join(getter.dir, "film"), data)
}

// A large file that was written to is read in the background when another peer requests it. One that was only
// linked, renamed or copied back is not read completely.
func TestLargeTouchedFileIsReadBehindWhoAsks(t *testing.T) {
	t.Parallel()
	const size = disk.ReadWholeMax + 5*content.GroupSize
	p, _ := startPeer(t, node.Config{})
	path := p.write(t, "image", []byte("sparse"))
	if err := os.Truncate(path, size); err != nil {
		t.Fatal(err)
	}
	settle()
	s := p.add(t, path, AddOptions{})
	open := func(forPeer bool) error {
		found, err := p.lib.catalog.FilesOf([]content.ID{s.ID})
		if err != nil {
			t.Fatal(err)
		}
		var h local.Content
		if forPeer {
			h, err = p.lib.files.OpenForPeer(t.Context(), s.ID, found[s.ID], access.Any)
		} else {
			h, err = p.lib.files.Open(t.Context(), s.ID, access.Any)
		}
		if err == nil {
			h.Close()
		}
		return err
	}
	read := func(fn func() error) (int64, error) {
		before := p.lib.files.Hashed.Load()
		err := fn()
		return p.lib.files.Hashed.Load() - before, err
	}

	if err := os.Chmod(path, 0o600); err != nil {
		t.Fatal(err)
	}
	if n, err := read(func() error { return open(true) }); err != nil || n > 64*content.GroupSize {
		t.Errorf("after a change of mode: %v, %d bytes read, want samples at most", err, n)
	}
	touch := func(at int64) {
		if err := os.Chtimes(path, time.Unix(at, 0), time.Unix(at, 0)); err != nil {
			t.Fatal(err)
		}
	}
	touch(1000)
	if err := open(true); !errors.Is(err, local.ErrRereading) {
		t.Errorf("opened for a peer after a touch: %v, want %v", err, local.ErrRereading)
	}
	if err := open(false); err != nil { // waits while another goroutine reads it
		t.Errorf("opened after a touch: %v", err)
	}
	if err := open(true); err != nil {
		t.Errorf("opened for a peer once it was read: %v", err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte("x"), 1<<20); err != nil {
		t.Fatal(err)
	}
	f.Close()
	for range 2 { // the second time, it is known which group differs
		if err := open(false); !errors.Is(err, report.ErrModified) {
			t.Errorf("opened after a write: %v, want %v", err, report.ErrModified)
		}
		touch(2000)
	}
	n, err := read(func() error { return open(true) })
	if n > content.GroupSize { // the recheck for the first peer may have run at that moment, once
		n, err = read(func() error { return open(true) })
	}
	if !errors.Is(err, report.ErrModified) || n > content.GroupSize {
		t.Errorf("opened for a peer: %v, %d bytes read, want %v after one chunk group", err, n, report.ErrModified)
	}
}

// If a file was edited within one tick of the disk's clock, a second Add reads it.
func TestAddReadsWhatWasEditedWithinATick(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	path := sharetest.WriteFile(t, t.TempDir(), "note", "one")
	second := time.Now().Truncate(time.Second)
	if err := os.Chtimes(path, second, second); err != nil {
		t.Fatal(err)
	}
	before, err := disk.Identify(path)
	if err != nil {
		t.Fatal(err)
	}
	before.Ctime = second.UnixNano() // as on a disk that stores times in seconds
	if after := before.Settled(second.Add(500 * time.Millisecond)); after == before {
		t.Error("a file that changed within the second is taken to be known")
	}
	if after := before.Settled(second.Add(time.Minute)); after != before {
		t.Error("a file that changed a minute before is not known")
	}
	if runtime.GOOS == "windows" {
		t.Skip("opening files takes so long here that Add does not begin within a tick")
	}
	for i := range 200 { // on a busy machine, the tick may be over before Add begins
		text := fmt.Sprint("version ", i)
		sharetest.WriteFile(t, filepath.Dir(path), "note", text)
		addTo(t, l, path, AddOptions{})
		seq := sharedAt(t, l, path).Seq
		if s := addTo(t, l, path, AddOptions{}); s.ID != content.Root([]byte(text)) {
			t.Fatalf("added again it is %v", s)
		}
		if sharedAt(t, l, path).Seq > seq {
			return
		}
	}
	t.Error("a second Add never reads the file")
}

// TestTwoVersionsOfAFileAreToldApart: a directory is shared with the old version of a file, and the file
// itself with the new one. A check of one version says nothing about the other.
func TestTwoVersionsOfAFileAreToldApart(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := filepath.Join(t.TempDir(), "album")
	path := sharetest.WriteFile(t, dir, "photo", "one")
	settle()
	addTo(t, l, dir, AddOptions{})
	sharetest.WriteFile(t, dir, "photo", "two")
	settle()
	s := addTo(t, l, path, AddOptions{})
	if err := os.Chtimes(path, time.Unix(1, 0), time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		path  string
		whole bool
	}{{path, true}, {dir, false}} {
		if whole, err := l.files.IsUnchanged(t.Context(), sharedAt(t, l, row.path)); err != nil || whole != row.whole {
			t.Errorf("%s is whole: %v, %v, want %v", row.path, whole, err, row.whole)
		}
	}
	if sharedAt(t, l, path).ID != s.ID {
		t.Error("the file is shared as something else")
	}
}
