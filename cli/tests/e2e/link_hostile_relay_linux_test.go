package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// buildFlippingRelay builds the program with a relay that changes one bit of what it forwards, after 1 MiB. It
// returns the path of the program, which writes "flipped" to stderr when that happens.
func buildFlippingRelay(t *testing.T) string {
	t.Helper()
	const forwarded = "left -= int64(n)\n"
	original, err := filepath.Abs("../../../node/internal/reach/relay/circuit.go")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(original)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Count(string(source), forwarded) != 1 {
		t.Fatalf("%s does not contain %q once: change this test", original, forwarded)
	}
	changed := strings.Replace(string(source), forwarded, forwarded+`
		if c.terms.bytes-left > 1<<20 && flipped.CompareAndSwap(false, true) {
			buf[n/2] ^= 1
			println("flipped")
		}
	`, 1) + "\nvar flipped atomic.Bool\n"
	dir := t.TempDir()
	file := filepath.Join(dir, "circuit.go")
	overlay := filepath.Join(dir, "overlay.json")
	binary := filepath.Join(dir, "p2pshare")
	replace, err := json.Marshal(lab.Event{"Replace": lab.Event{original: file}})
	if err != nil {
		t.Fatal(err)
	}
	for path, text := range map[string]string{file: changed, overlay: string(replace)} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := lab.Build(binary, "-overlay", overlay); err != nil {
		t.Fatal(err)
	}
	return binary
}

// TestRelayCanNotChangeFiles downloads through a relay that changes one bit. The page must notice it, and
// save the right file in the end.
func TestRelayCanNotChangeFiles(t *testing.T) {
	t.Parallel()
	testset.SoakOnly(t, "builds the program again, which takes a minute")
	lab.NeedNFT(t)
	inet := lab.NewNetwork(t).Internet()
	boot := lab.NewPeer(t, "--no-lan", "--relay", "10M")
	boot.Netns, boot.Binary = inet.PublicHost("boot", "44.0.0.10"), buildFlippingRelay(t)
	relay := boot.Serve(t, "bootstrap")
	ann := lab.NewPeer(t, "--no-lan", "--bootstrap", relay.Addr(t), "--web-page", hostPage(inet))
	ann.Netns = inet.Home("ann", lab.Router{}).Host("ann")
	film := filepath.Join(ann.Dir, "film.mkv")
	lab.WriteRandom(t, film, 4*lab.MiB, "film")
	_, link := sendLink(t, ann, "film.mkv")
	v := lab.Browsers["Chromium"](t, inet.Home("bob", lab.Router{Mapping: lab.Symmetric}).Host("bob"), t.TempDir())
	receive(t, v, link, film)
	relay.AwaitLine(t, 0, lab.BrowserMax, "flipped")
}
