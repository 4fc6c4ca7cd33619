package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// This home network blocks TCP and limits packets to 1,280 bytes, like many VPNs.
func TestDownloadWithSmallUDPPackets(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	inet := lab.NewNetwork(t).Internet()
	ann := lab.NewPeer(t, "--no-lan", "--no-dht")
	bob := lab.NewPeer(t, "--no-lan", "--no-dht")
	ann.Netns = inet.PublicHost("ann", "44.0.0.10")
	narrow := inet.Home("bob", lab.Router{})
	bob.Netns = narrow.Host("bob")
	for _, drop := range []string{"meta l4proto tcp", "ip length 1281-65535"} {
		inet.RunIn(narrow.Router, "nft", "insert rule ip nat through "+drop+" drop")
	}
	addrs, _ := ann.Serve(t, "daemon").Ready["addrs"].([]any)
	quic := slices.IndexFunc(addrs, func(a any) bool { return strings.Contains(a.(string), "/44.0.0.10/udp/") })
	if quic < 0 {
		t.Fatalf("no QUIC address among %v", addrs)
	}
	bob.Must(t, "get", ann.AddFile(t, "talk.mp4").Text("id"), "-o", "talk.mp4", "--peer", addrs[quic].(string))
	lab.CheckSame(t, filepath.Join(ann.Dir, "talk.mp4"), filepath.Join(bob.Dir, "talk.mp4"))
}
