// Package search finds shares of all peers by the words of their names ([Searcher.Search]), and lists the
// shares of one peer ([Searcher.SharesOf]). It does not decide which content a whole name means: package
// resolve does.
//
// A search asks this peer's catalog and the local network (sources.go), the pins of groups (pins.go), and the peers that
// the DHTs name for the rarest words (dht.go). The number of messages is limited (budget.go). Neighbors and contacts
// (near.go) are also asked to scan the insides of their directories (scan.go). What several peers report about one
// content becomes one [report.Hit] (results.go); hit.go ranks them. Begin with search.go.
package search

import (
	"os"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/report"
)

// Searcher searches for shares. Its methods are safe for concurrent use.
type Searcher struct {
	resolve.Config // its SearchMax also limits the time of one search by words
	// Groups searches the indexes of groups; nil: there are none.
	Groups GroupsFunc
	// Listings is the directory with the listings of this peer's shares.
	Listings string
	// OpenReplica opens a file or a listing that this peer stores for a group.
	OpenReplica func(content.ID) (*os.File, error)
	// WordFor is Interpreter.WordFor of package words.
	WordFor func(at report.HitPlace, isNameEnough bool, trust report.Trust) string
}
