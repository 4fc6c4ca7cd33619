package reader

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// CacheMaxDefault is the default size of the readers' cache, in bytes; see Config.CacheMax. It is enough
	// for an evening of videos.
	CacheMaxDefault = 2 << 30
	// CacheMaxMin is the minimum size of the cache. It has room for the read-ahead of a few readers.
	CacheMaxMin = 64 << 20
	// cacheIdleMax is how many cached files and directories without a reader are still served. Their
	// outboards stay in memory. An outboard has the hashes that verify the chunk groups, some 128 KiB per
	// GiB.
	cacheIdleMax = 16
)

// cache stores the chunk groups that were downloaded for readers (session.go), under one quota for all
// contents. When it is full, the least recently read groups are removed.
//
//	cache/HEX/about   description and outboard of the content with the ID HEX (cached.go)
//	cache/HEX/7       chunk group 7
//
// Each group is verified when it is read. So nothing is synced, and data that a crash has damaged is
// downloaded again. The directory is read when the cache is first used.
type cache struct {
	opener   *Opener
	dir      string
	ctx      context.Context // context of the sessions, which download for readers; ends with Opener.Close
	stop     context.CancelFunc
	starting sync.Mutex     // held while a session is started or ctx is ended, so that Opener.Close can't miss a new session
	running  sync.WaitGroup // counts the running sessions
	slots    chan struct{}  // one token for each running session; capacity SessionsMax
	once     sync.Once
	loadErr  error
	quota    atomic.Int64 // in bytes

	mu      sync.Mutex // guards the fields below
	used    int64
	order   list.List // cachedGroup values, the least recently read first
	entries map[content.ID]*cacheEntry
	idle    list.List                // the unused entries that may still have their metadata in memory, the oldest first
	working map[*session]*cacheEntry // the sessions that run, or wait for a slot
}

type cachedGroup struct {
	entry *cacheEntry
	index int64
	bytes int64
}

func openCache(op *Opener, quota int64) *cache {
	c := &cache{opener: op, dir: op.Dir, entries: map[content.ID]*cacheEntry{}, slots: make(chan struct{}, SessionsMax)}
	c.working = map[*session]*cacheEntry{}
	c.ctx, c.stop = context.WithCancel(context.Background())
	c.setQuotaAndTrim(quota)
	return c
}

// Close stops the downloads for readers, and waits until they have ended. It may be called twice.
func (op *Opener) Close() {
	c := op.cache
	c.starting.Lock()
	c.stop()
	c.starting.Unlock()
	c.running.Wait()
	op.documents.forgetAll()
}

// start runs a download for readers, until Opener.Close ends its context.
func (c *cache) start(run func()) error {
	c.starting.Lock()
	defer c.starting.Unlock()

	if c.ctx.Err() != nil {
		return node.ErrClosed
	}
	c.running.Go(run)
	return nil
}

func (c *cache) setQuotaAndTrim(bytes int64) {
	bytes = cmp.Or(bytes, CacheMaxDefault)
	c.changeAndTrim(func() { c.quota.Store(max(bytes, CacheMaxMin)) })
}

// changeAndTrim calls fn with c.mu held. If the cache then exceeds its quota, changeAndTrim deletes chunk groups.
func (c *cache) changeAndTrim(fn func()) {
	c.mu.Lock()
	fn()
	victims := c.shrinkIndexTo(c.quota.Load())
	c.mu.Unlock()
	c.deleteGroupFiles(victims)
}

func (c *cache) ensureIndexLoaded() error {
	if err := c.opener.Mounts.Check(c.dir); err != nil {
		return err
	}
	c.once.Do(func() {
		found, err := c.scanAndCleanDisk()
		if err != nil {
			c.loadErr = err
			return
		}
		slices.SortFunc(found, func(a, b foundGroup) int { return a.at.Compare(b.at) })
		c.changeAndTrim(func() {
			for _, f := range found {
				c.insertGroup(f.cachedGroup)
			}
		})
	})
	return c.loadErr
}

type foundGroup struct {
	cachedGroup
	at time.Time // when it was written
}

func (c *cache) scanAndCleanDisk() (found []foundGroup, err error) {
	dirs, err := disk.ReadDir(c.dir)
	for _, d := range dirs {
		id, parseErr := content.Parse(d.Name())
		dir := filepath.Join(c.dir, d.Name())
		if parseErr != nil || id.Hex() != d.Name() {
			os.RemoveAll(dir) // this cache did not write it, because its name is not a content ID
			continue
		}
		files, err := disk.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		e := newCacheEntry(c, id)
		for _, f := range files {
			info, err := f.Info()
			index, numErr := strconv.ParseInt(f.Name(), 10, 64)
			switch {
			case err != nil:
			case f.Name() == aboutName:
				e.aboutBytes = info.Size()
			case numErr != nil || index < 0 || info.Size() > content.GroupSize || !info.Mode().IsRegular():
				os.RemoveAll(filepath.Join(dir, f.Name()))
			default:
				found = append(found, foundGroup{cachedGroup{e, index, info.Size()}, info.ModTime()})
			}
		}
		if len(found) == 0 || found[len(found)-1].entry != e {
			os.RemoveAll(dir)
			continue
		}
		c.mu.Lock()
		c.entries[id] = e
		c.used += e.aboutBytes
		c.mu.Unlock()
	}
	return found, err
}

// insertGroup adds a chunk group as the most recently read one. The caller holds c.mu.
func (c *cache) insertGroup(g cachedGroup) {
	if g.entry.groups[g.index] == nil {
		g.entry.groups[g.index] = c.order.PushBack(g)
		c.used += g.bytes
	}
}

func (c *cache) markRead(e *cacheEntry, index int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at := e.groups[index]; at != nil {
		c.order.MoveToBack(at)
	}
}

// deleteDamagedGroup removes a chunk group from the index and from the disk, because its file is missing or damaged.
func (c *cache) deleteDamagedGroup(e *cacheEntry, index int64) {
	c.mu.Lock()
	at := e.groups[index]
	if at != nil {
		c.removeGroupFromIndex(at)
	}
	c.mu.Unlock()
	if at != nil {
		c.deleteGroupFiles([]cachedGroup{at.Value.(cachedGroup)})
	}
}

// The caller holds c.mu.
func (c *cache) removeGroupFromIndex(at *list.Element) cachedGroup {
	g := c.order.Remove(at).(cachedGroup)
	delete(g.entry.groups, g.index)
	c.used -= g.bytes
	return g
}

// shrinkIndexTo removes groups from the index until the remaining ones have at most the given total size. The caller
// holds c.mu, and passes the removed groups to deleteGroupFiles.
func (c *cache) shrinkIndexTo(maxBytes int64) (victims []cachedGroup) {
	for c.used > maxBytes && c.order.Len() > 0 {
		victims = append(victims, c.removeGroupFromIndex(c.order.Front()))
	}
	return victims
}

// deleteGroupFiles deletes the files of chunk groups that are not in the index any more. It also deletes the directory
// of content that has no chunk groups left and is not in use.
func (c *cache) deleteGroupFiles(victims []cachedGroup) {
	for _, g := range victims {
		g.entry.markGroupLost(g.index)
		os.Remove(g.entry.groupPath(g.index))
	}
	for _, g := range victims {
		c.dropEntryIfEmpty(g.entry)
	}
}

func (c *cache) dropEntryIfEmpty(e *cacheEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(e.groups) > 0 || e.users.Load() > 0 || c.entries[e.id] != e {
		return
	}
	delete(c.entries, e.id)
	c.removeFromIdle(e)
	c.used -= e.aboutBytes
	e.unloadMetadata()
	os.RemoveAll(e.dirPath()) // keep c.mu locked meanwhile, because a new entry would use the same directory
}

// evictForFullDisk removes a part of the cache when the disk is full, and reports whether the cache had any groups.
func (c *cache) evictForFullDisk() (anyEvicted bool) {
	c.mu.Lock()
	victims := c.shrinkIndexTo(c.used - min(c.used, max(c.used/4, CacheMaxMin/8)))
	c.mu.Unlock()
	c.deleteGroupFiles(victims)
	return len(victims) > 0
}

// acquireEntry returns the cache entry for a content ID. The caller must call releaseEntry.
func (c *cache) acquireEntry(id content.ID) (*cacheEntry, error) {
	if err := c.ensureIndexLoaded(); err != nil {
		return nil, fmt.Errorf("read the cache: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, node.ErrClosed
	}
	e := c.entries[id]
	if e == nil {
		e = newCacheEntry(c, id)
		c.entries[id] = e
	}
	e.users.Add(1)
	c.removeFromIdle(e)
	return e, nil
}

// releaseEntry unloads the least recently used entry if more than cacheIdleMax are unused.
func (c *cache) releaseEntry(e *cacheEntry) {
	c.mu.Lock()
	e.used = time.Now()
	if e.users.Add(-1) == 0 && len(e.groups) > 0 {
		e.inIdle = c.idle.PushBack(e)
	}
	if c.idle.Len() > cacheIdleMax {
		oldest := c.idle.Front().Value.(*cacheEntry)
		c.removeFromIdle(oldest)
		oldest.unloadMetadata()
	}
	c.mu.Unlock()

	c.dropEntryIfEmpty(e)
}

// The caller holds c.mu.
func (c *cache) removeFromIdle(e *cacheEntry) {
	if e.inIdle != nil {
		c.idle.Remove(e.inIdle)
		e.inIdle = nil
	}
}

// findEntry returns the entry of a content, or nil. Its data may go at any time.
func (c *cache) findEntry(id content.ID) *cacheEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.entries[id]
}

func (op *Opener) CacheUsage() (report.CacheUsage, error) {
	if err := op.Life.Err(); err != nil {
		return report.CacheUsage{}, err
	}
	err := op.cache.ensureIndexLoaded()
	if errors.Is(err, report.ErrNotMounted) {
		err = nil // a cache on a disk that is not mounted uses no space
	}
	op.cache.mu.Lock()
	defer op.cache.mu.Unlock()
	return report.CacheUsage{Used: op.cache.used, Max: op.cache.quota.Load()}, err
}

// SetCacheMax sets the maximum size of the readers' cache, in bytes, and removes what exceeds it. 0 means
// CacheMaxDefault, and less than CacheMaxMin means CacheMaxMin.
func (op *Opener) SetCacheMax(bytes int64) { op.cache.setQuotaAndTrim(bytes) }

// ClearCache empties the cache, except for files and directories that are being read.
func (op *Opener) ClearCache() (freed int64, err error) {
	c := op.cache
	if err := c.ensureIndexLoaded(); err != nil {
		return 0, err
	}
	c.mu.Lock()
	before := c.used
	var victims []cachedGroup
	for _, e := range c.entries {
		if e.users.Load() > 0 {
			continue
		}
		for _, at := range e.groups {
			victims = append(victims, c.removeGroupFromIndex(at))
		}
	}
	c.mu.Unlock()
	c.deleteGroupFiles(victims)
	c.mu.Lock()
	defer c.mu.Unlock()
	return before - c.used, nil
}
