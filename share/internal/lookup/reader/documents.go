package reader

import (
	"bytes"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"github.com/p2pshare/p2pshare/share/content"
)

// documentGroupsMax is 32 MiB, which is the listing and the times of some 150,000 files.
const documentGroupsMax = 128

// documentGroups keeps verified chunk groups of listings and of lists of times in memory, because each request for a file of a
// directory bisects both. They are forgotten after sessionIdle without a use. The zero value is ready, and safe for concurrent use.
type documentGroups struct {
	mu     sync.Mutex
	groups *simplelru.LRU[groupOfContent, []byte] // nil while there are none
	sizes  *simplelru.LRU[content.ID, int64]      // of the whole contents
	expiry *time.Timer
}

type groupOfContent struct {
	id    content.ID
	index int64
}

// find returns data that must not be changed.
func (d *documentGroups) find(key groupOfContent) (data []byte, isKept bool) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.groups == nil {
		return nil, false
	}
	d.expiry.Reset(sessionIdle)
	return d.groups.Get(key)
}

func (d *documentGroups) findSize(id content.ID) (size int64, isKept bool) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.groups == nil {
		return 0, false
	}
	return d.sizes.Get(id)
}

// keep stores a copy of a chunk group, and the verified size of its content.
func (d *documentGroups) keep(key groupOfContent, data []byte, size int64) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.groups == nil {
		d.groups, _ = simplelru.NewLRU[groupOfContent, []byte](documentGroupsMax, nil) // the size is valid
		d.sizes, _ = simplelru.NewLRU[content.ID, int64](documentGroupsMax, nil)
		d.expiry = time.AfterFunc(sessionIdle, d.forgetAll)
	}
	d.groups.Add(key, bytes.Clone(data))
	d.sizes.Add(key.id, size)
}

func (d *documentGroups) forgetAll() {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.groups != nil {
		d.expiry.Stop()
		d.groups = nil
	}
}
