package share

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestARestrictionHoldsAtOnce: a share is restricted during a download. The peers that may still download it
// do not learn of each other.
func TestARestrictionHoldsAtOnce(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	bob := access.Asker{ID: peertest.NewPublisher(t).ID, Via: node.ViaLAN}
	carol := access.Asker{ID: peertest.NewPublisher(t).ID, Via: node.ViaLAN}
	path := sharetest.WriteFile(t, t.TempDir(), "letter", "dear all")
	s := addTo(t, l, path, AddOptions{})
	contentDownload := l.asks(t, carol.ID)
	ask := func(from access.Asker) {
		t.Helper()
		line, err := json.Marshal(wire.MetaRequest{Op: wire.OpHaves, ID: s.ID.String()})
		if err != nil {
			t.Fatal(err)
		}
		var answer bytes.Buffer
		if err := l.server.AnswerMeta(t.Context(), &answer, line, from); err != nil || !strings.Contains(answer.String(), `"all":true`) {
			t.Errorf("%s may have it, and is told %s, %v", from.ID, &answer, err)
		}
	}
	if _, err := contentDownload.Size(t.Context(), s.ID); err != nil {
		t.Fatal(err)
	}
	ask(carol)
	if n := len(l.server.Askers(s.ID)); n != 1 {
		t.Errorf("those who get it can't be told of each other: %d", n)
	}
	addTo(t, l, sharetest.WriteFile(t, t.TempDir(), "copy", "dear all"), AddOptions{Scope: report.Scope{To: bob.ID}})
	ask(bob)
	if slices.Contains(l.server.Askers(s.ID), bob.ID) {
		t.Error("the audience of an equal file would be told that bob has it")
	}
	addTo(t, l, path, AddOptions{Scope: report.Scope{To: bob.ID}})
	if _, err := contentDownload.Size(t.Context(), s.ID); err == nil {
		t.Error("who was getting it goes on")
	}
	ask(bob)
	if slices.Contains(l.server.Askers(s.ID), bob.ID) {
		t.Error("others would be told that bob has it")
	}
}

// TestAnOfferThatEndsHoldsAtOnce: a download ends with its offer, even if the file was shared with another
// peer before.
func TestAnOfferThatEndsHoldsAtOnce(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	bob := access.Asker{ID: peertest.NewPublisher(t).ID, Via: node.ViaLAN}
	carol := peertest.NewPublisher(t).ID
	path := sharetest.WriteFile(t, t.TempDir(), "letter", "dear bob")
	s := addTo(t, l, path, AddOptions{Scope: report.Scope{To: carol}})
	o, err := l.Send(t.Context(), SendOptions{Paths: []string{path}, To: bob.ID})
	if err != nil {
		t.Fatal(err)
	}
	contentDownload := l.asks(t, bob.ID)
	if _, err := contentDownload.Size(t.Context(), s.ID); err != nil {
		t.Fatal(err)
	}
	if err := l.EndOffer(t.Context(), o.ID); err != nil {
		t.Fatal(err)
	}
	if _, err := contentDownload.Size(t.Context(), s.ID); err == nil {
		t.Error("who was getting what is not offered any more goes on")
	}
}
