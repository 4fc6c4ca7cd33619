package cli

import (
	"errors"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/fault"
)

func (s *settings) parseIPFSPeers() (err error) {
	if s.ipfs && s.noDHT && s.values["ipfs"].isFromFlag() && s.values["no_dht"].isFromFlag() {
		return usageError("--ipfs and --no-dht exclude each other")
	}
	v := s.values["ipfs_peer"]
	if len(v.texts) == 0 && v.from != "default" {
		// An unset shell variable causes an empty value. Using the built-in peers instead would be wrong,
		// because the user wanted other ones.
		return s.invalidValueError("ipfs_peer", "", errors.New("it is empty"))
	}
	var addrs []ma.Multiaddr
	if err := parseList(s, "ipfs_peer", &addrs, parseIPFSPeer); err != nil {
		return err
	}
	s.ipfsPeers, err = peer.AddrInfosFromP2pAddrs(addrs...)
	return err
}

func parseIPFSPeer(text string) (ma.Multiaddr, error) {
	a, err := ma.NewMultiaddr(text)
	if err != nil {
		return nil, fault.Errorf(fault.Usage, "not a multiaddr like /ip4/192.0.2.7/tcp/4001/p2p/12D3Koo…").
			WithHint("ipfs id on that machine prints its addresses in full")
	}
	if rest, id := ma.SplitLast(a); id == nil || id.Protocol().Code != ma.P_P2P || len(rest) == 0 {
		return nil, fault.Errorf(fault.Usage, "it must have an address, and end with /p2p/ID").
			WithHint("ipfs id on that machine prints its addresses in full")
	}
	return a, nil
}
