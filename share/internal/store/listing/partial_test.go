package listing

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// holder is a source that has one listing.
type holder struct {
	list     []byte
	outboard *content.Outboard
	sent     atomic.Int64 // chunk groups
}

func (h *holder) Peer() peer.ID { return "holder" }
func (h *holder) Via() node.Via { return node.ViaLAN }
func (h *holder) Close()        {}

func (h *holder) Size(context.Context, content.ID) (int64, error) { return int64(len(h.list)), nil }

func (h *holder) Values(_ context.Context, _ content.ID, _ byte, first, count int64) ([]byte, error) {
	return h.outboard.Bytes()[32*first:][:32*count], nil
}

func (h *holder) Span(_ context.Context, _ content.ID, size int64, span content.Span, fn func(int64, []byte) error) error {
	for i := span.First; i < span.End(); i++ {
		h.sent.Add(1)
		if err := fn(i, h.list[i*content.GroupSize:][:content.GroupLen(size, i)]); err != nil {
			return err
		}
	}
	return nil
}

// TestFindDuringADownload looks for entries while the listing is downloaded, which may end at any moment.
func TestFindDuringADownload(t *testing.T) {
	for _, entries := range []int{200, 2000, 50_000} { // one chunk group, some, and more than wholeMax
		var paths []string
		for i := range entries {
			paths = append(paths, fmt.Sprintf("%06d", i))
		}
		list := encode(paths)
		id, outboard := peertest.HashOf(t, list)
		dir := NewDir(t.TempDir())
		for i := range testset.Count(40, 200, 200) {
			f, err := dir.Create()
			if err != nil {
				t.Fatal(err)
			}
			sources := fetch.SourceSetOf(id, &holder{list: list, outboard: outboard})
			d := Download{File: f, Fetch: &fetch.Fetch{Sources: sources, Meter: sources.Meter, ID: id, Size: -1, Sink: Sink{f}}}
			want := names.Path(paths[i*7919%entries])
			if e, found, err := d.Find(t.Context(), want); err != nil || !found || e.Path != want {
				t.Errorf("Find(%s) among %d = %+v, %v, %v", want, entries, e, found, err)
			}
			f.Discard()
		}
	}
}

func TestAttrsOfOneFileCostAPartOfTheDownload(t *testing.T) {
	const groups = 12 // a large project
	want := []disk.Attrs{disk.DirAttrs(disk.AttrsRoot, 0o750), disk.DirAttrs("bin", 0o700), {Path: "bin/tool", Mode: 0o755}}
	var text []byte
	for _, a := range want {
		text = disk.AppendAttrs(text, a)
	}
	for i := 0; len(text) < groups*content.GroupSize; i++ {
		text = disk.AppendAttrs(text, disk.Attrs{Path: names.Path(fmt.Sprintf("docs/%0200d", i)), Mode: 0o644})
	}
	id, outboard := peertest.HashOf(t, text)
	source := &holder{list: text, outboard: outboard}
	sources := fetch.SourceSetOf(id, source)

	create := func() *File {
		f, err := NewDir(t.TempDir()).Create()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(f.Discard)
		return f
	}
	arriving := create()
	part := create()
	d := Download{File: arriving, Fetch: &fetch.Fetch{Sources: sources, Meter: sources.Meter, ID: id, Size: -1, Sink: Sink{arriving}}}
	if err := d.CopyAttrsOf(t.Context(), "bin/tool", part); err != nil {
		t.Fatal(err)
	}

	var got []disk.Attrs
	for a, err := range part.Attrs() {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, a)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the attributes are %+v, want %+v", got, want)
	}
	if sent := source.sent.Load(); sent > groups/2 {
		t.Errorf("%d of %d chunk groups were sent, want at most half", sent, groups)
	}
}
