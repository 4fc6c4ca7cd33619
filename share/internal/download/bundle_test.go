package download_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/compression"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// note returns a file that is too small to be compressed alone.
func note(number int) []byte { return sharetest.Table(500, fmt.Sprint(number)) }

func TestTinyFilesAreCompressedTogether(t *testing.T) {
	t.Parallel()
	const files = 600 // more than fit into one bundle
	sharer, _ := librarytest.StartWith(t, node.Config{NoDHT: true}, share.Config{UpMax: slowLine})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	for i := range files {
		sharer.Write(t, fmt.Sprintf("notes/%d", i), note(i))
	}
	sharer.Write(t, "notes/photo", sharetest.Bytes(content.GroupSize-1, "too long for a bundle"))
	dir := filepath.Join(sharer.Folder, "notes")

	got, err := getter.Get(t, sharer.Lib.Link(sharer.Add(t, dir, share.AddOptions{})).String(), share.GetOptions{})
	if err != nil || !sharetest.SameTree(t, got.Path, dir) {
		t.Fatalf("Get = %v, or the files differ", err)
	}
	if sent := got.BytesReceived - content.GroupSize; sent > mostOf(files*len(note(0))) {
		t.Errorf("%d bytes were sent for the notes, want them compressed", sent)
	}
}

func TestBundleHasOnlyWhatWasAllowedAndAskedFor(t *testing.T) {
	t.Parallel()
	const files, private, edited = 40, 10, 20
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	var ids []content.ID
	for i := range files {
		var o share.AddOptions
		if i == private {
			o.Scope.To = peertest.Start(t, nil, nil).ID()
		}
		ids = append(ids, sharer.Add(t, sharer.Write(t, fmt.Sprint(i), note(i)), o).ID)
	}
	if err := os.WriteFile(filepath.Join(sharer.Folder, fmt.Sprint(edited)), []byte("edited"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, mayBundle := range []bool{false, true} { // 0.6.0 does not allow it
		var requests []byte
		for i, id := range ids {
			requests = wire.DataRequest{Kind: wire.FrameSpan, ID: id, Count: 1, Compress: true, Bundle: mayBundle, LineRate: slowLine}.Append(requests, uint32(i))
		}

		answers, bundles := askRaw(t, sharer.AddrInfo(), requests, files)
		if (bundles > 0) != mayBundle {
			t.Errorf("%d bundles have come, and they were allowed: %t", bundles, mayBundle)
		}
		for i := range files {
			a := answers[uint32(i)]
			mustFail := i == private || i == edited
			if (a.Kind == wire.FrameError) != mustFail || (!mustFail && !bytes.Equal(a.Data, note(i))) {
				t.Errorf("file %d: the answer has the type %#x and %d bytes", i, a.Kind, len(a.Data))
			}
		}
	}
}

// askRaw sends requests as a stranger, and returns the answer for each tag.
func askRaw(t *testing.T, to peer.AddrInfo, requests []byte, count int) (answers map[uint32]wire.DataAnswer, bundles int) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	stranger := peertest.Start(t, nil, nil)
	must(stranger.Connect(t.Context(), to))
	s, err := stranger.Open(t.Context(), to.ID, wire.DataProtocol, node.OpenOptions{})
	must(err)
	defer s.Reset()
	_, err = s.Write(requests)
	must(err)

	answers = map[uint32]wire.DataAnswer{}
	for len(answers) < count {
		h, payload, err := wire.ReadFrame(s, make([]byte, wire.AnswerMax))
		must(err)
		if h.Kind != wire.FrameBundle {
			answers[h.Tag], err = wire.DecodeDataAnswer(h.Kind, payload)
			must(err)
			continue
		}

		bundles++
		rest, err := new(compression.Decoder).Expand(payload)
		must(err)
		for len(rest) > 0 {
			tag, a, after, err := wire.CutBundled(rest)
			must(err)
			answers[tag] = a
			rest = after
		}
	}
	return answers, bundles
}
