package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// houseCase is what runs on the line of one house.
type houseCase struct {
	line               lab.Line
	tool               string // get, background, sync, curl or µTP
	isQUIC             bool
	senders, receivers int // at most one of them is above 1
	noYielding         bool
}

func (c houseCase) String() string {
	name := fmt.Sprintf("%s, %d Mbit/s, %v", c.tool, c.line.Megabits, c.line.RoundTrip)
	if c.isQUIC {
		name += ", QUIC"
	}
	if c.line.Queue > 0 {
		name += fmt.Sprint(", queue of ", c.line.Queue)
	}
	if c.senders*c.receivers > 1 {
		name += fmt.Sprintf(", %d to %d", c.senders, c.receivers)
	}
	return name
}

func newHouseCase(tool string, megabits int, roundTrip time.Duration) houseCase {
	return houseCase{line: lab.Line{Megabits: megabits, RoundTrip: roundTrip}, tool: tool, senders: 1, receivers: 1}
}

// house is a line with uploads, and with a housemate who uploads to a cloud.
type house struct {
	houseCase
	x         *trial
	street    *lab.Street
	film      string
	starts    []func() // each begins one transfer
	receiving []string // namespaces
	peers     []*lab.Peer

	mate, cloud, cloudAddress string
	mateUpload                []string // the command, for the cloud
}

// uploadSeconds is how long the file of a house would fill its line.
const uploadSeconds = 100

func buildHouse(x *trial, c houseCase) *house {
	x.needs("tc", "ping", "curl")
	h := &house{houseCase: c, x: x, street: lab.NewNetwork(x).Street(c.line), film: filepath.Join(x.TempDir(), "film")}
	h.street.Run("truncate", "-s", fmt.Sprint(int64(c.line.Megabits)*1e6/8*uploadSeconds), h.film)
	var mateAddress string
	h.mate, mateAddress = h.street.Resident(0)
	h.cloud, h.cloudAddress = h.street.Resident(1)
	h.mateUpload = lab.StartWebServerAt(x, h.mate, mateAddress, filepath.Dir(h.film)).Curl("http", "film", os.DevNull)
	if c.tool == "curl" || c.tool == "µTP" {
		h.prepareOtherTool()
	} else {
		h.preparePeers()
	}
	return h
}

func (h *house) command(ns string, args ...string) *exec.Cmd {
	return exec.CommandContext(h.x.Context(), "ip", append([]string{"netns", "exec", ns}, args...)...)
}

func (h *house) prepareOtherTool() {
	receiver, address := h.street.Resident(1)
	download := h.mateUpload
	if h.tool == "µTP" {
		lab.NeedLibtorrent(h.x)
		seed, seedAddress := h.street.Resident(0)
		lab.StartProcess(h.x, h.command(seed, lab.Python, "testdata/utp.py", h.film, filepath.Dir(h.film), seedAddress))
		download = []string{lab.Python, "testdata/utp.py", h.film, h.x.TempDir(), address, seedAddress}
	}
	h.receiving = []string{receiver}
	h.starts = []func(){func() { lab.StartProcess(h.x, h.command(receiver, download...)) }}
}

func (h *house) startPeer(side int) (_ *lab.Peer, address string) {
	ns, ip := h.street.Resident(side)
	listen := "/ip4/" + ip + "/tcp/4001"
	if h.isQUIC {
		listen = "/ip4/" + ip + "/udp/4001/quic-v1"
	}
	p := lab.NewPeer(h.x, "--no-lan", "--no-dht", "--no-compression", "--listen", listen) // the film has only zeros
	p.Netns = ns
	p.Env = []string{fmt.Sprint("P2PSHARE_NO_YIELDING=", h.noYielding)}
	h.peers = append(h.peers, p)
	if side == 1 {
		h.receiving = append(h.receiving, ns)
	}
	return p, p.Serve(h.x, "daemon").Addr(h.x)
}

func (h *house) preparePeers() {
	var sender, receiver *lab.Peer
	var address string
	for i := range h.senders * h.receivers {
		if i < h.senders {
			sender, address = h.startPeer(0)
		}
		if i < h.receivers {
			receiver, _ = h.startPeer(1)
		}
		film := filepath.Join(h.x.TempDir(), fmt.Sprint("film", i))
		h.street.Run("truncate", "-r", h.film, "-s", fmt.Sprint("+", i), film) // each transfer has a content of its own
		var args []string
		if h.tool == "sync" {
			args = []string{"sync", sender.Must(h.x, "sync", filepath.Dir(film)).Text("code"), "copy"}
		} else {
			args = []string{"get", sender.Must(h.x, "add", film).Text("id"), fmt.Sprint("--background=", h.tool == "background")}
		}
		receiver := receiver
		args = append(args, "-q", "--peer", address)
		h.starts = append(h.starts, func() { receiver.Start(h.x, args...) })
	}
}

// beginCounting returns a function that returns the per cent of the line that has reached some hosts meanwhile.
func (h *house) beginCounting(hosts ...string) func() float64 {
	count := func() (bytes int64) {
		for _, ns := range hosts {
			bytes += h.street.CountArrived(ns)
		}
		return bytes
	}
	before := count()
	began := time.Now()
	return func() float64 {
		return 100 * float64(count()-before) * 8 / time.Since(began).Seconds() / 1e6 / float64(h.line.Megabits)
	}
}

// beginPinging returns a function that returns the median of the added round trip meanwhile, in milliseconds.
func (h *house) beginPinging() func() float64 {
	var out bytes.Buffer
	ping := h.command(h.mate, "ping", "-n", "-i", "0.1", h.cloudAddress)
	ping.Stdout = &out
	if err := ping.Start(); err != nil {
		h.x.Fatal(err)
	}
	return func() float64 {
		ping.Process.Signal(os.Interrupt)
		ping.Wait() // its output shows whether it has worked
		var times values
		for _, m := range regexp.MustCompile(`time=([\d.]+)`).FindAllStringSubmatch(out.String(), -1) {
			ms, _ := strconv.ParseFloat(m[1], 64) // the pattern allows only numbers
			times = append(times, ms)
		}
		if times == nil {
			h.x.Fatalf("ping printed %q", &out)
		}
		return times.median() - float64(h.line.RoundTrip.Milliseconds())
	}
}

// end frees the processors for the next houses.
func (h *house) end() {
	for _, ns := range append(h.receiving, h.cloud) {
		h.street.Run("ip", "-n", ns, "link", "set", "eth0", "down")
	}
}

// houses are measured at the same time, because they mostly wait.
type houses []*house

// startHouses builds the houses, and starts their transfers one after another.
func startHouses(x *trial, cases ...houseCase) (hs houses) {
	for _, c := range cases {
		hs = append(hs, buildHouse(x, c))
	}
	for i := range hs[0].starts {
		if i > 0 {
			time.Sleep(3 * time.Second)
		}
		for _, h := range hs {
			h.starts[i]()
		}
	}
	return hs
}

// watch calls begin for each house, and the functions that it returns after a time.
func (hs houses) watch(d time.Duration, begin func(*house) (end func())) {
	var ends []func()
	for _, h := range hs {
		ends = append(ends, begin(h))
	}
	time.Sleep(d)
	for _, end := range ends {
		end()
	}
}
