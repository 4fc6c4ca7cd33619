package neighbors

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/self/envelope"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// A recorded hello that is sent again from another address must not prevent answers to its signer.
func TestARecordedHelloDoesNotSilenceItsSender(t *testing.T) {
	port := lanPort(t)
	join(t, port, Config{})
	zoe := newAttacker(t, port)
	eve := newAttackerAt(t, port, "127.0.0.2")
	hello, err := presence{Type: presenceHello, Boot: 1, N: 1, Addrs: attackerAddrs, Ask: "0011"}.seal(zoe.key)
	if err != nil {
		t.Fatal(err)
	}
	eve.send(hello) // recorded
	eve.answer()
	zoe.say(presence{Type: presenceHello, Boot: 1, N: 2, Addrs: attackerAddrs, Ask: "0022"})
	zoe.conn.SetReadDeadline(time.Now().Add(lanWait))
	if _, _, err := zoe.conn.ReadFromUDPAddrPort(make([]byte, 2000)); err != nil {
		t.Errorf("the true sender is not answered: %v", err)
	}
}

// A datagram that was sent by unicast to another peer, and is forwarded by it, must not change a neighbor's
// address.
func TestARelayedDatagramDoesNotMoveANeighbor(t *testing.T) {
	table := newTable()
	now := time.Now()
	table.applyMessage(proven(from("ann", 1, 1, presenceHere)), now)
	relayed := from("ann", 1, 2, presenceHere)
	relayed.from = benIP
	table.applyMessage(relayed, now)
	if got := table.byID["ann"].from; got != annIP || table.byIP[annIP.Addr()] != 1 {
		t.Errorf("ann is at %s after a relayed datagram, want %s", got, annIP)
	}
}

func TestContinuousChangesAreAnnounced(t *testing.T) {
	testset.Long(t, "waits for 6 s")
	t.Parallel()
	port := lanPort(t)
	busy := join(t, port, Config{})
	other := join(t, port, Config{})
	awaitNeighbors(t, other, "the busy one", hasNeighbor(busy.ID()))
	<-time.After(helloAt[len(helloAt)-1] + time.Second) // wait until its hellos are over, because they would also announce the change
	end := time.After(12 * time.Second)
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			busy.OffersChanged()
			if other.Neighbors()[0].Rev > 0 {
				return
			}
		case <-end:
			t.Fatal("nothing was said in 12 s of changes")
		}
	}
}

func TestWantContinuesWhileTheNetworkCloses(t *testing.T) {
	port := lanPort(t)
	n := join(t, port, Config{})
	key, _ := mh.Sum([]byte("x"), mh.SHA2_256, -1)
	wanting, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	rounds := make(chan struct{})
	go func() {
		defer close(done)
		for wanting.Err() == nil {
			short, c := context.WithTimeout(wanting, time.Millisecond)
			for range n.Want(short, key) {
			}
			c()
			n.Status()
			select {
			case rounds <- struct{}{}:
			case <-wanting.Done():
			}
		}
	}()
	for range 20 {
		<-rounds
	}
	n.stop()
	for range 20 {
		<-rounds
	}
	stop()
	<-done
}

// A neighbor that changes with every datagram is asked again each time, at an address that may be forged. The
// number of questions must be limited.
func TestANeighborThatChangesWithoutEndIsNotAskedWithoutEnd(t *testing.T) {
	testset.Long(t, "waits for 6 s")
	t.Parallel()
	port := lanPort(t)
	victim := join(t, port, Config{Visitor: true})
	eve := newAttacker(t, port)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for i := range 16 { // as many as one download
		key, _ := mh.Sum([]byte{byte(i)}, mh.SHA2_256, -1)
		go func() {
			for range victim.Want(ctx, key) {
			}
		}()
	}
	<-time.After(wantAt[len(wantAt)-1] + 500*time.Millisecond) // the bursts are over
	start, last := time.Now(), time.Now()
	eve.say(presence{Type: presenceHello, Addrs: attackerAddrs, Ask: "0011"})
	_, p, _ := eve.answer()
	eve.say(presence{Type: presenceHere, Addrs: attackerAddrs, Echo: computeNonceEcho(p.Ask, victim.ID())})
	awaitNeighbors(t, victim, "eve", hasNeighbor(eve.id()))
	const sent = 100
	got := 0
	go func() {
		pace := time.NewTicker(20 * time.Millisecond)
		defer pace.Stop()
		for i := range sent {
			eve.say(presence{Type: presenceHere, Addrs: attackerAddrs, Rev: int64(i + 1)})
			<-pace.C
		}
	}()
	buf := make([]byte, 2000)
	for {
		eve.conn.SetReadDeadline(time.Now().Add(3 * time.Second))
		if _, err := eve.conn.Read(buf); err != nil {
			break
		}
		got++
		last = time.Now()
	}
	const more = 20 // its own announcements
	most := answerBurst + more + int(answerRate*last.Sub(start).Seconds())
	t.Logf("%d datagrams bring %d within %v", sent, got, last.Sub(start))
	if got > most {
		t.Errorf("%d datagrams bring %d, want at most %d", sent, got, most)
	}
}

func TestAnswersToStrangersWithManyAddressesDoNotAmplify(t *testing.T) {
	port := lanPort(t)
	var addrs []ma.Multiaddr
	for i := range 8 {
		addrs = append(addrs, ma.StringCast(fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", 40001+i)))
	}
	join(t, port, Config{Alias: CutAlias("a name that is as long as a name of a computer may be, sixty-four"),
		Listens: func() []ma.Multiaddr { return addrs }})
	eve := newAttacker(t, port)
	e, err := envelope.Seal(eve.key, envelope.KindPresence, []byte(`{"v":1,"type":"hello","boot":1,"n":1,"ask":"1"}`))
	if err != nil {
		t.Fatal(err)
	}
	small := e.Encode()
	eve.send(small)
	if _, _, got := eve.answer(); got > 3*len(small) {
		t.Errorf("%d bytes are answered with %d", len(small), got)
	} else {
		t.Logf("%d bytes are answered with %d", len(small), got)
	}
}

func TestKnownSourcesAreBoundedTogether(t *testing.T) {
	var l datagramLimits
	now := time.Now()
	l.init()
	admitted := 0
	for range 10 {
		for i := range neighborsMax {
			for range perSourceRate {
				if l.admitDatagram(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), true, now) {
					admitted++
				}
			}
		}
		now = now.Add(time.Second)
	}
	if admitted/10 > 5000 {
		t.Errorf("%d datagrams a second of known sources are looked at", admitted/10)
	}
}

// An attacker with 512 addresses, which all provide requested keys, must not evict earlier neighbors.
func TestSybilsEvictThemselves(t *testing.T) {
	table := newTable()
	now := time.Now()
	add := func(id string, i int, kind presenceType) {
		now = now.Add(time.Millisecond)
		h := proven(from(peer.ID(id), 1, 1, kind))
		h.from = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 77, byte(i / 250), byte(i % 250)}), 42043)
		table.applyMessage(h, now)
	}
	for i := range 10 {
		add(fmt.Sprintf("honest-%d", i), i, presenceHere)
	}
	for i := range neighborsMax {
		add(fmt.Sprintf("liar-%d", i), 10+i, presenceHave)
	}
	left := 0
	for i := range 10 {
		if table.byID[peer.ID(fmt.Sprintf("honest-%d", i))] != nil {
			left++
		}
	}
	if left < 10 {
		t.Errorf("%d of 10 who were there first are left", left)
	}
}

func heapKiB() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc) >> 10
}

// One machine creates thousands of verified identities.
func TestIdentitiesWithoutEndDoNotFillTheMemory(t *testing.T) {
	testset.Long(t, "takes much processor time")
	n := join(t, lanPort(t), Config{})
	l := n.Network
	before := heapKiB()
	now := time.Now()
	for i := range 15_000 {
		var addrs []ma.Multiaddr
		for p := range 8 {
			addrs = append(addrs, ma.StringCast(fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", 1+(i*8+p)%65535)))
		}
		h := proven(from(peer.ID(fmt.Sprintf("peer-%032d", i)), 1, 1, presenceHere))
		h.addrs = addrs
		h.Addrs = addrs
		l.mu.Lock()
		what := l.table.applyMessage(h, now)
		l.mu.Unlock()
		l.logNeighborChange(what, h)
	}
	after := heapKiB()
	t.Logf("heap grew by %d KiB", after-before)
	if after-before > 10<<10 {
		t.Errorf("heap grew by %d KiB", after-before)
	}
}

func newAttackerAt(t *testing.T, port int, ip string) *attacker {
	a := newAttacker(t, port)
	a.conn.Close()
	c, err := listenAt(ip)
	if err != nil {
		t.Skipf("needs the loopback address %s: %v", ip, err)
	}
	t.Cleanup(func() { c.Close() })
	a.conn = c
	return a
}

func listenAt(ip string) (*net.UDPConn, error) {
	return net.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(ip)})
}

func TestAnAnswerIsCutToItsQuestion(t *testing.T) {
	key := testKey(t, 1)
	p := presence{Type: presenceHere, Boot: 1795516800000, N: 7, Time: time.Now(), Alias: "a name that is as long as a name of a computer may be, sixty-four", Echo: "0123456789abcdef", Ask: "0123456789abcdef"}
	for i := range 8 {
		p.Addrs = append(p.Addrs, ma.StringCast(fmt.Sprintf("/ip6/2001:db8:1234:5678:9abc:def0:1234:%d/udp/24001/quic-v1", 1000+i)))
	}
	e, _ := envelope.Seal(key, envelope.KindPresence, []byte(`{"v":1,"type":"hello","boot":1,"n":1,"ask":"1"}`))
	question := len(e.Encode())
	full, _ := p.seal(key)
	cut, _ := p.signDroppingExcessAddrs(key, answerGrowth*question)
	t.Logf("question %d, whole answer %d, cut %d", question, len(full), len(cut))
	if len(cut) > answerGrowth*question {
		t.Errorf("%d bytes are answered with %d", question, len(cut))
	}
}
