package config

import (
	"errors"
	"net/netip"

	"github.com/p2pshare/p2pshare/share"
)

// relayDaily is how many bytes one network may send and receive through a relay per day, by default. This is
// enough for the files of an office, but not for a video archive.
const relayDaily = 50 << 30

// relayRate is the default rate of a relay in bytes per second. It lets two phones exchange a file through
// any bootstrap peer.
const relayRate = 512 << 10

func (s *Settings) parseRelayBlock() error {
	for _, text := range s.Values["relay_block"].Texts {
		if p, err := share.ParsePeerID(text); err == nil {
			s.Relay.BlockedPeers = append(s.Relay.BlockedPeers, p)
			continue
		}
		network, err := parseNetwork(text)
		if err != nil {
			return s.invalidValueError("relay_block", text, err)
		}
		s.Relay.BlockedNetworks = append(s.Relay.BlockedNetworks, network)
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
		return network, errors.New("not a device ID, an IP address or a network like 203.0.113.0/24")
	}
	return network.Masked(), nil
}
