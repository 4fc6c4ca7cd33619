package replicas

import (
	"iter"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// listPartsBeyond yields the files of a replica that another replica lacks. other may be zero.
func (s *Store) listPartsBeyond(id, other content.ID) iter.Seq2[catalog.Part, error] {
	return func(yield func(catalog.Part, error) bool) {
		next, stop := iter.Pull2(s.Catalog.Replicas.Parts(other))
		defer stop()
		theirs, _, more := next()                          // after an error, the remaining files count as lacking
		for p, err := range s.Catalog.Replicas.Parts(id) { // both lists are sorted by ID
			for more && slices.Compare(theirs.ID[:], p.ID[:]) < 0 {
				theirs, _, more = next()
			}
			isCommon := err == nil && more && theirs.ID == p.ID
			if !isCommon && !yield(p, err) {
				return
			}
		}
	}
}
