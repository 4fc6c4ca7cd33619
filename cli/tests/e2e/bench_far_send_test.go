package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

const (
	farSendTime = 75 * time.Millisecond // round-trip time in the rows of this file
	farSendLoss = 0.001                 // proportion of lost packets in each direction, in the row "lossy-bbr"
)

// rowFarSend sends 500 small files by a code to a distant peer. The time begins when the receiver starts the
// command with the code.
func rowFarSend(x *trial) {
	here, there := lab.NewNetwork(x).FarWithLoss(farSendTime, 0, lossyMTU)
	root := filepath.Join(x.TempDir(), "small")
	bytes := int64(0)
	for i := range x.scaled(500, 50) {
		size := lab.KiB + i*7919%(76*lab.KiB)
		lab.WriteRandom(x, filepath.Join(root, fmt.Sprintf("d%d", i/50), fmt.Sprintf("f%d.bin", i)), size, fmt.Sprint("sent", i))
		bytes += size
	}
	from := lab.StartRsync(x, there, lab.FarAddress, root)
	out := x.TempDir()
	took := x.contest(bytes,
		contender{"p2pshare get CODE", func(round int) time.Duration {
			ann, bob := lab.NewLANPeer(x, there), lab.NewLANPeer(x, here)
			offered := ann.Start(x, "send", root).Await(x, "an offer", lab.OfKind("offered"))
			to := filepath.Join(out, fmt.Sprint("ours", round))
			r := x.run(bob, "get", offered.Text("code"), "-o", to)
			if round == 0 {
				lab.CheckSameTree(x, root, to)
			}
			return r.took
		}},
		contender{"rsync -a", func(round int) time.Duration {
			return x.tool("ip", "netns", "exec", here, "rsync", "-a", from, filepath.Join(out, fmt.Sprint("rsync", round)))
		}})
	rsync := took["rsync -a"].median()
	x.atMost("time by rsync's", took["p2pshare get CODE"].median()/rsync, 1.2, "×")
	x.atMost("slowest time by rsync's median", slices.Max(took["p2pshare get CODE"])/rsync, 2, "×")
}

// rowLossyBBR downloads a file over a path that loses few packets. Both ends use BBR, which packet loss hardly
// slows down, so that curl is as fast as possible.
func rowLossyBBR(x *trial) {
	l := lab.NewNetwork(x)
	if known, err := os.ReadFile("/proc/sys/net/ipv4/tcp_available_congestion_control"); err != nil || !strings.Contains(string(known), "bbr") {
		x.Skip("this kernel has no BBR")
	}
	here, there := l.FarWithLoss(farSendTime, farSendLoss, lossyMTU)
	for _, ns := range []string{here, there} {
		l.Run("ip", "-n", ns, "route", "replace", "10.78.0.0/24", "dev", "tun0", "congctl", "bbr")
	}
	contestCurl(x, here, there, x.scaled(300e6, 3e6), 2)
}
