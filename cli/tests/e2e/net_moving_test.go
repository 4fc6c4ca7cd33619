package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// lanMax is the maximum time until a transfer uses a local network that appears. It is normally 3 s, but
// longer on a busy machine. Without a greeting on the new network, the peers would find each other by the next
// regular announcement, at least 27 s after the start of the sharer.
const lanMax = 12 * time.Second

// disturbedGet is a download between two homes that is disturbed.
type disturbedGet struct {
	name         string
	sharer, here *lab.Peer
	get          *lab.Process
	disturbed    time.Time
}

// TestDownloadsContinueWhenMachinesMove runs three downloads over the internet at the same time. During the
// first, the downloading machine moves to another network; during the second, the sharing machine does; and
// during the third, both move to the same local network.
func TestDownloadsContinueWhenMachinesMove(t *testing.T) {
	testset.Long(t, "takes some seconds")
	lab.NeedNFT(t)
	const size = 24 * lab.MiB
	n := lab.NewNetwork(t).Internet()
	boot := n.StartBootstrap()
	elsewhere := n.Home("elsewhere", lab.Router{})
	var gets []*disturbedGet
	for _, name := range []string{"getter", "sharer", "lan"} {
		m := &disturbedGet{name: name, sharer: lab.NewPeer(t, "--bootstrap", boot), here: lab.NewPeer(t, "--bootstrap", boot)}
		m.sharer.Netns = n.Home(name+"1", lab.Router{}).Host(name + "-s")
		m.here.Netns = n.Home(name+"2", lab.Router{}).Host(name + "-g")
		lab.WriteRandom(t, filepath.Join(m.sharer.Dir, name), size, name)
		m.sharer.Serve(t, "daemon", "--max-up", "1M") // takes longer than lanMax; the limit is removed afterwards
		m.get = m.here.Start(t, "get", m.sharer.Must(t, "add", name).Text("link"), "-o", "got")
		gets = append(gets, m)
	}
	leave := func(ns string, host int) {
		n.Run("ip", "-n", ns, "link", "del", "eth0")
		n.AddInterface(ns, "eth1", elsewhere.Address(host)+"/24", elsewhere.Router)
		n.Run("ip", "-n", ns, "route", "add", "default", "via", elsewhere.Address(1))
	}
	near := n.Network.Hub("near")
	for i, m := range gets {
		m.get.Await(t, "some of the file", func(e lab.Event) bool { return e.Text("phase") == "fetching" && e.Number("done") > lab.MiB })
		m.disturbed = time.Now()
		switch m.name {
		case "getter":
			leave(m.here.Netns, 50+i)
		case "sharer":
			leave(m.sharer.Netns, 50+i)
		case "lan":
			n.AddInterface(m.sharer.Netns, "eth1", "10.77.0.1/24", near)
			n.AddInterface(m.here.Netns, "eth1", "10.77.0.2/24", near)
			m.get.Await(t, "bytes over the local network", func(e lab.Event) bool { return strings.Contains(fmt.Sprint(e["peers"]), "via:lan") })
			if took := time.Since(m.disturbed); took > lanMax {
				t.Errorf("the first bytes came over the local network after %v, want at most %v", took, lanMax)
			} else {
				t.Logf("the first bytes came over the local network after %.1f s", took.Seconds())
			}
		}
		m.sharer.LimitUploads(t, "0")
	}
	for _, m := range gets {
		done := m.get.Await(t, "its end, after the move of the "+m.name, func(e lab.Event) bool { return e.Text("event") == "done" })
		lab.CheckSameFile(t, filepath.Join(m.sharer.Dir, m.name), filepath.Join(m.here.Dir, "got"))
		if n := done.Number("bytes_fetched"); n != size {
			t.Errorf("%s: %d bytes were fetched of a file of %d", m.name, n, size)
		}
		via := fmt.Sprint(done["sources"])
		if want := map[bool]string{true: "via:lan", false: "via:direct"}[m.name == "lan"]; !strings.Contains(via, want) {
			t.Errorf("%s: it came from %s, want %s", m.name, via, want)
		}
		t.Logf("%s: ended %.1f s after the move", m.name, time.Since(m.disturbed).Seconds())
	}
}
