package replicas

import (
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// MeasureSharedSpace returns the space of the files that only the given replicas have, by the replicas that have each file.
// The IDs must differ.
func (s *Store) MeasureSharedSpace(ids []content.ID) (list []report.SharedSpace, _ error) {
	owners, err := s.listOwnersOfFiles(ids)
	if err != nil {
		return nil, err
	}

	bytes := map[*ownerChain]int64{}
	for file, chain := range owners {
		stored, _, err := s.Catalog.Replicas.GetStored(file)
		if err != nil {
			return nil, err
		}
		if stored.Refs == chain.length {
			bytes[chain] += stored.Size
		}
	}

	for chain, size := range bytes {
		space := report.SharedSpace{Bytes: size}
		for link := chain; link != nil; link = link.earlier {
			space.Replicas = append(space.Replicas, link.replica)
		}
		list = append(list, space)
	}
	return list, nil
}

// ownerChain lists the replicas that have a file. Files with the same replicas have the same chain, so a file takes one pointer.
type ownerChain struct {
	replica content.ID
	earlier *ownerChain
	length  int64
}

func (s *Store) listOwnersOfFiles(ids []content.ID) (map[content.ID]*ownerChain, error) {
	owners := map[content.ID]*ownerChain{}
	for _, id := range ids {
		extended := map[*ownerChain]*ownerChain{nil: {replica: id, length: 1}}
		for p, err := range s.Catalog.Replicas.Parts(id) {
			if err != nil {
				return nil, err
			}
			if !p.There {
				continue
			}

			chain := owners[p.ID]
			if extended[chain] == nil {
				extended[chain] = &ownerChain{id, chain, chain.length + 1}
			}
			owners[p.ID] = extended[chain]
		}
	}
	return owners, nil
}
