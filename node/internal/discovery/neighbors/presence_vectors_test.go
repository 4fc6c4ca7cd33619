package neighbors

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/internal/self/envelope"
)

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

// TestPresenceVectors ensures that the datagrams described in cli/manual/protocols-discovery.md do not
// change.
func TestPresenceVectors(t *testing.T) {
	type datagram struct {
		Content  string `json:"content"`
		Datagram string `json:"datagram"`
		Why      string `json:"why,omitempty"`
	}
	type echo struct {
		Nonce string `json:"nonce"`
		Asker string `json:"asker"`
		Echo  string `json:"echo"`
	}
	seal := func(content, why string) datagram {
		e, err := envelope.Seal(testKey(t, 7), envelope.KindPresence, []byte(content))
		if err != nil {
			t.Fatal(err)
		}
		return datagram{content, string(e.Encode()), why}
	}
	whole, err := testPresence().seal(testKey(t, 7))
	if err != nil {
		t.Fatal(err)
	}
	e, err := envelope.Decode(whole)
	if err != nil {
		t.Fatal(err)
	}
	asker, err := peer.IDFromPrivateKey(testKey(t, 8))
	if err != nil {
		t.Fatal(err)
	}
	const head = `{"v":1,"type":"hello","boot":1767323045000,"n":1`
	vectors := struct {
		About string     `json:"about"`
		Seed  string     `json:"seed"`
		Echo  []echo     `json:"echo"`
		Good  []datagram `json:"good"`
		Bad   []datagram `json:"bad"`
	}{
		About: "Datagrams of the local network, signed by the Ed25519 key with this seed, and what is echoed when asker asks for a nonce.",
		Seed:  strings.Repeat("07", 32),
		Echo:  []echo{{"00112233aabbccdd", asker.String(), computeNonceEcho("00112233aabbccdd", asker)}, {"a nonce is any text", asker.String(), computeNonceEcho("a nonce is any text", asker)}},
		Good: []datagram{
			{Content: string(e.Content), Datagram: string(whole)},
			seal(head+`}`, ""),
			seal(head+`,"later":{},"addrs":["/later/1","/ip4/0.0.0.0/tcp/24001"]}`, ""),
		},
		Bad: []datagram{
			seal(strings.Replace(head, `"v":1`, `"v":2`, 1)+`}`, "another version"),
			seal(strings.Replace(head, `hello`, `party`, 1)+`}`, "an unknown type"),
			seal(`{"v":1,"type":"hello","boot":1}`, "no n"),
			seal(head+`,"time":"yesterday"}`, "a time that is none"),
			seal(head+`,"alias":"`+strings.Repeat("a", 65)+`"}`, "an alias of 65 bytes"),
			seal(head+`,"addrs":["`+strings.Repeat(`","`, 8)+`"]}`, "9 addresses"),
			seal(head+`,"want":["001122"]}`, "a prefix of 3 bytes"),
			seal(head+`,"want":["`+strings.Repeat(`0011223344556677","`, 16)+`0011223344556677"]}`, "17 prefixes"),
			seal(head+`,"ask":"`+strings.Repeat("a", 33)+`"}`, "a nonce of 33 bytes"),
			{Content: string(e.Content), Datagram: strings.Replace(string(whole), `"signature":"`, `"signature":"AA`, 1), Why: "not signed"},
		},
	}
	compareVectors(t, "presence.json", vectors)
	for _, v := range vectors.Good {
		if _, _, err := verifyAndDecodePresence([]byte(v.Datagram)); err != nil {
			t.Errorf("%s: %v", v.Content, err)
		}
	}
	for _, v := range vectors.Bad {
		if _, p, err := verifyAndDecodePresence([]byte(v.Datagram)); err == nil {
			t.Errorf("%s: it is taken, as %+v", v.Why, p)
		}
	}
	if sender, p, err := verifyAndDecodePresence(whole); err != nil || sender != e.Sender || !reflect.DeepEqual(p, testPresence()) {
		t.Errorf("verifyAndDecodePresence = %s, %+v, %v, want %s, %+v", sender, p, err, e.Sender, testPresence())
	}
	// as described in the manual
	if id := hex.EncodeToString([]byte(asker)[:6]); len(asker) != 38 || id != "002408011220" {
		t.Errorf("a peer ID of %d bytes begins with %s", len(asker), id)
	}
}
