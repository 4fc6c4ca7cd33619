package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// nameLikeACode has three words of a code, so it is searched for only if a device lists it.
const nameLikeACode = "family photo album"

// startSlowLister runs a peer that needs 2.5 s for each page of its list. Its oldest share has nameLikeACode.
func startSlowLister(t *testing.T, pages, sharesPerPage int) []peer.AddrInfo {
	p := peertest.NewPublisher(t)
	answerPage := answerLists(t, func(_ int, q wire.MetaRequest) (answer []byte) {
		page := 0
		fmt.Sscan(q.After, &page) // the first request has no cursor

		total := pages * sharesPerPage
		for i := page * sharesPerPage; i < (page+1)*sharesPerPage; i++ {
			name := names.Name(fmt.Sprint("file ", i))
			if i == total-1 {
				name = nameLikeACode
			}
			answer = append(answer, peertest.ManifestLine(p.Sign(t, p.Manifest(name, sharetest.NumberID(i), 1)))...)
		}

		next := ""
		if page+1 < pages {
			next = fmt.Sprint(page + 1)
		}
		return append(answer, listEnd(total, next)...)
	})

	slowly := func(ctx context.Context, s network.Stream) error {
		if err := chans.Await(ctx, time.After(patience.Factor*2500*time.Millisecond)); err != nil {
			return err
		}
		return answerPage(ctx, s)
	}
	return []peer.AddrInfo{peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: slowly}).AddrInfo()}
}

func TestLongListHasTheTimeThatItNeeds(t *testing.T) {
	peertest.Simulate(t, func(t *testing.T) {
		bob, _ := librarytest.Start(t, node.Config{})
		ann := startSlowLister(t, 10, wire.MetaManifestsMax)
		if m, err := bob.Lib.Interpret(t.Context(), nameLikeACode, share.InterpretOptions{Peers: ann}); err != nil || m.What.Name != nameLikeACode {
			t.Errorf("Interpret = %+v, %v, want the name", m, err)
		}
	})
}

func TestUnfinishedListIsNamed(t *testing.T) {
	peertest.Simulate(t, func(t *testing.T) {
		bob, _ := librarytest.Start(t, node.Config{})
		ann := startSlowLister(t, 1000, 1)
		_, err := bob.Lib.Interpret(t.Context(), nameLikeACode, share.InterpretOptions{Peers: ann})
		if !errors.Is(err, share.ErrMayBeCode) || !strings.Contains(err.Error(), ann[0].ID.String()+" has listed only some") {
			t.Errorf("Interpret: %v, want ErrMayBeCode with the peer whose list is unfinished", err)
		}
	})
}
