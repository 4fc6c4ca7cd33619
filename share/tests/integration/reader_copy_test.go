package integration

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// copiedDir is a directory of the sharer that the reader has opened.
type copiedDir struct {
	sharer, reader *librarytest.Peer
	stopSharer     func()
	files          *share.FS
	paths          []string // in the order of the listing
	data           map[string][]byte
}

func openCopiedDir(t *testing.T, count int, dataOf func(i int) []byte) *copiedDir {
	d := &copiedDir{data: map[string][]byte{}}
	d.sharer, d.stopSharer = librarytest.Start(t, node.Config{NoDHT: true})
	d.reader, _ = librarytest.Start(t, node.Config{NoDHT: true})
	for i := range count {
		at := fmt.Sprintf("%d/%04d", i/100, i)
		d.paths = append(d.paths, at)
		d.data[at] = dataOf(i)
		d.sharer.Write(t, "set/"+at, d.data[at])
	}

	link := d.sharer.Lib.Link(d.sharer.Add(t, d.sharer.Folder+"/set", share.AddOptions{}))
	d.files = openFS(t, d.reader, link.String(), share.OpenOptions{})
	return d
}

func makeNote(i int) []byte { return sharetest.Bytes(1000, fmt.Sprint("note", i)) }

func (d *copiedDir) checkFiles(t *testing.T, paths []string) {
	t.Helper()
	for _, at := range paths {
		if got, err := fs.ReadFile(d.files, at); err != nil || !bytes.Equal(got, d.data[at]) {
			t.Errorf("%s has %d bytes, %v, want %d", at, len(got), err, len(d.data[at]))
		}
	}
}

// countSent returns how many different contents the sharer has sent.
func (d *copiedDir) countSent(t *testing.T) int {
	uploads, err := d.sharer.Lib.Uploads()
	if err != nil || len(uploads) != 1 {
		t.Fatalf("Uploads = %v, %v, want one", uploads, err)
	}
	return uploads[0].Contents
}

func TestCopyOfADirectoryIsRightInAnyOrder(t *testing.T) {
	t.Parallel()
	d := openCopiedDir(t, 300, func(i int) []byte {
		switch i % 50 {
		case 7:
			return nil
		case 8, 9:
			return makeNote(0)
		case 10:
			return sharetest.Bytes(content.GroupSize+i%100/50, fmt.Sprint("photo", i))
		}
		return makeNote(i)
	})

	seed := testset.Seed()
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(d.paths), func(i, j int) { d.paths[i], d.paths[j] = d.paths[j], d.paths[i] })
	var readers sync.WaitGroup
	for paths := range slices.Chunk(d.paths, 75) {
		readers.Go(func() { d.checkFiles(t, paths) })
	}
	readers.Wait()
	d.checkFiles(t, d.paths[:50])
}

func TestSmallFilesOfACopyComeAheadAndPassTheCache(t *testing.T) {
	t.Parallel()
	d := openCopiedDir(t, 300, makeNote)
	before := cacheUsed(t, d.reader)

	d.checkFiles(t, d.paths[:6])
	if sent := d.countSent(t); sent > 20 {
		t.Errorf("a look at 6 files has downloaded %d", sent)
	}

	d.checkFiles(t, d.paths[6:40])
	began := time.Now()
	for tick := time.Tick(10 * time.Millisecond); d.countSent(t) < len(d.paths)-3; <-tick { // the first three had streams of their own
		if time.Since(began) > 20*time.Second {
			t.Fatalf("after 40 files were read, only %d are downloaded", d.countSent(t))
		}
	}

	d.checkFiles(t, d.paths[40:])
	if added := cacheUsed(t, d.reader) - before; added > 10_000 {
		t.Errorf("the cache has grown by %d bytes", added)
	}
}

func TestLargeFilesOfACopyShareTheirSources(t *testing.T) {
	t.Parallel()
	d := openCopiedDir(t, 16, func(i int) []byte { return sharetest.Bytes(content.GroupSize+1, fmt.Sprint("photo", i)) })
	d.checkFiles(t, d.paths)

	if streams := d.reader.StreamsTo(d.sharer.ID(), wire.DataProtocol); streams != 1 {
		t.Errorf("%d data streams are open, want 1", streams)
	}
}

func TestEditedFileOfACopyFailsAlone(t *testing.T) {
	t.Parallel()
	d := openCopiedDir(t, 60, makeNote)
	d.sharer.Write(t, "set/"+d.paths[30], []byte("edited"))

	d.checkFiles(t, d.paths[:30])
	if got, err := fs.ReadFile(d.files, d.paths[30]); !errors.Is(err, share.ErrCorrupt) {
		t.Errorf("the edited file has %q, %v, want ErrCorrupt", got, err)
	}
	d.checkFiles(t, d.paths[31:])
}

func TestCopyWithoutASourceFails(t *testing.T) {
	t.Parallel()
	d := openCopiedDir(t, 60, makeNote)
	d.checkFiles(t, d.paths[:5])
	d.stopSharer()

	if got, err := fs.ReadFile(d.files, d.paths[59]); err == nil || errors.Is(err, share.ErrStalled) {
		t.Errorf("the last file has %d bytes, %v, want the cause", len(got), err)
	}
}
