package ipfs

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"flag"
	"os"
	"slices"
	"testing"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

func testKey(t *testing.T, s string) mh.Multihash {
	t.Helper()
	k, err := mh.Sum([]byte(s), mh.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// Other implementations must calculate the same key.
func TestKeyVector(t *testing.T) {
	const want = "1220d119056e89eb7abf603ac57602907dbbe091bafc2dc86a7fb83973ac3fc4b436"
	if got := hex.EncodeToString(Key(testKey(t, "report.pdf"))); got != want {
		t.Errorf("ipfsKey = %s, want %s", got, want)
	}
}

// This test only parses the built-in entry peers, because no test may dial them.
func TestBuiltInEntryPeersAreComplete(t *testing.T) {
	entries := dht.GetDefaultBootstrapPeerAddrInfos()
	if len(entries) < 4 {
		t.Errorf("%d entry peers are built in, want at least 4", len(entries))
	}
	for _, e := range entries {
		if e.ID.Validate() != nil || len(e.Addrs) == 0 || slices.ContainsFunc(e.Addrs, netaddr.IsPrivate) {
			t.Errorf("entry peer %v has no ID, or no public address", e)
		}
	}
}

var updateVectors = flag.Bool("update", false, "write this package's files of cli/manual/vectors anew")

// compareVectors compares v with a file in cli/manual/vectors, which other implementations use.
func compareVectors(t *testing.T, file string, v any) {
	t.Helper()
	var text bytes.Buffer
	out := json.NewEncoder(&text)
	out.SetEscapeHTML(false)
	out.SetIndent("", " ")
	if err := out.Encode(v); err != nil {
		t.Fatal(err)
	}
	file = "../../../../cli/manual/vectors/" + file
	if *updateVectors {
		if err := os.WriteFile(file, text.Bytes(), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	if before, err := os.ReadFile(file); err != nil || !bytes.Equal(before, text.Bytes()) {
		t.Errorf("%s is not what the code says now (%v):\n%s", file, err, &text)
	}
}

// TestVectorsOfPublicKeys ensures that the keys in the public IPFS DHT do not change.
func TestVectorsOfPublicKeys(t *testing.T) {
	type key struct {
		Of     string `json:"of"`
		Key    string `json:"key"`
		Public string `json:"public"`
	}
	public := func(of string, k mh.Multihash) key {
		return key{of, hex.EncodeToString(k), hex.EncodeToString(Key(k))}
	}
	name, err := mh.FromHexString("1220a14dbb3bbe30abc8ab5727ad13b8280687fa4f807f0604be239381da0ea830d8")
	if err != nil {
		t.Fatal(err)
	}
	content, err := mh.FromHexString("1e20ea8f163db38682925e4491c5e58d4bb3506ef8c14eb78a86e908c5624a67200f")
	if err != nil {
		t.Fatal(err)
	}
	compareVectors(t, "public-keys.json", struct {
		About string `json:"about"`
		Keys  []key  `json:"keys"`
	}{"Keys, and what they are in the public IPFS DHT.", []key{
		public("the name report.pdf", name), public("the content hello", content), public("relays that carry contents", RelayKey()),
	}})
}
