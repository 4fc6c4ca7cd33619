package share

import (
	"bytes"
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestAFollowerOfAnEditedFileGoesOn: a download of a directory has completed one file, and is blocked at the
// others. The file is edited meanwhile, and downloaded again.
func TestAFollowerOfAnEditedFileGoesOn(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(12*content.GroupSize, "edited")
	_, o := peertest.HashOf(t, data)
	g := peertest.StartGate(t, data, peertest.OpenGate)
	for name, test := range map[string]struct {
		sources bool
		ordered bool
	}{"from others": {sources: true}, "in order": {sources: true, ordered: true}, "from nobody": {}} {
		t.Run(name, func(t *testing.T) {
			p, _ := startPeer(t, node.Config{NoDHT: true})
			edited := slices.Clone(data)
			edited[3*content.GroupSize] ^= 1
			file, err := os.Open(p.write(t, "edited.mp4", edited))
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			have := bitfield.New(12)
			for i := range have.Len() {
				have.Set(i)
			}
			done := &fetch.Transfer{ID: g.Content}
			done.ServeTo(&report.Scope{})
			done.Begin(int64(len(data)), o, file, have)
			transfers := &p.lib.engine.Transfers
			transfers.Offer(done)
			what := g.Film()
			options := GetOptions{Dir: t.TempDir()}
			if !test.sources {
				what.Peers = nil
			}
			var stream bytes.Buffer
			if test.ordered {
				options = GetOptions{Output: &stream}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			got, err := p.lib.Get(ctx, what, options)
			if !test.sources {
				if err == nil || ctx.Err() != nil {
					t.Errorf("Get from nobody else = %v, want an error in time", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if test.ordered && !bytes.Equal(stream.Bytes(), data) {
				t.Error("other bytes were streamed")
			}
			if !test.ordered {
				sharetest.MustHold(t, got.Path, data)
			}
			if want := int64(content.GroupSize); !test.ordered && got.BytesFetched != want {
				t.Errorf("%d bytes were fetched, want the group that was edited: %d", got.BytesFetched, want)
			}
			// The blocked one ends, and does not remove the entry of another one.
			other := &fetch.Transfer{ID: g.Content}
			transfers.Offer(other)
			transfers.End(done)
			if !slices.Contains(transfers.ListByPrefix(g.Content[:]), other) {
				t.Error("the end of one transfer made another one be forgotten")
			}
		})
	}
}
