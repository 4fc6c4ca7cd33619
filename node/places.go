package node

import (
	"time"

	"github.com/p2pshare/p2pshare/node/internal/reach/capacity"
)

// Places says how full a bootstrap peer is.
type Places struct {
	Taken       int       `json:"taken"`                 // number of devices that can be reached through this relay
	Total       int       `json:"total"`                 // for how many there are memory and file descriptors
	Refusals    int64     `json:"refusals"`              // number of requests for a place or a connection that found no room since the start
	LastRefusal time.Time `json:"last_refusal,omitzero"` // left out: there was none
}

// Places returns nil unless this peer is a relay.
func (n *Node) Places() *Places { return n.quota.countPlaces() }

// GoMemoryOfBootstrapPeer returns the limit in bytes that Go's garbage collector should have in a process with RoleHelper.
func GoMemoryOfBootstrapPeer() int64 { return capacity.GoMemory(capacity.Memory()) }
