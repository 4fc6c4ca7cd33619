package lab

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	FarAddress = "10.78.0.1" // address of the second of two distant namespaces
	// farMTU is larger than on the internet, because the packets pass through this process, and their number
	// must not limit the throughput.
	farMTU = "9000"
	// farPackets limits the packets in transit in one direction, like the queue of a router. Further packets
	// are lost. At 150 MB, this allows several gigabytes per second.
	farPackets = 1 << 14
)

// Far creates two namespaces whose packets take half of rtt to reach each other. This process delays them,
// because the kernel's own delay (tc netem) is not always available. No packets are lost or reordered.
func (nw *Network) Far(rtt time.Duration) (here, there string) {
	nw.T.Helper()
	return nw.FarWithLoss(rtt, 0, farMTU)
}

// FarWithLoss is like Far, but loses a part of the packets, the same ones in each run.
func (nw *Network) FarWithLoss(rtt time.Duration, loss float64, mtu string) (here, there string) {
	nw.T.Helper()
	here, there = nw.Host("here"), nw.Host("there")
	a := nw.tunnel(here, "tun0", "10.78.0.2/24", mtu)
	b := nw.tunnel(there, "tun0", FarAddress+"/24", mtu)
	nw.connectTunnels(a, b, rtt/2, 0, loss)
	return here, there
}

// FarApart creates n hosts with addresses from 10.78.0.1. Each pair has the given round-trip time, and loses about the given
// part of its packets in each direction.
func (nw *Network) FarApart(n int, rtt time.Duration, loss float64) (hosts []string) {
	nw.T.Helper()
	router := nw.Host("router")
	nw.RunIn(router, "sysctl", "-qw", "net.ipv4.ip_forward=1")
	for i := 1; i <= n; i++ {
		host := nw.Host(fmt.Sprint("far", i))
		address := fmt.Sprint("10.78.0.", i)
		dev := fmt.Sprint("tun", i)
		nw.connectTunnels(nw.tunnel(host, dev, address+"/24", "1500"), nw.tunnel(router, dev, "10.78.0.254/32", "1500"), rtt/4, 0, loss/2)
		nw.RunIn(router, "ip", "route", "add", address, "dev", dev)
		hosts = append(hosts, host)
	}
	return hosts
}

// TunnelEnd is a namespace, and the addresses of its tun device with their prefix lengths.
type TunnelEnd struct {
	Netns string
	Addrs []string
}

// ConnectByTunnel gives two namespaces a tun device with the name dev, as a VPN does. The routes lead into it at both ends.
func (nw *Network) ConnectByTunnel(dev string, a, b TunnelEnd, routes ...string) {
	nw.T.Helper()
	open := func(end TunnelEnd) *os.File {
		device := nw.tunnel(end.Netns, dev, end.Addrs[0], "1500")
		for _, addr := range end.Addrs[1:] {
			nw.RunIn(end.Netns, "ip", "addr", "add", addr, "dev", dev)
		}
		for _, route := range routes {
			nw.RunIn(end.Netns, "ip", "route", "add", route, "dev", dev)
		}
		return device
	}
	nw.connectTunnels(open(a), open(b), 0, 0, 0)
}

// connectRouters creates two namespaces, whose interfaces tun0 have the delay and the loss of a line.
func (nw *Network) connectRouters(l Line) (here, there string) {
	nw.T.Helper()
	here, there = nw.Host("here"), nw.Host("there")
	a := nw.tunnel(here, "tun0", "10.78.0.2/24", "1500")
	b := nw.tunnel(there, "tun0", FarAddress+"/24", "1500")
	nw.connectTunnels(a, b, l.RoundTrip/2, l.Jitter, l.Loss)
	return here, there
}

// connectTunnels carries packets in both directions until the test ends.
func (nw *Network) connectTunnels(a, b *os.File, delay, jitter time.Duration, loss float64) {
	var carrying sync.WaitGroup
	carrying.Go(func() { carry(a, b, delay, jitter, loss) })
	carrying.Go(func() { carry(b, a, delay, jitter, loss) })
	nw.T.Cleanup(func() {
		if err := errors.Join(a.Close(), b.Close()); err != nil {
			nw.T.Error(err)
		}
		carrying.Wait()
	})
}

// tunnel creates a network interface in a namespace. This process reads and writes its packets.
func (nw *Network) tunnel(ns, dev, cidr, mtu string) *os.File {
	nw.T.Helper()
	type opened struct {
		fd  int
		err error
	}
	result := make(chan opened)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread stays in the namespace, and exits with the goroutine
		fd, err := openTunnel(ns, dev, mtu == farMTU)
		result <- opened{fd, err}
	}()
	r := <-result
	if r.err != nil {
		nw.T.Skipf("tunnels are not allowed here: %v", r.err)
	}
	nw.Run("ip", "-n", ns, "addr", "add", cidr, "dev", dev)
	nw.Run("ip", "-n", ns, "link", "set", dev, "mtu", mtu, "txqueuelen", "10000", "up")
	return os.NewFile(uintptr(r.fd), dev+" of "+ns)
}

// openTunnel moves the calling thread to a namespace, and creates a tunnel there. QUIC sends no large packets. So a tunnel that
// hasLargePackets passes the batches of a UDP socket whole, as a network card takes them. It must lead to another such tunnel.
func openTunnel(ns, dev string, hasLargePackets bool) (fd int, err error) {
	f, err := os.Open("/var/run/netns/" + ns)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	if err := unix.Setns(int(f.Fd()), unix.CLONE_NEWNET); err != nil {
		return 0, err
	}
	fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return 0, err
	}
	flags := uint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if hasLargePackets {
		flags |= unix.IFF_VNET_HDR
	}
	request, err := unix.NewIfreq(dev)
	if err == nil {
		request.SetUint16(flags)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		unix.Close(fd)
		return 0, err
	}
	if hasLargePackets {
		unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_USO4|unix.TUN_F_USO6) // before Linux 6.2, packets pass one by one
	}
	return fd, nil
}

// carry forwards packets from one tunnel to another until one of them is closed. It drops some packets
// according to loss.
func carry(from, to *os.File, delay, jitter time.Duration, loss float64) {
	type packet struct {
		due  time.Time
		data []byte
	}
	queue := make(chan packet, farPackets)
	var writing sync.WaitGroup
	writing.Go(func() {
		for p := range queue {
			time.Sleep(time.Until(p.due)) // simulates the delay
			to.Write(p.data)              // packets that can't be written are lost
		}
	})
	defer writing.Wait()
	defer close(queue)
	chance := rand.New(rand.NewPCG(1, 1))
	buf := make([]byte, 65*KiB) // a batch with its header
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		if chance.Float64() < loss {
			continue
		}
		late := delay
		if jitter > 0 {
			late += time.Duration(chance.Int64N(int64(jitter)))
		}
		select {
		case queue <- packet{time.Now().Add(late), append([]byte(nil), buf[:n]...)}:
		default: // the queue is full, so the packet is lost
		}
	}
}
