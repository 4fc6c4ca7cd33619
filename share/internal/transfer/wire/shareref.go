package wire

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// ShareRef names the share that a download is for. The peers that name the same share may learn of each other. All fields are
// untrusted.
//
// It has neither the ID nor the name, because each of them opens an unlisted share, and a source may have only an equal file.
type ShareRef struct {
	// Prefix is the first refPrefixLen bytes of the content ID of the share or pin, in hexadecimal.
	Prefix string `json:"prefix,omitempty"`
	// Proof is the hexadecimal SHA-256 of "p2pshare swarm", the asker's peer ID, the hexadecimal content ID and the name,
	// with a newline between them. No other peer can use it.
	Proof string `json:"proof,omitempty"`
	// IsPin is true if the asker gets the content from a group.
	IsPin bool `json:"pin,omitempty"`
	// Folder is the ID of a synced folder. The other fields are then empty.
	Folder string `json:"folder,omitempty"`
}

const refPrefixLen = 4

// NewShareRef returns the reference with which asker names a share. The name tells shares with equal content apart, and is
// empty if the asker has no manifest.
func NewShareRef(asker peer.ID, id content.ID, name names.Name) ShareRef {
	proof := sha256.Sum256(fmt.Appendf(nil, "p2pshare swarm\n%s\n%s\n%s", asker, id.Hex(), string(name)))
	return ShareRef{Prefix: hex.EncodeToString(id[:refPrefixLen]), Proof: hex.EncodeToString(proof[:])}
}

// NewPinRef returns the reference with which asker names a pin.
func NewPinRef(asker peer.ID, id content.ID) ShareRef {
	ref := NewShareRef(asker, id, "")
	ref.IsPin = true
	return ref
}

// DecodePrefix returns the first bytes of the content ID, or false if they are malformed.
func (r ShareRef) DecodePrefix() ([]byte, bool) {
	prefix, err := hex.DecodeString(r.Prefix)
	return prefix, err == nil && len(prefix) == refPrefixLen
}

// Proves reports whether asker has made r from this ID and name.
func (r ShareRef) Proves(asker peer.ID, id content.ID, name names.Name) bool {
	return r.Proof == NewShareRef(asker, id, name).Proof
}
