package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// rowText downloads Go's source code over a line with the rate of Wi-Fi.
func rowText(mbit int, goal float64) func(*trial) {
	return func(x *trial) {
		x.needs("go", "tc")
		l := newSyncLine(x)
		source := filepath.Join(strings.TrimSpace(l.network.Run("go", "env", "GOROOT")), "src")
		if !x.full {
			source = filepath.Join(source, "sort")
		}
		original := filepath.Join(x.TempDir(), "text")
		x.tool("cp", "-RL", "--no-preserve=mode", source, original)

		ann := lab.NewLANPeer(x, l.hosts[0])
		ann.Serve(x, "daemon")
		ann.Must(x, "add", original, "--hidden")
		module := lab.StartRsync(x, l.hosts[0], syncAddresses[0], original)
		l.limitRate(fmt.Sprint(mbit, "mbit"))

		sent := map[string]values{}
		copyWith := func(name string, download func(to string)) contender {
			return contender{name, func(int) time.Duration {
				to := filepath.Join(x.TempDir(), "text")
				x.prepareCopy(original, 256*lab.MiB)
				took, mib := l.measure(func() { download(to) })
				x.tool("diff", "-r", original, to)
				sent[name] = append(sent[name], mib)
				return took
			}}
		}
		took := x.contest(0,
			copyWith("get", func(to string) { x.run(lab.NewLANPeer(x, l.hosts[1]), "get", "text", "-o", to) }),
			copyWith("rsync -az", func(to string) { x.tool("ip", "netns", "exec", l.hosts[1], "rsync", "-az", module, to) }))

		x.note("on the line", "%.1f MiB; rsync %.1f MiB", sent["get"].median(), sent["rsync -az"].median())
		x.compareTimes(took, "get", "rsync -az", goal)
	}
}
