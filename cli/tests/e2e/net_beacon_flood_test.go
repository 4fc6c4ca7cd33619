package e2e

import (
	"bufio"
	crand "crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node"
)

const (
	floodCount    = 100_000
	floodSources  = 50     // source addresses of the flood, from 10.77.0.100
	floodSybils   = 2_000  // beacons of other peers with valid signatures
	floodMade     = 8_009  // number of different datagrams; prime, so that each is sent to every target from every source
	floodUnderWay = 20_000 // datagrams sent before the new neighbor starts
	lanPort       = 42042
)

var (
	group4 = netip.MustParseAddrPort("239.192.42.42:42042")
	group6 = netip.MustParseAddrPort("[ff02::4242%eth0]:42042")
)

// floodRole waits for a real beacon of either IP version. After a line on stdin, it sends floodCount
// datagrams as fast as possible, to both multicast groups and to the address in that line.
func floodRole() error {
	say := json.NewEncoder(os.Stdout)
	eth0, err := net.InterfaceByName("eth0")
	if err != nil {
		return err
	}
	var heard []*net.UDPConn
	for network, group := range map[string]netip.AddrPort{"udp4": group4, "udp6": group6} {
		c, err := net.ListenMulticastUDP(network, eth0, net.UDPAddrFromAddrPort(group))
		if err != nil {
			return err
		}
		heard = append(heard, c)
	}
	if err := say.Encode(lab.Event{"event": "ready"}); err != nil {
		return err
	}
	var beacons [][]byte
	for _, c := range heard {
		buf := make([]byte, 64<<10)
		if err := c.SetReadDeadline(time.Now().Add(lab.CommandMax)); err != nil {
			return err
		}
		n, _, err := c.ReadFromUDP(buf)
		if err != nil {
			return err
		}
		beacons = append(beacons, buf[:n])
		c.Close()
	}
	sybils, err := signWithOtherKeys(beacons[0], floodSybils)
	if err != nil {
		return err
	}
	if err := say.Encode(lab.Event{"event": "captured"}); err != nil {
		return err
	}

	line, err := bufio.NewReader(os.Stdin).ReadString('\n')
	if err != nil {
		return err
	}
	targets := []netip.AddrPort{group4, group6, netip.MustParseAddrPort(strings.TrimSpace(line))}
	senders, err := floodSenders()
	if err != nil {
		return err
	}
	made := make([][]byte, floodMade)
	for i := range made {
		made[i] = bogusDatagram(i, beacons[i/8%2], sybils)
	}
	began := time.Now()
	sent := 0
	for i := 0; sent < floodCount; i++ {
		if i > 10*floodCount {
			return fmt.Errorf("only %d of %d datagrams were sent", sent, i)
		}
		target := targets[i%len(targets)]
		sender := senders[i%floodSources]
		if target.Addr().Is6() {
			sender = senders[floodSources]
		}
		if _, err := sender.WriteToUDPAddrPort(made[i%floodMade], target); err != nil {
			continue // a queue is full
		}
		sent++
		if sent == floodUnderWay {
			if err := say.Encode(lab.Event{"event": "flooding"}); err != nil {
				return err
			}
		}
	}
	return say.Encode(lab.Event{"event": "flooded", "seconds": time.Since(began).Seconds()})
}

// floodSenders returns floodSources IPv4 sockets with different addresses, and one IPv6 socket.
func floodSenders() ([]*net.UDPConn, error) {
	var senders []*net.UDPConn
	for i := range floodSources {
		c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(10, 77, 0, byte(100+i))})
		if err != nil {
			return nil, err
		}
		senders = append(senders, c)
	}
	c, err := net.ListenUDP("udp6", nil)
	return append(senders, c), err
}

// signWithOtherKeys signs the content of a beacon with the keys of n other peers.
func signWithOtherKeys(beacon []byte, n int) ([][]byte, error) {
	envelope, err := node.DecodeEnvelope(beacon)
	if err != nil {
		return nil, fmt.Errorf("heard a datagram that is no envelope: %w: %q", err, beacon)
	}
	var sealed [][]byte
	for range n {
		key, _, err := crypto.GenerateEd25519Key(crand.Reader)
		if err != nil {
			return nil, err
		}
		e, err := node.Seal(key, node.KindPresence, envelope.Content)
		if err != nil {
			return nil, err
		}
		sealed = append(sealed, e.Encode())
	}
	return sealed, nil
}

// bogusDatagram returns datagram i of the flood, derived from a real beacon.
func bogusDatagram(i int, beacon []byte, sybils [][]byte) []byte {
	switch i % 8 {
	case 0: // replayed
		return beacon
	case 1: // truncated
		return beacon[:rand.IntN(len(beacon))]
	case 2: // forged: one bit changed
		b := []byte(string(beacon))
		b[rand.IntN(len(b))] ^= 1 << rand.IntN(8)
		return b
	case 3: // forged: another sender
		var e map[string]string
		json.Unmarshal(beacon, &e)
		var other map[string]string
		json.Unmarshal(sybils[i/8%len(sybils)], &other)
		e["sender"] = other["sender"]
		b, _ := json.Marshal(e)
		return b
	case 4: // too large, but valid JSON
		return append([]byte(string(beacon)), strings.Repeat(" ", 1201+rand.IntN(7000)-len(beacon))...)
	case 5: // random
		b := make([]byte, 1+rand.IntN(1200))
		crand.Read(b)
		return b
	case 6: // from another peer
		return sybils[i/8%len(sybils)]
	default: // deeply nested, or empty
		return []byte(strings.Repeat(`[`, rand.IntN(1200)))
	}
}

// TestFloodOfBeaconsIsHarmless starts a new neighbor while a host sends invalid datagrams as fast as
// possible.
func TestFloodOfBeaconsIsHarmless(t *testing.T) {
	lab.ParallelIfShort(t)
	l := lab.NewNetwork(t)
	hosts := l.LAN(3)
	for i := range floodSources {
		l.Run("ip", "-n", hosts[2], "addr", "add", fmt.Sprintf("10.77.0.%d/24", 100+i), "dev", "eth0")
	}
	ann, bob := lab.NewLANPeer(t, hosts[0]), lab.NewLANPeer(t, hosts[1])

	cmd := lab.RoleCommand(t, hosts[2], "flood")
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	flood := lab.StartProcess(t, cmd)
	flood.AwaitReady(t)
	a := ann.Serve(t, "daemon")
	flood.Await(t, "a beacon", func(e lab.Event) bool { return e.Text("event") == "captured" })

	before := a.StatusBytes(t, "RssAnon")
	if _, err := io.WriteString(stdin, fmt.Sprintf("10.77.0.1:%d\n", lanPort)); err != nil {
		t.Fatal(err)
	}
	flood.Await(t, "the flood", func(e lab.Event) bool { return e.Text("event") == "flooding" })
	b := bob.Serve(t, "daemon")
	isSeen := a.AwaitNeighbor(t, b).Sub(b.Started)
	sees := b.AwaitNeighbor(t, a).Sub(b.Started)
	over := flood.Await(t, "the end of the flood", func(e lab.Event) bool { return e.Text("event") == "flooded" })
	grown := a.StatusBytes(t, "RssAnon") - before
	t.Logf("%d datagrams in %.2f s; new neighbor seen after %v, sees after %v; grown from %d KiB by %d KiB",
		floodCount, over["seconds"], isSeen, sees, before>>10, grown>>10)

	const keptMax = 10 * lab.MiB
	const garbageMax = 24 * lab.MiB // of a busy program, which returns it some seconds later
	if grown > keptMax+garbageMax {
		t.Errorf("the memory has grown by %d KiB during the flood", grown>>10)
	}
	for deadline := time.Now().Add(lab.CommandMax); grown > keptMax; grown = a.StatusBytes(t, "RssAnon") - before {
		if time.Now().After(deadline) {
			t.Fatalf("the flood has left %d KiB behind, want at most 10 MiB", grown>>10)
		}
		lab.Pause(t.Context(), lab.LookEvery)
	}

	// The peer must become idle again: within a few seconds, one second must use at most 3 ticks.
	const soon = 10
	var used []time.Duration
	for range soon {
		from := a.CPU(t)
		<-time.After(time.Second) // measurement window
		used = append(used, a.CPU(t)-from)
		if used[len(used)-1] <= 3*lab.Tick {
			break
		}
	}
	if used[len(used)-1] > 3*lab.Tick {
		t.Errorf("processor time by the second after the flood: %v, want it idle again", used)
	}
	ann.Must(t, "status") // check that it responds
}
