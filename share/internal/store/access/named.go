package access

import (
	"maps"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
)

const (
	namedMax     = 1024        // further references are not remembered
	namedIdleMax = time.Minute // a reference is forgotten if it is not used for this long
)

// namedVersions remembers which version of which share each running download has named, because the catalog has only the newest
// one. The zero value is ready.
type namedVersions struct {
	mu  sync.Mutex
	all map[namedBy]namedVersion // guarded by mu
}

type namedBy struct {
	share wire.ShareRef
	asker peer.ID
}

type namedVersion struct {
	path string
	name names.Name
	id   content.ID
	size int64
	used time.Time
}

func (v namedVersion) isIdle() bool { return time.Since(v.used) > namedIdleMax }

func (n *namedVersions) find(share wire.ShareRef, asker peer.ID) (namedVersion, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	v, ok := n.all[namedBy{share, asker}]
	if !ok || v.isIdle() {
		return namedVersion{}, false
	}
	v.used = time.Now()
	n.all[namedBy{share, asker}] = v
	return v, true
}

func (n *namedVersions) put(share wire.ShareRef, asker peer.ID, r catalog.Record) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.all == nil {
		n.all = map[namedBy]namedVersion{}
	}
	maps.DeleteFunc(n.all, func(_ namedBy, v namedVersion) bool { return v.isIdle() })
	if len(n.all) < namedMax {
		n.all[namedBy{share, asker}] = namedVersion{path: r.Path, name: r.Name, id: r.ID, size: r.Size, used: time.Now()}
	}
}
