package catalog

import (
	"encoding/json"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// storedFollowed is the form in which a Followed is stored. It exists because a peer may be known only by its address,
// and the JSON form of peer.AddrInfo can be written but not read without an ID.
type storedFollowed struct {
	Followed
	Peers []storedPeer `json:"peers,omitempty"`
	// Unnamed has the peers without an ID. They are in a field of their own, because earlier versions can't open a catalog
	// that has them in Peers. Those versions wrote them there nevertheless.
	Unnamed []storedPeer `json:"unnamed_peers,omitempty"`
}

type storedPeer struct {
	ID    string
	Addrs []ma.Multiaddr
}

func marshalFollowed(f *Followed) ([]byte, error) {
	s := storedFollowed{Followed: *f}
	for _, p := range f.Peers {
		if p.ID == "" {
			s.Unnamed = append(s.Unnamed, storedPeer{Addrs: p.Addrs})
		} else {
			s.Peers = append(s.Peers, storedPeer{p.ID.String(), p.Addrs})
		}
	}
	return json.Marshal(s)
}

func unmarshalFollowed(data []byte) (_ Followed, err error) {
	var s storedFollowed
	if err := json.Unmarshal(data, &s); err != nil {
		return Followed{}, err
	}
	for _, p := range append(s.Peers, s.Unnamed...) {
		info := peer.AddrInfo{Addrs: p.Addrs}
		if p.ID != "" {
			info.ID, err = peer.Decode(p.ID)
			if err != nil {
				return Followed{}, err
			}
		}
		s.Followed.Peers = append(s.Followed.Peers, info)
	}
	return s.Followed, nil
}
