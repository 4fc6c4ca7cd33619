// Package reader reads contents that may still be on other peers. A [Reader] (reader.go) reads one content at
// any position, and an [FS] (fs.go) presents a directory as an fs.FS. [Opener] opens both, after package
// resolve has found the content that a name or link means. Begin with open.go.
//
// Data that is not on this machine is downloaded when it is read. All readers of a content share one session
// (session.go), which keeps the sources and reads ahead. Downloaded chunk groups are stored in a cache on the
// disk (cache.go, cached.go), and also served to other peers from there. Sealed contents (sealed.go) are
// decrypted in memory. The package does not save files for the user: package saving does.
package reader

import (
	"context"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/access"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/fetch"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/internal/resolve"
	"github.com/p2pshare/p2pshare/share/internal/trust"
	"github.com/p2pshare/p2pshare/share/report"
)

// All fields of Config except CacheMax are required.
type Config struct {
	Dir      string         // directory of the cache
	CacheMax int64          // see Opener.SetCacheMax
	Life     *node.Lifetime // ends with the library; nothing can be read afterwards
	Node     *node.Node
	Engine   *fetch.Engine
	Catalog  *catalog.Catalog
	Listings *listing.Dir
	Mounts   *disk.Mounts
	Book     *trust.Book
	Resolver *resolve.Resolver
	Access   *access.Rules
	// Local opens content that this peer shares or stores, or returns an error.
	Local func(context.Context, content.ID) (LocalFile, error)
	// Held returns the replica of a content that this peer stores for a group.
	Held func(content.ID) (report.Held, bool, error)
}

// LocalFile is content on this machine that is open for reading.
type LocalFile interface {
	Size() int64
	// ReadGroup reads the chunk group with the given index into buf, and verifies it.
	ReadGroup(index int64, buf *[content.GroupSize]byte) error
	Close()
}

// Opener opens contents for reading. Its methods are safe for concurrent use.
type Opener struct {
	Config
	cache *cache
}

// New returns an Opener. The caller closes it.
func New(c Config) *Opener {
	op := &Opener{Config: c}
	op.cache = openCache(op, c.CacheMax)
	return op
}
