package mainline

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestHandshakesPauseAfterAnUnansweredTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann := &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1}
		bob := &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 2}
		handshake := []byte{0xc0}
		data := []byte{0x40}
		var s silences
		for name, end := range map[string]func(){
			"the next turn": func() { s.beginTurn(toAddrPort(ann)) },
			"an answer":     func() { s.noteArrival(handshake, ann) },
			"its time":      func() { time.Sleep(silenceMax) },
		} {
			s.beginTurn(toAddrPort(ann))
			time.Sleep(silenceAfter)
			if !s.holdsBack(handshake, ann) || s.holdsBack(data, ann) || s.holdsBack(handshake, bob) {
				t.Error("exactly the handshakes with ann must be held back")
			}
			end()
			if s.holdsBack(handshake, ann) {
				t.Errorf("%s has not ended the silence", name)
			}
		}
	})
}
