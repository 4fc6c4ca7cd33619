package resolve

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/trust"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestOnlyAMatchingAnswerOfAReportedPeerShortensTheSearch(t *testing.T) {
	known, err := catalog.Open(filepath.Join(t.TempDir(), "catalog.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer known.Close()
	log := slog.New(slog.DiscardHandler)
	book, err := trust.Open(t.TempDir(), log)
	if err != nil {
		t.Fatal(err)
	}
	self := peertest.Start(t, nil, nil)
	resolver := New(Config{Node: self, Catalog: known, Book: book, Engine: fetch.NewEngine(self, nil, nil), Log: log})

	key := sharetest.Key(t, 1)
	publisher := sharetest.ID(t, key)
	envelope, err := manifest.Sign(manifest.New(report.Share{Name: "x", ID: content.Root(nil), Kind: names.KindFile}, publisher, 0, time.Now()), key)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := json.Marshal(envelope)
	if err != nil {
		t.Fatal(err)
	}
	eager := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: func(_ context.Context, s network.Stream) error {
		if _, err := wire.ReadLine(wire.NewLineReader(s)); err != nil {
			return err
		}
		_, err := fmt.Fprintf(s, "{\"manifest\":%s}\n{\"end\":true}\n", signed)
		return err
	}})
	other := sharetest.ID(t, sharetest.Key(t, 2))
	for name, test := range map[string]struct {
		from   peer.ID
		prefix string
		found  []bool // for each time that the peer is asked, whether the local network or a DHT has reported it
		want   bool
	}{
		"any publisher":                     {found: []bool{true}, want: true},
		"its publisher":                     {from: publisher, found: []bool{true}, want: true},
		"another publisher":                 {from: other, found: []bool{true}},
		"never reported":                    {found: []bool{false, false}},
		"reported later":                    {found: []bool{false, true}, want: true},
		"reported later, another publisher": {from: other, found: []bool{false, true}},
		"reported later, another version":   {prefix: "0000", found: []bool{false, true}},
	} {
		called := false
		s := resolver.newSearch("x", claims.NewTable(nil), report.NewMeter(nil, report.PhaseDHT), nil)
		s.from = test.from
		s.prefix = test.prefix
		s.first = func() { called = true }
		for _, found := range test.found {
			if err := s.askPeer(t.Context(), eager.AddrInfo(), found, nil); err != nil {
				t.Fatal(err)
			}
		}
		if called != test.want {
			t.Errorf("%s: the last second has begun: %t, want %t", name, called, test.want)
		}
	}
}

func TestProviderThatIsFoundInTwoWaysCountsOnce(t *testing.T) {
	s := new(Resolver).newSearch("x", claims.NewTable(nil), report.NewMeter(nil, report.PhaseLAN), nil)
	s.countAndAdmitNeighbor("ann")
	s.countProvider("ann")
	s.countProvider("bob")
	if s.report.Announced != 2 {
		t.Errorf("%d providers were counted, want 2", s.report.Announced)
	}
}
