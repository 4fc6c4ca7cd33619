package reader

import (
	"bytes"
	"cmp"
	"container/list"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// cacheEntry is content that is in the cache, or is being downloaded into it.
type cacheEntry struct {
	cache *cache
	id    content.ID

	groups     map[int64]*list.Element // guarded by cache.mu: the chunk groups on the disk
	aboutBytes int64                   // guarded by cache.mu: size of the file "about"
	users      atomic.Int64            // number of open and opening readers, plus 1 while a session runs; hold cache.mu to change it from 0
	used       time.Time               // guarded by cache.mu: when a reader or a session last released the entry
	inIdle     *list.Element           // guarded by cache.mu: its place in cache.idle, or nil

	writing sync.Mutex // held while the file "about" is written

	mu      sync.Mutex // guards the fields below; never lock cache.mu while holding mu
	about   aboutCached
	guessed bool            // no peer has confirmed whether this is a file or a directory
	live    *fetch.Transfer // provides the chunk groups to readers and other peers; nil until the size is verified
	session *session        // downloads chunk groups; nil: none is running
	waiting int             // number of readers that wait for data
	readers map[*Reader]int64
	origin  origin
	changed chans.Bell // signals that one of these fields has changed, or that a chunk group has arrived
}

// aboutCached is the first line of the file "about" in the cache directory of a file or directory.
type aboutCached struct {
	V    int        `json:"v"` // 1
	Size int64      `json:"size"`
	Kind names.Kind `json:"kind"` // empty: unknown
	Name names.Name `json:"name"` // as the source or the request names it; may be empty
	// Scope says who may download the content; nil: unknown, so the content is not served.
	Scope *report.Scope `json:"scope,omitempty"`
	// Bounds are those of Scope, whose JSON lacks them. They are set only in the file.
	Bounds report.Bounds `json:"bounds,omitzero"`
}

const (
	aboutName = "about"
	// aboutLineMax is the maximum length of the first line of the file "about". The outboard follows this
	// line.
	aboutLineMax = 4096
)

func newCacheEntry(c *cache, id content.ID) *cacheEntry {
	return &cacheEntry{cache: c, id: id, groups: map[int64]*list.Element{}, readers: map[*Reader]int64{}}
}

func (e *cacheEntry) dirPath() string { return filepath.Join(e.cache.dir, e.id.Hex()) }

func (e *cacheEntry) groupPath(index int64) string {
	return filepath.Join(e.dirPath(), strconv.FormatInt(index, 10))
}

// loadMetadata loads the description and the outboard from the disk, unless they are already loaded. It ignores
// invalid data.
func (e *cacheEntry) loadMetadata() {
	e.mu.Lock()
	known := e.live != nil
	e.mu.Unlock()
	if known {
		return
	}
	about, o, err := e.readDescription()
	if err != nil {
		return
	}
	e.ensureTransfer(about, o)
}

func (e *cacheEntry) ensureTransfer(about aboutCached, o *content.Outboard) *fetch.Transfer {
	have := bitfield.New(content.GroupCount(about.Size))
	e.cache.mu.Lock()
	for i := range e.groups {
		if i < have.Len() {
			have.Set(i)
		}
	}
	e.cache.mu.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.live == nil {
		if e.about.Kind == "" {
			e.about.Kind = about.Kind
			e.about.Name = about.Name
		}
		e.about.Scope = cmp.Or(e.about.Scope, about.Scope)
		e.about.V = 1
		e.about.Size = about.Size
		e.live = &fetch.Transfer{ID: e.id, OnDemand: true, MayServe: e.cache.opener.Seeds}
		e.live.ServeTo(e.allowedScope())
		e.live.Begin(about.Size, o, cachedFile{e}, have)
		e.changed.Ring()
	}
	e.cache.opener.Engine.Transfers.Offer(e.live)
	return e.live
}

// allowedScope returns which peers may download the content from this peer; nil: none. The caller holds e.mu.
func (e *cacheEntry) allowedScope() *report.Scope {
	if e.about.Scope == nil {
		return nil
	}
	s := e.cache.opener.Access.ScopeOfCopy(e.about.Scope)
	return &s
}

// restrictTo restricts the content to the peers in scope, in addition to earlier restrictions, and stores the
// result on the disk.
func (e *cacheEntry) restrictTo(scope *report.Scope) {
	scope = e.cache.opener.Access.AsReceivedHere(scope)
	e.mu.Lock()
	old := e.about.Scope
	live := e.live
	e.about.Scope = report.Both(old, scope)
	news := scope != nil && (old == nil || *e.about.Scope != *old)
	if live != nil && news {
		live.ServeTo(e.allowedScope())
	}
	e.mu.Unlock()
	if !news {
		return
	}
	e.cache.opener.Access.RememberRead(*scope, e.id)
	if live == nil {
		return // Prepare will write the file "about"
	}
	if err := e.writeDescription(live.Outboard()); err != nil {
		os.Remove(filepath.Join(e.dirPath(), aboutName)) // remove the old file, because it may allow more peers to download the content
	}
}

// unloadMetadata frees the memory of the data that loadMetadata can load again. e must not be in use.
func (e *cacheEntry) unloadMetadata() {
	e.mu.Lock()
	live := e.live
	e.live = nil
	e.mu.Unlock()
	if live != nil {
		e.cache.opener.Engine.Transfers.End(live)
	}
}

func (e *cacheEntry) readDescription() (a aboutCached, o *content.Outboard, err error) {
	data, err := os.ReadFile(filepath.Join(e.dirPath(), aboutName))
	if err != nil {
		return a, nil, err
	}
	line, rest, ok := bytes.Cut(data, []byte{'\n'})
	if !ok || len(line) > aboutLineMax {
		return a, nil, errors.New("cache: no about line")
	}
	if err := json.Unmarshal(line, &a); err != nil {
		return a, nil, err
	}
	if a.Scope != nil {
		a.Scope.Bounds = a.Bounds
	}
	if a.V != 1 || content.CheckSize(a.Size) != nil || (a.Kind != "" && a.Kind != names.KindFile && a.Kind != names.KindDir) {
		return a, nil, errors.New("cache: the about line makes no sense")
	}
	if content.GroupCount(a.Size) == 1 {
		return a, nil, nil
	}
	o, err = content.ParseOutboard(a.Size, rest)
	if err == nil {
		err = o.Verify(e.id)
	}
	return a, o, err
}

func (e *cacheEntry) writeDescription(o *content.Outboard) error {
	e.writing.Lock()
	defer e.writing.Unlock()
	e.mu.Lock()
	a := e.about
	e.mu.Unlock()
	if a.Scope != nil {
		a.Bounds = a.Scope.Bounds
	}
	line, err := json.Marshal(a)
	if err != nil {
		return err
	}
	line = append(line, '\n')
	if o != nil {
		line = append(line, o.Bytes()...)
	}
	if err := os.MkdirAll(e.dirPath(), 0o700); err != nil {
		return disk.NoSpace(err)
	}
	if err := os.WriteFile(filepath.Join(e.dirPath(), aboutName), line, 0o600); err != nil {
		return disk.NoSpace(err)
	}
	e.cache.mu.Lock()
	defer e.cache.mu.Unlock()
	e.cache.used += int64(len(line)) - e.aboutBytes
	e.aboutBytes = int64(len(line))
	return nil
}

func (e *cacheEntry) Admit(int64) error { return nil }

func (e *cacheEntry) Prepare(size int64, o *content.Outboard) (*bitfield.Bitfield, error) {
	e.mu.Lock()
	e.about.V = 1
	e.about.Size = size
	about := e.about
	e.mu.Unlock()
	if err := e.writeDescription(o); err != nil {
		return nil, err
	}
	return e.ensureTransfer(about, o).Have(), nil
}

// Write implements fetch.Sink. If the disk is full, it removes a part of the cache.
func (e *cacheEntry) Write(index int64, data []byte) error {
	err := os.WriteFile(e.groupPath(index), data, 0o600)
	if errors.Is(disk.NoSpace(err), report.ErrNoSpace) && e.cache.evictForFullDisk() {
		err = os.WriteFile(e.groupPath(index), data, 0o600)
	}
	if err != nil {
		return fmt.Errorf("write to the cache: %w", disk.NoSpace(err))
	}
	e.mu.Lock()
	e.live.MarkWritten(index)
	e.changed.Ring()
	e.mu.Unlock()
	e.cache.changeAndTrim(func() { e.cache.insertGroup(cachedGroup{e, index, int64(len(data))}) })
	return nil
}

func (e *cacheEntry) markGroupLost(index int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.live != nil {
		e.live.MarkLost(index)
	}
	if e.session != nil && e.session.fetch != nil {
		e.session.fetch.MarkLost(index)
	}
}

// readGroup reads a group from the cache into buf, and verifies it. It returns nil if the cache does not have the
// group.
func (e *cacheEntry) readGroup(index int64, buf *[content.GroupSize]byte) []byte {
	e.mu.Lock()
	live := e.live
	e.mu.Unlock()
	if live == nil || !live.HasGroup(index) {
		return nil
	}
	data, err := live.Read(index, buf)
	if err != nil {
		e.cache.deleteDamagedGroup(e, index)
		e.markGroupLost(index)
		return nil
	}
	e.cache.markRead(e, index)
	return data
}

// cachedFile presents the cached chunk groups of a file as one file. Only whole chunk groups can be read from
// it.
type cachedFile struct{ entry *cacheEntry }

func (f cachedFile) ReadAt(b []byte, at int64) (int, error) {
	file, err := osfile.Open(f.entry.groupPath(at / content.GroupSize))
	if err != nil {
		return 0, err
	}
	defer file.Close()
	n, err := io.ReadFull(file, b)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = io.EOF
	}
	return n, err
}

func (f cachedFile) Close() error { return nil }
