package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

const (
	lossyTime = 100 * time.Millisecond // round-trip time in the row "lossy"
	lossyPart = 0.01                   // proportion of lost packets in each direction
	lossyMTU  = "1500"                 // as on the internet, because packets limit the throughput there
	// curl downloads only size/lossyTenth bytes, because the complete file would take it ten minutes.
	lossyTenth = 10
)

// rowLossy downloads a file over a path with a high latency and packet loss. Both ends use the most common
// congestion control, regardless of this machine's setting.
func rowLossy(x *trial) {
	l := lab.NewNetwork(x)
	here, there := l.FarWithLoss(lossyTime, lossyPart, lossyMTU)
	for _, ns := range []string{here, there} {
		l.Run("ip", "-n", ns, "route", "replace", "10.78.0.0/24", "dev", "tun0", "congctl", "cubic")
	}
	size := x.scaled(100e6, 1e6)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	web := lab.StartWebServerAt(x, there, lab.FarAddress, filepath.Dir(path))
	what := shareFar(x, there, path)
	took := x.contest(0,
		contender{"p2pshare get", func(int) time.Duration { return getFar(x, here, what, path, size) }},
		contender{"a tenth by curl, https", func(int) time.Duration {
			part := append(web.Curl("https", "film.mkv", os.DevNull), "--range", fmt.Sprintf("0-%d", size/lossyTenth-1))
			return x.tool(append([]string{"ip", "netns", "exec", here}, part...)...)
		}})
	x.atLeast("rate by curl's, https", lossyTenth*took["a tenth by curl, https"].median()/took["p2pshare get"].median(), 4, "×")
}
