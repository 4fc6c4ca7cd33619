package membership

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

// The values stand in protocols-discovery.md. They were computed with Python's standard library.
func TestVector(t *testing.T) {
	k, err := ParseKey("p2pshare-key-aaaqeayeaudaocajbifqydiob67elszg")
	if err != nil || k.String() != "1540e4c1" {
		t.Fatalf("fingerprint = %s, %v", k, err)
	}
	from, _ := peer.Decode("12D3KooWFtXerMydCHEQgpEMmkhba47nLxMXtvnYhBtXNrixMBVG")
	to, _ := peer.Decode("12D3KooW9xYZWf6yCa7asZHYqKkG4Zh9k5eyVyzAhCZ8GZtVLyy7")
	if proof := hex.EncodeToString(k.computeProof(from, to)); proof != "fd9ace29c126b643756eac6efea5270b403342321884da45433e9b93d5e31691" {
		t.Errorf("proof = %s", proof)
	}
	if bytes.Equal(k.computeProof(from, to), k.computeProof(to, from)) {
		t.Error("a peer could send a proof back as its own")
	}
}

func TestSealedDatagramsOpenOnlyWithTheKey(t *testing.T) {
	k := NewKey()
	datagram := []byte(`{"alias":"ann"}`)
	sealed := k.Seal(datagram)
	if opened, ok := k.Open(sealed); !ok || !bytes.Equal(opened, datagram) || len(sealed) != len(datagram)+k.Overhead() || bytes.Contains(sealed, []byte("ann")) {
		t.Errorf("Open(%q) = %q, %v", sealed, opened, ok)
	}
	if _, ok := NewKey().Open(sealed); ok {
		t.Error("another key opens the datagram")
	}
	for i := range sealed {
		if _, ok := k.Open(sealed[:i]); ok {
			t.Errorf("the first %d bytes open", i)
		}
	}
}
