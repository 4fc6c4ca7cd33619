package wires

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// pair is two machines on one network, with a connection that Ann has dialled.
type pair struct {
	ann, bob       *Machine
	annEnd, bobEnd net.Conn
}

const bobsAddress = "192.168.1.11:4001"

func testPair(t *testing.T, test func(*testing.T, pair)) {
	synctest.Test(t, func(t *testing.T) {
		var internet Internet
		home := internet.AddNetwork("192.168.1.0/24")
		p := pair{ann: internet.AddMachine(), bob: internet.AddMachine()}
		p.ann.Plug(home, 10)
		p.bob.Plug(home, 11)

		l := must(p.bob.Listen("tcp", bobsAddress))
		p.annEnd = must(p.ann.Dial(t.Context(), "tcp", bobsAddress))
		p.bobEnd = must(l.Accept())
		test(t, p)
	})
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestSilenceHoldsDataAndItsEndBack(t *testing.T) {
	testPair(t, func(t *testing.T, p pair) {
		began := time.Now()
		must(io.WriteString(p.annEnd, "early"))
		p.bob.Silence(6 * time.Second)
		must(io.WriteString(p.annEnd, "late"))
		p.annEnd.Close()
		must(io.WriteString(p.bobEnd, "Bob can't know that she has closed"))

		p.bobEnd.SetReadDeadline(began.Add(5 * time.Second))
		if got, err := io.ReadAll(p.bobEnd); string(got) != "early" || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("in the silence, Bob reads %q, %v; want early, and a timeout", got, err)
		}

		p.bobEnd.SetReadDeadline(time.Time{})
		if got := must(io.ReadAll(p.bobEnd)); string(got) != "late" || time.Since(began) != 6*time.Second {
			t.Errorf("Bob reads %q after %s, want late after 6s", got, time.Since(began))
		}
	})
}

func TestSilenceLosesDatagramsAndDelaysDials(t *testing.T) {
	testPair(t, func(t *testing.T, p pair) {
		began := time.Now()
		from, to := must(p.ann.ListenUDP(5000)), must(p.bob.ListenUDP(5000))
		everybody := &net.UDPAddr{IP: net.IPv4(239, 1, 1, 1).To4(), Port: 5000}
		p.bob.Silence(6 * time.Second)
		must(from.WriteTo([]byte("lost"), everybody))

		must(p.ann.Dial(t.Context(), "tcp", bobsAddress))
		if took := time.Since(began); took != 7*time.Second {
			t.Errorf("the dial took %s, want 7s", took)
		}

		must(from.WriteTo([]byte("next"), everybody))
		got := make([]byte, 4)
		if _, _, err := to.ReadFrom(got); err != nil || string(got) != "next" {
			t.Errorf("the first datagram is %q, %v; want next", got, err)
		}
	})
}

func TestObserverResetsAfterAMessage(t *testing.T) {
	testPair(t, func(t *testing.T, p pair) {
		var seen []Message
		p.bob.internet.Observe(func(m Message) {
			seen = append(seen, m)
			if len(seen) == 2 {
				p.bob.ResetConnections()
			}
		})
		must(io.WriteString(p.annEnd, "hi"))
		must(io.WriteString(p.bobEnd, "hello"))

		if want := []Message{{p.ann, p.bob, 2, 1}, {p.bob, p.ann, 5, 1}}; !slices.Equal(seen, want) {
			t.Errorf("the observer has seen %v, want %v", seen, want)
		}
		if got, err := io.ReadAll(p.annEnd); string(got) != "hello" || !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("Ann reads %q, %v; want hello, and a reset", got, err)
		}
	})
}
