package coord

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
)

// Roster lists the last known members of a group.
type Roster struct {
	Name    string    // the local name, as in @name
	Members []peer.ID // includes this peer
}

// ReadRosters returns the groups that the peer of a data directory is a member of, sorted by name. It changes no file, so it
// works whether that peer runs or not. It leaves out a group that can't be read.
func ReadRosters(dir string) (all []Roster) {
	for _, f := range record.PeekAll(filepath.Join(dir, record.Dir)) {
		if f.WhyInactive() != nil {
			continue
		}
		r := Roster{Name: f.Name}
		for _, m := range f.Members {
			if p, err := peer.Decode(string(m.Peer)); err == nil {
				r.Members = append(r.Members, p)
			}
		}
		all = append(all, r)
	}

	slices.SortFunc(all, func(a, b Roster) int { return strings.Compare(a.Name, b.Name) })
	return all
}
