package pinning

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// oneGroup has one group, which gives the same answer about each pin.
type oneGroup struct {
	Groups
	client fixedAnswer
}

func (g oneGroup) Known() []report.Known        { return []report.Known{{}} }
func (g oneGroup) Client(report.GroupID) Client { return g.client }

type fixedAnswer struct {
	Client
	pins []report.Pin
	err  error
}

func (c fixedAnswer) PinsOf(context.Context, []content.ID, wire.ReadMode) ([]report.Pin, error) {
	return c.pins, c.err
}

func TestHashesStayWhileAGroupMayHaveTheirVersion(t *testing.T) {
	testset.Slow(t)
	n := node.Config{Dir: t.TempDir(), NoDHT: true, NoMulticast: true, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}}
	peer, err := share.Start(t.Context(), n, share.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	path := filepath.Join(t.TempDir(), "plan")
	if err := os.WriteFile(path, []byte("monday"), 0o644); err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		answer    fixedAnswer
		wantStays bool
	}{
		"pinned":    {fixedAnswer{pins: []report.Pin{{}}}, true},
		"no answer": {fixedAnswer{err: context.DeadlineExceeded}, true},
		"unpinned":  {fixedAnswer{}, false},
		"removed":   {fixedAnswer{err: record.ErrRemoved}, false},
	} {
		pn := NewPinner(oneGroup{client: c.answer}, "", t.TempDir())
		pn.Configure(Config{Library: peer.Library})
		owner := sharereport.Owner{Kind: sharereport.OwnerPin, ID: name}
		made, err := pn.records.Make(t.Context(), owner, path, false, nil)
		if err != nil {
			t.Fatal(err)
		}
		pn.finishRecord(t.Context(), pathRecord{owner: owner, path: made.Path}, false, ErrUnchanged)
		pn.sweepDormant(t.Context())

		stays := false
		err = pn.records.SweepDormant(func(content.ID) bool {
			stays = true
			return false
		})
		if err != nil || stays != c.wantStays {
			t.Errorf("%s: the hashes stay: %v, %v; want %v", name, stays, err, c.wantStays)
		}
	}
}
