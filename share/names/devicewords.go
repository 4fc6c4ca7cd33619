package names

import (
	"encoding/binary"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/crypto/scrypt"
)

const (
	deviceWordCount = 4
	deviceSalt      = "p2pshare/device-words/1"
	// The hash needs 16 MiB of memory, so that graphics cards compute only thousands of them in a second.
	deviceCost   = 1 << 14
	deviceBlocks = 8
)

// DeviceWords returns four code words by which people compare a peer ID. They have 44 bits, which is too few
// for a fast hash: an impostor could try keys until the words are the same. So they come from scrypt, and a
// call takes about 50 ms.
//
// The words depend on one peer only. With words for a pair of peers, an impostor between them would choose
// both of its keys, and need only 2^22 tries.
func DeviceWords(p peer.ID) []string {
	hash, err := scrypt.Key([]byte(p), []byte(deviceSalt), deviceCost, deviceBlocks, 1, 2*deviceWordCount)
	if err != nil { // can't happen: the parameters are valid
		panic(err)
	}
	words := make([]string, deviceWordCount)
	for i := range words {
		words[i] = codeWords()[int(binary.BigEndian.Uint16(hash[2*i:]))%len(codeWords())]
	}
	return words
}
