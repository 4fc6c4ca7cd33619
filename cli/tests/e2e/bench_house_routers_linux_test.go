package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// rowHouseRouters is rowHouseLossy between two homes behind routers, 80 ms apart. For TCP, the sender's router forwards a port.
func rowHouseRouters(x *trial) {
	x.needs("tc")
	m := lab.NewNetwork(x).StartMainline()
	bootstrap := m.StartBootstrap()
	for _, loss := range houseLosses {
		name := fmt.Sprintf("loss of %.1f %%: ", 100*loss)
		homes := lossyHomes{x, m, lab.Line{Megabits: 100, Loss: loss}}
		tcp := homes.measureOverTCP()
		met := homes.measureByCode(lab.Router{}, "--internet")
		introduced := homes.measureByCode(lab.Router{}, "--bootstrap", bootstrap)
		x.note(name+"TCP; Mainline; bootstrap peer", "%.0f; %.0f; %.0f Mbit/s", tcp, met, introduced)
		x.atLeast(name+"after Mainline, by TCP", met/tcp, 0.8, "×")
		x.atLeast(name+"after a bootstrap peer, by TCP", introduced/tcp, 0.8, "×")
	}
}

// lossyHomes makes pairs of homes, of which the sending one has a line.
type lossyHomes struct {
	x    *trial
	m    *lab.Mainline
	line lab.Line
}

// settleSender returns a peer with a film, which has only zeros.
func (hs lossyHomes) settleSender(r lab.Router, flags ...string) (*lab.Peer, *lab.Home) {
	ann, home := hs.m.SettleWith(lab.Access{Router: r, Line: hs.line}, append(flags, "--no-compression")...)
	hs.m.Run("truncate", "-s", "300M", filepath.Join(ann.Dir, "film"))
	return ann, home
}

func (hs lossyHomes) measureOverTCP() (megabits float64) {
	ann, home := hs.settleSender(lab.Router{NoUDP: true}, "--listen", "4001")
	address := fmt.Sprintf("/ip4/%s/tcp/4001/p2p/%s", hs.m.ForwardTCP(home, 4001), ann.Serve(hs.x, "daemon").ID())
	bob, _ := hs.m.Settle(lab.Router{})
	return hs.measureGet(bob, ann.Must(hs.x, "add", "film").Text("id"), "--peer", address)
}

func (hs lossyHomes) measureByCode(r lab.Router, flags ...string) (megabits float64) {
	ann, _ := hs.settleSender(r, flags...)
	bob, _ := hs.m.Settle(lab.Router{}, flags...)
	offered := ann.Start(hs.x, "send", "-q", "film").Await(hs.x, "an offer", lab.OfKind("offered"))
	return hs.measureGet(bob, offered.Text("code"))
}

// measureGet counts from the first megabyte, so that the time of the meeting is left out.
func (hs lossyHomes) measureGet(bob *lab.Peer, args ...string) (megabits float64) {
	get := bob.Start(hs.x, append([]string{"get", "-q"}, args...)...)
	defer get.Cmd.Process.Kill()
	ctx, cancel := context.WithTimeout(hs.x.Context(), lab.CommandMax)
	defer cancel()
	for hs.m.CountArrived(bob.Netns) < lab.MiB {
		if ctx.Err() != nil {
			hs.x.Fatalf("no data arrives:\n%s", get.Stderr)
		}
		lab.Pause(ctx, lab.LookEvery)
	}
	time.Sleep(lossyStart)
	before := hs.m.CountArrived(bob.Netns)
	began := time.Now()
	time.Sleep(lossyCounted)
	return float64(hs.m.CountArrived(bob.Netns)-before) * 8 / 1e6 / time.Since(began).Seconds()
}
