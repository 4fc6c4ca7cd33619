package search

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// tells adds the report of a peer with address ip about a content to hits.
func tells(hits map[content.ID]*hit, ip, name, data string, tier int) {
	id := content.Root([]byte(data))
	if hits[id] == nil {
		hits[id] = &hit{Hit: report.Hit{ID: id, Tier: report.TierStrangers}}
	}
	by := peer.ID("device at " + ip)
	hits[id].addReport(peerReport{manifest: report.Manifest{Name: names.Name(name), ID: id, Kind: names.KindFile, Size: 1, Publisher: by},
		by: peer.AddrInfo{ID: by}, network: netip.PrefixFrom(netip.MustParseAddr(ip), 24).Masked(), where: whereDHT, tier: tier})
}

func rankedNames(hits map[content.ID]*hit) (names []names.Name) {
	var all []hit
	for _, h := range hits {
		all = append(all, h.clone())
	}
	rankHits(all)
	for _, h := range all {
		names = append(names, h.Name)
	}
	return names
}

func TestHitShowsTheNoteOfWhoIsTrustedMost(t *testing.T) {
	h := &hit{Hit: report.Hit{Tier: report.TierStrangers}}
	for _, step := range []struct {
		tier int
		note string
		want string
	}{
		{report.TierStrangers, "", ""}, {report.TierStrangers, "a stranger's", "a stranger's"}, {report.TierStrangers, "another's", "a stranger's"},
		{report.TierFriends, "", "a stranger's"}, {report.TierFriends, "a friend's", "a friend's"}, {report.TierStrangers, "a third's", "a friend's"},
	} {
		h.addReport(peerReport{manifest: report.Manifest{Name: "a", Kind: names.KindFile, Note: step.note}, tier: step.tier})
		if h.Note != step.want {
			t.Errorf("after %q at tier %d: %q, want %q", step.note, step.tier, h.Note, step.want)
		}
	}
}

func TestRankGivesEachNetworkItsTurn(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	// 40 peers in one network report 500 fake results each, whose names match better.
	for _, same := range []bool{true, false} { // the same results from all of them, or different ones
		hits := map[content.ID]*hit{}
		for p := range 40 {
			for i := range 500 {
				data := fmt.Sprint("fake ", i)
				if !same {
					data += fmt.Sprint(" of ", p)
				}
				tells(hits, fmt.Sprintf("10.66.6.%d", p+1), "report", data, report.TierStrangers)
			}
		}
		for i := range 10 {
			tells(hits, fmt.Sprintf("10.%d.1.1", 100+i), "annual report of the honest.pdf", fmt.Sprint("honest ", i), report.TierStrangers)
		}
		if got := rankedNames(hits)[:11]; !slices.Equal(got[1:], slices.Repeat([]names.Name{"annual report of the honest.pdf"}, 10)) {
			t.Errorf("the first 11 are %q, want one fake and ten honest", got)
		}
		// A result that two networks report comes first.
		tells(hits, "10.100.1.1", "a report that two networks tell", "honest twice", report.TierStrangers)
		tells(hits, "10.101.1.1", "a report that two networks tell", "honest twice", report.TierStrangers)
		if got := rankedNames(hits)[0]; got != "a report that two networks tell" {
			t.Errorf("the first is %q", got)
		}
	}
}

func TestRankOrder(t *testing.T) {
	hits := map[content.ID]*hit{}
	tells(hits, "10.1.1.1", "3 a long name of a stranger", "s1", report.TierStrangers)
	tells(hits, "10.1.1.2", "4 stranger", "s2", report.TierStrangers)
	tells(hits, "10.2.1.1", "1 verified", "s3", report.TierStrangers)
	hits[content.Root([]byte("s3"))].Verified = true
	tells(hits, "10.3.1.1", "0 of a friend", "f", report.TierFriends)
	tells(hits, "10.4.1.1", "5 gone", "g", report.TierStrangers)
	tells(hits, "10.5.1.1", "5 gone", "g", report.TierStrangers)
	h := hits[content.Root([]byte("g"))]
	h.Reachable = false
	h.failed = true
	tells(hits, "10.6.1.1", "5 gone", "g", report.TierStrangers)
	tells(hits, "10.7.1.1", "2 two networks", "two", report.TierStrangers)
	tells(hits, "10.8.1.1", "2 two networks", "two", report.TierStrangers)
	want := []names.Name{"0 of a friend", "1 verified", "2 two networks", "4 stranger", "3 a long name of a stranger", "5 gone"}
	if got := rankedNames(hits); !slices.Equal(got, want) {
		t.Errorf("ranked as %q, want %q", got, want)
	}
}

func TestHitShowsTheNameThatMostNetworksTell(t *testing.T) {
	hits := map[content.ID]*hit{}
	for i := range 20 {
		tells(hits, fmt.Sprintf("10.66.6.%d", i), "report FAKE NAME", "x", report.TierStrangers)
	}
	tells(hits, "10.1.1.1", "report", "x", report.TierStrangers)
	tells(hits, "10.2.1.1", "report", "x", report.TierStrangers)
	h := hits[content.Root([]byte("x"))]
	if h.Name != "report" || h.Networks != 3 || len(h.Publishers) > hitPublishersMax || len(h.holders) > hitHoldersMax {
		t.Errorf("%q, told from %d networks by %d publishers", h.Name, h.Networks, len(h.Publishers))
	}
}

func TestBudget(t *testing.T) {
	const peers = MessagesMax - probesMax*probeHoldersMax // the rest of the budget is for probes and lookups
	b := newBudget()
	asked := 0
	for b.reservePeerQuery() {
		asked++
	}
	if want := peers - lookupMessagesMax; asked != want {
		t.Errorf("%d peers are asked before the lookup, want %d", asked, want)
	}
	for range lookupMessagesMax {
		if !b.reserveLookupMessage() {
			t.Fatal("the lookup does not get what is reserved for it")
		}
	}
	if b.reserveLookupMessage() {
		t.Error("the lookup goes on")
	}
	b.releaseLookupBudget()
	if b.reservePeerQuery() || b.reserveLookupMessage() {
		t.Errorf("more is asked than there is")
	}
	for range probesMax {
		b.countProbe(probeHoldersMax)
	}
	if b.sentCount() != MessagesMax {
		t.Errorf("%d messages, want %d", b.sentCount(), MessagesMax)
	}

	b = newBudget() // a lookup that needs few messages leaves the others
	for range 3 {
		b.reserveLookupMessage()
	}
	b.releaseLookupBudget()
	for asked = 0; b.reservePeerQuery(); asked++ {
	}
	if want := peers - 3; asked != want {
		t.Errorf("%d peers are asked after a short lookup, want %d", asked, want)
	}
	for range refundsMax + 5 { // nothing was sent to peers that can't be dialled
		b.recordDialResult(false)
	}
	if want := peers - refundsMax; b.sentCount() != want {
		t.Errorf("%d messages after refunds, want %d", b.sentCount(), want)
	}
}

// TestBudgetWaitsForDials: all remaining messages are reserved for peers that are being dialled. If some of
// these can't be reached, others are asked.
func TestBudgetWaitsForDials(t *testing.T) {
	b := newBudget()
	b.releaseLookupBudget()
	asked := 0
	for b.reservePeerQuery() {
		asked++
	}
	got := make(chan bool)
	soon := func() { got <- b.awaitAndReservePeerQuery(t.Context()) }
	go soon()
	b.recordDialResult(false)
	if !<-got {
		t.Error("what a dead peer gives back is not used")
	}
	for range asked - 1 {
		b.recordDialResult(true)
	}
	go soon()
	b.recordDialResult(true) // the last running dial
	if <-got {
		t.Error("more peers are asked than messages allow")
	}
	b = newBudget()
	b.releaseLookupBudget()
	for b.reservePeerQuery() {
	}
	ctx, cancel := context.WithCancel(t.Context())
	go func() { got <- b.awaitAndReservePeerQuery(ctx) }()
	cancel()
	if <-got {
		t.Error("a search that is over asks on")
	}
}
