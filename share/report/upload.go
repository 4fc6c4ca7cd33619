package report

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// Upload is the traffic to one peer.
type Upload struct {
	Peer  peer.ID
	Via   node.Via
	ID    content.ID // the last content that the peer requested
	Name  names.Name // empty: unknown
	Bytes int64      // sent since the peer opened its first stream
	Rate  int64      // current bytes per second
	// Contents is the number of different contents that were sent to the peer, up to a limit.
	Contents int
	// OnlyLooked reports that the peer has got listings and attributes of directories, but no file.
	OnlyLooked bool
	// Yielding reports that the upload has slowed down for other traffic on the line.
	Yielding bool
}

// Serving describes the download of one file or listing from this peer by another peer.
// The download of a directory has several Servings: for its listing, which has the directory's ID, for its
// attributes, and for each file.
type Serving struct {
	Peer  peer.ID
	Via   node.Via
	ID    content.ID
	Name  names.Name // name of the content on this peer; may be empty
	Bytes int64      // sent so far; more than the size of the content if a part was sent twice
	Began time.Time
	Ended time.Time // when the last byte was sent; zero during the download
}
