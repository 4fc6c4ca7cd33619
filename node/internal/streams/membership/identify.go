package membership

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/util"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify/pb"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// guardIdentify lets libp2p answer only the identify requests of members. Its answer lists the addresses through relays,
// and so names other members.
func (g *Gate) guardIdentify() error {
	answerMember, err := findHandler(g.host.Mux(), identify.ID)
	if err != nil {
		return fmt.Errorf("guard libp2p's identify: %w", err)
	}
	g.host.SetStreamHandler(identify.ID, func(s network.Stream) {
		if g.IsMember(s.Conn().RemotePeer()) {
			answerMember(identify.ID, s)
		} else if g.answerOutsider(s) != nil {
			s.Reset()
		}
	})
	return nil
}

// findHandler returns the handler of a protocol. A Switch reveals handlers only by a negotiation.
func findHandler(mux protocol.Switch, proto protocol.ID) (protocol.HandlerFunc, error) {
	var request strings.Builder
	for _, line := range []string{multistream.ProtocolID, string(proto)} {
		fmt.Fprintf(&request, "%c%s\n", len(line)+1, line)
	}
	_, handler, err := mux.Negotiate(struct {
		io.ReadCloser
		io.Writer
	}{io.NopCloser(strings.NewReader(request.String())), io.Discard})
	return handler, err
}

// answerOutsider sends the protocols that outsiders may use, and the addresses of this machine.
func (g *Gate) answerOutsider(s network.Stream) error {
	m := &pb.Identify{ObservedAddr: s.Conn().RemoteMultiaddr().Bytes(), AgentVersion: new("p2pshare")}
	for _, proto := range g.host.Mux().Protocols() {
		if g.AdmitsOutsiders(proto) {
			m.Protocols = append(m.Protocols, string(proto))
		}
	}
	for _, a := range netaddr.PreferNonLoopback(g.host.Addrs()) {
		if !netaddr.Relayed(a) {
			m.ListenAddrs = append(m.ListenAddrs, a.Bytes())
		}
	}
	if err := s.SetDeadline(time.Now().Add(handshakeMax)); err != nil {
		return err
	}
	if err := util.NewDelimitedWriter(s).WriteMsg(m); err != nil {
		return err
	}
	return s.Close()
}
