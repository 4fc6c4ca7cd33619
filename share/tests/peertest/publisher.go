package peertest

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// AnswerMeta answers each request on a meta stream with the same bytes.
func AnswerMeta(answer []byte) func(context.Context, network.Stream) error {
	return func(_ context.Context, s network.Stream) error {
		in := wire.NewLineReader(s)
		for {
			if _, err := wire.ReadLine(in); err != nil {
				return err
			}
			if _, err := s.Write(answer); err != nil {
				return err
			}
		}
	}
}

// EndLine ends an answer on a meta stream.
const EndLine = `{"end":true}` + "\n"

// ManifestLine returns the line of an answer that has this envelope.
func ManifestLine(envelope []byte) []byte {
	return slices.Concat([]byte(`{"manifest":`), envelope, []byte("}\n"))
}

// Publisher is an identity that signs any data.
type Publisher struct {
	Key crypto.PrivKey
	ID  peer.ID
}

// NewPublisher returns a Publisher with a random key.
func NewPublisher(t *testing.T) Publisher {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return Publisher{key, id}
}

// Manifest returns a valid manifest of a file.
func (p Publisher) Manifest(name names.Name, id content.ID, size int64) report.Manifest {
	return manifest.New(report.Share{Name: name, ID: id, Kind: names.KindFile, Size: size}, p.ID, 0, time.Now())
}

// Sign returns m in its envelope, encoded.
func (p Publisher) Sign(t *testing.T, m report.Manifest) []byte {
	t.Helper()
	body, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return p.SignRaw(t, body)
}

// SignRaw signs data that node.Seal would refuse.
func (p Publisher) SignRaw(t *testing.T, body []byte) []byte {
	t.Helper()
	signature, err := p.Key.Sign(slices.Concat([]byte("p2pshare/envelope/1\x00manifest\x00"), body))
	if err != nil {
		t.Fatal(err)
	}
	e, err := json.Marshal(map[string]string{
		"sender": p.ID.String(), "content": base64.StdEncoding.EncodeToString(body), "signature": base64.StdEncoding.EncodeToString(signature),
	})
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// AwaitWord waits until the DHTs have a record of the publisher for a name, and that is, or is not, a
// withdrawal.
func AwaitWord(t *testing.T, n *node.Node, publisher peer.ID, name names.Name, withdrawn bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		last := manifest.NameRecord{Withdrawn: !withdrawn}
		manifest.FindRecord(ctx, n, publisher, name, func(w manifest.NameRecord) { last = w })
		if last.Withdrawn == withdrawn {
			return
		}
	}
	t.Fatalf("the DHTs do not learn that %s is withdrawn: %t", name, withdrawn)
}
