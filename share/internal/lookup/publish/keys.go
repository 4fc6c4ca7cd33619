package publish

import (
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Keys are the DHT keys under which one share is found.
type Keys struct {
	First []multihash.Multihash // keys of the name and of the content ID, which are announced immediately
	Words []multihash.Multihash // keys of the words in the name, which package node announces later
	Pairs []names.WordPair      // pairs of words in the name, which package node announces later
	Files []multihash.Multihash // keys of the files in a directory, which package node announces later
	Reach node.Reach

	record *nameRecord // the signed record of the name, or nil; see sign.go

	publisher peer.ID // publisher of the manifest; empty if not everybody may see the manifest
	name      names.Name

	share catalog.Key
	id    content.ID
	scope report.Scope
	area  report.Area
}

// KeysOf returns the keys of a share, or none if it is not announced. Keys.Files has only the largest files of a directory.
func (pb *Publisher) KeysOf(r catalog.Record) (Keys, error) {
	pb.noteAnnouncedPin(r)
	return pb.listKeys(r)
}

// The files of a pin are announced only if its record lasts until a round of announcements, or if it continues those of a share. Most
// records end earlier, and withdrawing 10,000 keys takes longer than finding that their files have not changed.

// noteAnnouncedPin must be called before the keys of r are announced, or kept.
func (pb *Publisher) noteAnnouncedPin(r catalog.Record) {
	if r.IsForPin() {
		pb.announcedPins.Store(r.Key, true)
	}
}

// dropUnannounced is called when r has ended. It returns those of its keys k that may have been announced.
func (pb *Publisher) dropUnannounced(r catalog.Record, k Keys) Keys {
	if _, isNoted := pb.announcedPins.LoadAndDelete(r.Key); r.IsForPin() && !isNoted {
		k.Files = nil
	}
	return k
}

func (pb *Publisher) listKeys(r catalog.Record) (Keys, error) {
	k, err := pb.keysWithoutDirFiles(r)
	if err != nil || len(k.First) == 0 || r.Kind != names.KindDir {
		return k, err
	}
	if r.Scope.To != "" {
		return k, nil // do not announce the files of a share for one peer, because other peers would learn which files that peer gets
	}

	largest := catalog.NewTopList(catalog.FilesAnnouncedMax)
	err = pb.Catalog.ContentsOfShare(r.Key, func(id content.ID, size int64) {
		if id != r.ID && id != r.Attrs {
			largest.Offer(id, size)
		}
	})
	for _, id := range largest.IDs() {
		k.Files = append(k.Files, id.Multihash())
	}
	return k, err
}

// keysWithoutDirFiles is like KeysOf, but without the keys of the files in a directory.
func (pb *Publisher) keysWithoutDirFiles(r catalog.Record) (k Keys, err error) {
	area := access.AreaToAnnounce(pb.Node, r.Share)
	r = pb.asAnnounced(r)
	if !r.IsAnnounced() {
		return k, nil
	}

	k = Keys{
		First:     firstKeys(r),
		Reach:     r.Reach(),
		record:    pb.nameRecordForShare(r),
		publisher: publicManifestPublisher(r),
		name:      r.Name,
		share:     r.Key,
		id:        r.ID,
		scope:     r.Scope,
		area:      area,
	}
	k.Pairs = r.SweptPairs()
	k.Words, err = pb.Catalog.WordKeysOf(r)
	return k, err
}

// firstKeys returns Keys.First. The key of the content ID comes last.
func firstKeys(r catalog.Record) []multihash.Multihash {
	if r.Scope.HidesName() {
		return []multihash.Multihash{r.ID.Multihash()}
	}
	return []multihash.Multihash{r.Name.Key(), r.ID.Multihash()}
}
