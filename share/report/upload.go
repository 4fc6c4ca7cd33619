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
	// Share is the name of the share that has all files that were sent, and ShareSize its bytes. It is empty if there is none.
	Share     names.Name `json:",omitempty"`
	ShareSize int64      `json:",omitempty"`
	// Contents is the number of different contents that were sent to the peer, up to a limit.
	Contents int
	// OnlyLooked reports that the peer has got listings and attributes of directories, but no file.
	OnlyLooked bool
	// Yielding reports that the upload has slowed down for other traffic on the line.
	Yielding bool
	// FromOthers is how many bytes the peer reports to have got from the other peers that download the same share.
	FromOthers int64
}

// Serving is the same type as share.Serving, which documents it. Both are aliases for a struct literal, because go doc
// shows no fields for an alias of a name.
type Serving = struct {
	Peer  peer.ID
	Via   node.Via
	ID    content.ID
	Name  names.Name
	Bytes int64
	Began time.Time
	Ended time.Time
}
