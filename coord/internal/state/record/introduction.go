package record

import (
	"encoding/json"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
)

// Introduction is a leader's word that a peer has joined, and may vote. The peer shows it to members that have missed that.
// It is signed as node.KindEpoch, and lacks the version without which it could pass as the record of an epoch.
type Introduction struct {
	Group GroupID     `json:"group"`
	Epoch uint64      `json:"epoch"`
	Voter pinset.Peer `json:"voter"`
	Index uint64      `json:"index"` // log index of the join
}

func SealIntroduction(key crypto.PrivKey, i Introduction) (node.Envelope, error) {
	data, err := json.Marshal(i)
	if err != nil {
		return node.Envelope{}, err
	}
	return node.Seal(key, node.KindEpoch, data)
}

// OpenIntroduction verifies the signature. The caller decides whether it trusts the sender.
func OpenIntroduction(e node.Envelope) (i Introduction, _ error) {
	data, err := e.Open(node.KindEpoch)
	if err != nil {
		return i, err
	}
	err = strictjson.Decode(data, &i)
	return i, err
}
