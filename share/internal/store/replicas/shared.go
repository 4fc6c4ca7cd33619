package replicas

import (
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/replicas/patch"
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
	measured := map[content.ID]bool{}
	for file, chain := range owners {
		stored, _, err := s.Catalog.Replicas.GetStored(file)
		if err != nil {
			return nil, err
		}
		if !stored.IsInChain() && stored.Refs == chain.length {
			bytes[chain] += stored.Size
		}
		if !stored.IsInChain() || measured[file] {
			continue
		}

		versions, err := s.Catalog.Replicas.Chain(file)
		if err != nil {
			return nil, err
		}
		for _, v := range versions {
			measured[v.ID] = true
		}
		list = append(list, s.measureVersions(versions, owners)...)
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

// exactRunMax is the longest run of versions whose common data is reported exactly. The data of a longer run is reported as if the
// following versions needed it too, so that the result does not grow with the square of their number.
const exactRunMax = 8

// measureVersions returns the space of the data in a chain that only the replicas in owners need. Each byte is in the file of one
// version, and is needed by a run of the versions that follow it.
func (s *Store) measureVersions(versions []catalog.StoredFile, owners map[content.ID]*ownerChain) (list []report.SharedSpace) {
	spans := make([]patch.Spans, len(versions)+1) // nothing follows the last version
	for i, v := range versions {
		spans[i] = s.readSpans(v)
	}
	canGo := func(v catalog.StoredFile) bool {
		return v.Refs == 0 || (owners[v.ID] != nil && owners[v.ID].length == v.Refs)
	}
	add := func(run []catalog.StoredFile, bytes int64) {
		if bytes == 0 {
			return
		}
		replicas := map[content.ID]bool{}
		for _, v := range run {
			for link := owners[v.ID]; link != nil; link = link.earlier {
				replicas[link.replica] = true
			}
		}
		if len(replicas) > 0 {
			list = append(list, report.SharedSpace{Replicas: slices.Collect(maps.Keys(replicas)), Bytes: bytes})
		}
	}

	for first, v := range versions {
		needed := spans[first].ListGaps(v.Size)
		var unreported int64
		end := first
		for ; end < len(versions) && canGo(versions[end]) && len(needed) > 0; end++ {
			stillNeeded := spans[end+1].Through(needed)
			unreported += needed.CountBytes() - stillNeeded.CountBytes()
			needed = stillNeeded
			if end-first < exactRunMax {
				add(versions[first:end+1], unreported)
				unreported = 0
			}
		}
		add(versions[first:end], unreported)
	}
	return list
}

// readSpans returns the spans of a patch. If they can't be read, it assumes that the patch has all but its own size from its base.
func (s *Store) readSpans(v catalog.StoredFile) patch.Spans {
	if !v.IsPatch() {
		return nil
	}
	if f, err := openForReading(s.pathOf(v.Name())); err == nil {
		defer f.Close()
		if table, err := patch.ReadTable(f, v.ID, v.Patch.Base); err == nil {
			return table.Spans
		}
	}
	return patch.Spans{{Len: max(0, v.Size-v.Patch.Bytes)}}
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
