package publish

import (
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// providesFor reports whether the caller on a DHT stream may learn that this peer has a key of a share with an area. DHT servers
// would tell everybody, so this peer answers for those keys itself. Pairs of words have no index; a search also looks up single words.
func (pb *Publisher) providesFor(s network.Stream, key multihash.Multihash) bool {
	asker := pb.Asker(s.Conn().RemotePeer(), node.ViaStream(s))
	if id, err := content.FromMultihash(key); err == nil {
		has, _ := pb.Catalog.HasShareWith(id, asker.ByID().MayLookUp)
		return has
	}

	decoded, err := multihash.Decode(key)
	if err != nil || len(decoded.Digest) != 32 {
		return false
	}
	digest := [32]byte(decoded.Digest)
	if _, has, _ := pb.Catalog.FindByName(digest, asker.MayLookUp); has {
		return true
	}

	has, _ := pb.Catalog.HasShareWithWord(digest, func(r catalog.Record) bool { return r.Listable() && asker.MayLookUp(r) })
	return has
}
