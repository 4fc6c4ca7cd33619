package cli

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/p2pshare/p2pshare/cli/control/api"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// relayKeys lists the settings of a relay. Only the command bootstrap has flags for them.
var relayKeys = []string{"relay", "relay_daily", "relay_block"}

// relayDaily is how many bytes one network may send and receive through a relay per day, by default. This is
// enough for the files of an office, but not for a video archive.
const relayDaily = 50 << 30

// relayRate is the default rate of a relay in bytes per second. It lets two phones exchange a file through
// any bootstrap peer.
const relayRate = 512 << 10

func (s *settings) parseRelayBlock() error {
	for _, text := range s.values["relay_block"].texts {
		if p, err := share.ParsePeerID(text); err == nil {
			s.relay.BlockedPeers = append(s.relay.BlockedPeers, p)
			continue
		}
		network, err := parseNetwork(text)
		if err != nil {
			return s.invalidValueError("relay_block", text, err)
		}
		s.relay.BlockedNetworks = append(s.relay.BlockedNetworks, network)
	}
	return nil
}

func parseNetwork(text string) (netip.Prefix, error) {
	if at, err := netip.ParseAddr(text); err == nil {
		at = at.Unmap().WithZone("")
		return netip.PrefixFrom(at, at.BitLen()), nil
	}
	network, err := netip.ParsePrefix(text)
	if err != nil {
		return network, errors.New("not a peer ID, an IP address or a network like 203.0.113.0/24")
	}
	return network.Masked(), nil
}

func peersViaText(peers, relayed int) string {
	text := plural(peers, "peer")
	switch relayed {
	case 0:
		return text
	case peers:
		return text + " via relay"
	}
	return text + fmt.Sprintf(", %d via relay", relayed)
}

func countRelayed(sources []share.SourceProgress) (n int) {
	for _, s := range sources {
		if s.Via == node.ViaRelay {
			n++
		}
	}
	return n
}

// sourceCountText describes the sources in a progress line. It may report too few relayed sources, because
// e.Peers lists only sources that have already sent data.
func sourceCountText(e *api.Progress) string {
	return peersViaText(e.Sources, min(countRelayed(e.Peers), e.Sources))
}
