package publish

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
)

// If the node is a client of the public IPFS DHT, it also announces shares there, but only under up to three
// keys for each share: the key of its name, of its content ID, and of its name together with its publisher.
// It does not announce single words, files in directories, or LAN-only shares there.
//
// The IPFS DHT does not accept value records, so a publisher can't store the signed record of a name there.
// Instead, every peer that has the manifest and may pass it on announces itself under manifest.NameRecordKey. Other
// peers then ask it for the manifests of the name.

// publicManifestPublisher returns the publisher of r's manifest, or an empty ID if the manifest is not for everybody.
func publicManifestPublisher(r catalog.Record) peer.ID {
	if !r.Swept() || !r.HasOpenManifest() || r.Scope.To != "" {
		return ""
	}
	return r.Envelope.Sender
}

// UseIPFS makes the node a client of the public IPFS DHT, and announces all shares there. A node may also join this DHT after
// New in order to send or download something. It then announces no shares there until UseIPFS is called, because its user has
// not agreed to that.
func (pb *Publisher) UseIPFS(ctx context.Context) error {
	if err := pb.Node.UseIPFS(ctx); err != nil || pb.IsPaused() || pb.inIPFS.Swap(true) {
		return err
	}
	var failed error
	keys := slices.Collect(pb.ipfsKeys(&failed))
	return errors.Join(failed, pb.Node.KeepProvidingIPFS(keys...))
}

func (pb *Publisher) resetIPFSKeys(ctx context.Context) error {
	if !pb.Node.HasIPFS() {
		return nil
	}
	var failed error
	keys := pb.ipfsKeys(&failed)
	if !pb.UsesIPFS() {
		keys = slices.Values([]multihash.Multihash{})
	}
	err := pb.Node.ResetProvidingIPFS(ctx, keys)
	return errors.Join(err, failed)
}

// ipfsKeys yields the keys under which the shares are announced in the IPFS DHT. If an error occurs, it stops, and stores
// the error in *failed.
func (pb *Publisher) ipfsKeys(failed *error) iter.Seq[multihash.Multihash] {
	return func(yield func(multihash.Multihash) bool) {
		for r := range pb.sweptShares(failed) {
			for _, key := range keysForIPFS(r).ipfsKeys() {
				if !yield(key) {
					return
				}
			}
		}
	}
}

// unneededPublisherNameKey returns the DHT key for the publisher and the name in k (see manifest.NameRecordKey) if this peer
// no longer has a share of this publisher with this name. Otherwise it returns nil.
func (pb *Publisher) unneededPublisherNameKey(k Keys) ([]multihash.Multihash, error) {
	if k.publisher == "" || !pb.Node.HasIPFS() {
		return nil, nil
	}
	needsKey := func(r catalog.Record) bool { return publicManifestPublisher(pb.asAnnounced(r)) == k.publisher }
	if _, isNeeded, err := pb.Catalog.FindByName(k.name.Digest(), needsKey); isNeeded || err != nil {
		return nil, err
	}
	return []multihash.Multihash{manifest.NameRecordKey(k.publisher, k.name)}, nil
}

func (k Keys) ipfsKeys() []multihash.Multihash {
	if k.publisher == "" {
		return k.First
	}
	return append(slices.Clone(k.First), manifest.NameRecordKey(k.publisher, k.name))
}

func keysForIPFS(r catalog.Record) Keys {
	return Keys{First: firstKeys(r), publisher: publicManifestPublisher(r), name: r.Name}
}
