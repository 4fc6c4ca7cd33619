package integration

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

func TestOnlyThePublishersSignatureRevealsAWithdrawal(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	began := time.Now().Add(-time.Minute)
	removed := ann.Add(t, ann.Write(t, "slip.pdf", []byte("wrong")), share.AddOptions{})
	stays := ann.Add(t, ann.Write(t, "plan.txt", []byte("right")), share.AddOptions{})
	if _, err := ann.Lib.Remove(t.Context(), "slip.pdf"); err != nil {
		t.Fatal(err)
	}

	sign := func(s share.Share, by *librarytest.Peer) json.RawMessage {
		e, err := manifest.Sign(manifest.New(s, by.ID(), 0, began), by.Key())
		if err != nil {
			t.Fatal(err)
		}
		return e.Encode()
	}
	request := wire.WithdrawalsRequest{Manifests: []json.RawMessage{sign(removed, bob), []byte(`{}`), sign(stays, ann), sign(removed, ann)}}

	stream, err := bob.DialStream(t.Context(), ann.AddrInfo(), wire.WithdrawalsProtocol)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	if err := wire.WriteLine(stream, request); err != nil {
		t.Fatal(err)
	}

	var answer wire.WithdrawalsAnswer
	err = json.NewDecoder(stream).Decode(&answer)
	if want := []wire.ChangeOfTerms{{Index: 3}}; err != nil || !slices.Equal(answer.Changes, want) {
		t.Errorf("changes = %v, %v, want %v", answer.Changes, err, want)
	}
}
