package names

import (
	"crypto/sha256"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// A share is found by its hashed name. The key is the SHA-256 multihash of a prefix and the name's lookup form
// (lookup.go), so every peer computes the same key for "Report.PDF" and "report.pdf". Begin with Name.Key.

// A DHT key is the hash of one of these prefixes and a name or word. So names, words and other data hashed
// with SHA-256 never share a key.
const (
	nameKeyPrefix = "p2pshare/name/1\x00"
	wordKeyPrefix = "p2pshare/word/1\x00"
)

// Key returns the DHT key under which the providers of n are found.
func (n Name) Key() multihash.Multihash { return KeyOf(n.Digest()) }

// Digest returns the 32 bytes inside the name key of n, see [KeyDigest].
func (n Name) Digest() [sha256.Size]byte { return KeyDigest(n.Lookup()) }

// KeyDigest returns the 32 bytes inside a name key: SHA-256("p2pshare/name/1\x00" + lookup). The parameter
// lookup must be a result of [LookupForm].
func KeyDigest(lookup string) [sha256.Size]byte {
	return sha256.Sum256([]byte(nameKeyPrefix + lookup))
}

// KeyOf returns the DHT key for a SHA-256 digest: its multihash.
func KeyOf(digest [sha256.Size]byte) multihash.Multihash {
	mh, err := multihash.Encode(digest[:], multihash.SHA2_256)
	if err != nil {
		panic("share: sha2-256 multihash: " + err.Error()) // can't happen: the code is known and the length is right
	}
	return mh
}

// WordKey returns the DHT key for searches by word. It is computed like a name key, but with the prefix
// "p2pshare/word/1\x00". The parameter word must be a result of [Words].
func WordKey(word string) multihash.Multihash { return KeyOf(WordDigest(word)) }

// WordDigest returns the SHA-256 digest that the DHT key of a word contains.
func WordDigest(word string) [sha256.Size]byte { return sha256.Sum256([]byte(wordKeyPrefix + word)) }

// KeyCID returns key as a CIDv1 with the raw codec, in base32. IPFS tools accept this form of the key.
func KeyCID(key multihash.Multihash) string { return cid.NewCidV1(cid.Raw, key).String() }
