package reader

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/trust"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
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
	// Seeds reports whether other peers may download from the cache now.
	Seeds func() bool
	// Local opens content that this peer shares or stores, or returns an error.
	Local func(context.Context, content.ID) (LocalFile, error)
	// Replica returns the replica of a content that this peer stores for a group.
	Replica func(content.ID) (report.Held, bool, error)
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
	cache     *cache
	holders   holderLists
	copies    dirCopies
	documents documentGroups
}

// New returns an Opener. The caller closes it.
func New(c Config) *Opener {
	op := &Opener{Config: c}
	op.cache = openCache(op, c.CacheMax)
	return op
}

const stallMaxDefault = time.Minute

// ErrIsDir is returned if a directory is opened as a file. Open one of its files, or use ReadDir.
var ErrIsDir = errors.New("is a directory")

// ErrStalled is returned if no data arrives within Options.StallMax. The sources may be slow or offline.
var ErrStalled = errors.New("no source sends any data")

func errStalledAt(id content.ID, stall time.Duration) error {
	return report.Errorf("%s: no data received for %s: %w", id, stall, ErrStalled)
}

// Options has the same fields as share.OpenOptions, which documents them.
type Options struct {
	Path                      names.Path
	Peers                     []peer.AddrInfo
	From                      peer.ID
	Any, Strict, AcceptChange bool
	Pick                      content.ID
	StallMax                  time.Duration
}

type lookOptions struct {
	Options
	progress func(report.Progress) // reports the search for a name; may be nil
	passing  bool                  // true: do not record the meaning of the name in the trust book, because nothing is downloaded
}

// Resolved is the content that a request refers to.
type Resolved struct {
	Name names.Name // published name, or the last part of Path; may be empty
	ID   content.ID
	Kind names.Kind
	Path names.Path // path of a selected subdirectory; ID is then that of the whole shared directory
	Size int64      // according to the listing or the manifest; -1: unknown

	origin  `json:"-"`
	entry   names.Path // path in the directory origin.within; empty: there is none
	version string     // for a pinned name: which version this is, for the user
	absence error      // see resolve.ExplainFailure

	isDocument bool // it is opened as a listing, or as a list of times
}

// NewResolved returns a Resolved for a content whose ID and kind are known, so that it can be opened without Resolve.
// The given peers are asked first. size is -1 if unknown.
func NewResolved(n names.Name, id content.ID, k names.Kind, size int64, peers ...peer.AddrInfo) Resolved {
	return Resolved{Name: n, ID: id, Kind: k, Size: size, origin: origin{peers: peers}}
}

// ResolvedFromSender returns a Resolved for a file that one peer has offered to this one. Nobody else is asked for it. If the
// peer can't be reached any more, readers wait for it for as long as patience.
func ResolvedFromSender(id content.ID, from []peer.AddrInfo, patience time.Duration, scope report.Scope) Resolved {
	return Resolved{ID: id, Kind: names.KindFile, Size: -1, origin: origin{peers: from, offered: patience, Scope: &scope}}
}

// ResolvedFromIndex returns a Resolved for the entry of a group's index, which may be sealed.
func ResolvedFromIndex(e report.Indexed) Resolved {
	return Resolved{Name: e.Name, ID: e.ID, Kind: e.Kind, Size: e.Size, origin: origin{peers: e.Holders, sealed: e.Sealed}}
}

// FindHolder returns a peer that has the content, or "" if none is known. ok is false for a sealed content, whose ID no other
// peer may learn.
func FindHolder(r Resolved) (holder peer.ID, ok bool) {
	if len(r.peers) > 0 {
		holder = r.peers[0].ID
	}
	return holder, r.sealed == nil
}

// String returns the name, safe for a terminal, or the ID if there is no name.
func (r Resolved) String() string { return r.mention().String() }

func (r Resolved) mention() report.Sentence {
	if r.Name == "" {
		return report.Sentencef("%s", r.ID)
	}
	return report.Sentencef("%s", names.Escape(string(r.Name)))
}

// Resolve finds out which content w means, and its kind, without downloading it. If o.Path is set, it may read
// the listing of the directory to find this path. It returns the errors of Library.Get.
func (op *Opener) Resolve(ctx context.Context, w names.What, o Options) (Resolved, error) {
	return op.resolveWithPath(ctx, w, lookOptions{Options: o})
}

func (op *Opener) resolveWithPath(ctx context.Context, w names.What, o lookOptions) (_ Resolved, err error) {
	ctx, end, err := op.Life.Use(ctx)
	if err != nil {
		return Resolved{}, err
	}
	defer end(&err)
	m, err := op.resolveIgnoringPath(ctx, w, o)
	if err != nil || o.Path == "" {
		return m, err
	}
	return op.ResolveIn(ctx, m, o.Path, o.Options)
}

// ResolveIn is like Resolve, but for a path inside the directory m.
func (op *Opener) ResolveIn(ctx context.Context, m Resolved, p names.Path, o Options) (_ Resolved, err error) {
	ctx, end, err := op.Life.Use(ctx)
	if err != nil {
		return Resolved{}, err
	}
	defer end(&err)
	if m.Kind != names.KindDir {
		return m, report.Errorf("%s is a file, so it does not contain %q: %w", m.mention(), names.Escape(string(p)), report.ErrNotInside)
	}
	r, err := op.openListing(ctx, m, o)
	if err != nil {
		return m, err
	}
	defer r.Close()
	e, found, err := listing.Find(r, r.Size(), p)
	switch {
	case err != nil:
		return m, err
	case !found:
		return m, report.Errorf("%q not found in %s: %w", names.Escape(string(p)), m.mention(), report.ErrNotInside)
	case e.Path == p && e.Kind == names.KindFile:
		return m.Within(e), nil
	}
	m.Name = names.Name(path.Base(string(p)))
	m.Path = p
	m.Size = -1
	return m, nil
}

// resolveIgnoringPath is like Resolve, but ignores o.Path.
func (op *Opener) resolveIgnoringPath(ctx context.Context, w names.What, o lookOptions) (Resolved, error) {
	if w.ID.IsZero() {
		return op.resolveName(ctx, w, o)
	}
	m := Resolved{ID: w.ID, Name: w.Name, Kind: w.Kind, Size: -1, origin: origin{peers: slices.Concat(o.Peers, w.Peers)}}
	if err := op.Book.Usable(); err != nil {
		return m, err
	}
	if op.Book.Blocked("", w.ID) {
		return m, report.RefuseBlocked(w.ID)
	}
	r, isRecorded, err := op.Catalog.FirstByID(w.ID)
	if err != nil {
		return m, err
	}
	if isRecorded {
		m.Kind = cmp.Or(m.Kind, r.Kind)
		m.Name = cmp.Or(m.Name, r.Share.Name)
		m.origin.Scope = r.ScopeOfCopies()
	}
	if m.Kind != "" {
		return m, nil
	}
	if h, ok, err := op.Replica(w.ID); err != nil || ok {
		m.Kind = h.Kind
		return m, err
	}
	if h, _, err := op.openLocal(ctx, w.ID); err == nil { // the content is on this machine without a share of its own, so it is a file in a shared directory
		h.Close()
		m.Kind = names.KindFile
		return m, nil
	}
	if e, ok := op.Resolver.FindSealed(ctx, w.ID); ok {
		return ResolvedFromIndex(e), nil
	}
	e, err := op.cache.acquireEntry(w.ID)
	if err != nil {
		return m, err
	}
	defer op.cache.releaseEntry(e)
	e.loadMetadata()
	e.addOriginAndRestrict(m.origin)
	err = e.downloadUntil(ctx, o.stallMax(), func() bool { return e.about.Kind != "" })
	e.mu.Lock()
	defer e.mu.Unlock()
	m.Kind = e.about.Kind
	m.Name = cmp.Or(m.Name, e.about.Name)
	m.origin.Scope = e.about.Scope
	if e.guessed && o.Path != "" {
		m.Kind = names.KindDir // the user knows a path in it
	}
	return m, err
}

// resolveName finds out which content a name refers to. Like Library.Get, it records the result in the trust
// book, unless o.passing is set.
func (op *Opener) resolveName(ctx context.Context, w names.What, o lookOptions) (Resolved, error) {
	ctx, cancel := context.WithCancel(ctx)
	m := report.NewMeter(o.progress, report.PhaseLocal)
	sources := op.Engine.NewSourceSet(m, fetch.SourceOptions{})
	q := op.Resolver.NewRequest(w, resolve.Options{
		FindOptions: resolve.FindOptions{Peers: o.Peers, From: o.From, Any: o.Any, AcceptChange: o.AcceptChange},
		Strict:      o.Strict, Pick: o.Pick, PrefersOwn: o.Pick.IsZero(),
	}, sources)
	defer func() {
		cancel()
		q.Close()
		sources.Close()
	}()
	c, err := q.Resolve(ctx)
	if err != nil {
		return Resolved{}, err
	}
	if !o.passing {
		q.Remember(c)
	}
	if c.Sealed() != nil {
		return Resolved{Name: c.Name, ID: c.ID, Kind: c.Kind, Size: c.Size, origin: origin{peers: c.Holders, sealed: c.Sealed()}, version: q.DescribeVersion(c)}, nil
	}
	return Resolved{Name: c.Name, ID: c.ID, Kind: cmp.Or(c.Kind, names.KindFile), Size: c.Size, version: q.DescribeVersion(c), absence: q.FindAbsence(c),
		origin: origin{mirrors: q.MirrorsOf(c.ID), Scope: c.Scope, dates: readCandidateDates(c)}.mergedWith(origin{peers: append(c.Holders, o.Peers...)})}, nil
}

// Open opens a file for reading at any position; see Library.Open of package share.
func (op *Opener) Open(ctx context.Context, w names.What, o Options) (*Reader, error) {
	m, err := op.Resolve(ctx, w, o)
	if err != nil {
		return nil, err
	}
	return op.OpenResolved(ctx, m, o)
}

// OpenResolved is like Open, but for a file that Resolve has returned.
func (op *Opener) OpenResolved(ctx context.Context, m Resolved, o Options) (*Reader, error) {
	if m.Kind == names.KindDir {
		return nil, report.Errorf("%s: %w", m.mention(), ErrIsDir)
	}
	return op.openContent(ctx, m, o)
}

// openContent opens a file, or the listing of a directory.
func (op *Opener) openContent(ctx context.Context, m Resolved, o Options) (*Reader, error) {
	if op.Book.Blocked("", m.ID) {
		return nil, report.RefuseBlocked(m.ID)
	}
	if m.origin.sealed != nil {
		return op.openDecrypted(ctx, m, o)
	}
	r := &Reader{opener: op, ctx: ctx, name: m.Name, id: m.ID, index: -1, stallMax: o.stallMax(), origin: m.origin, kind: m.Kind}
	r.isDocument = m.isDocument
	if err := r.openData(m); err != nil {
		r.Close()
		return nil, resolve.ExplainFailure(err, m.absence)
	}
	if m.Size >= 0 && r.size != m.Size && m.origin.within != (content.ID{}) {
		r.Close()
		return nil, report.ErrSizeInListing
	}
	return r, nil
}

// openData finds the data on this machine, among the small files of a directory that is being copied, or through the cache.
func (r *Reader) openData(m Resolved) error {
	op := r.opener
	if size, isKnown := op.findDocumentOfCopy(m); isKnown {
		r.size = size
		return nil // fetchGroup joins the cache if a group is not in memory
	}

	if !op.copies.isRequested(m) {
		if h, outboard, err := op.openLocal(r.ctx, m.ID); err == nil {
			r.size = h.Size()
			r.here = h
			r.outboard = outboard
			return nil
		}
	}

	data, isRead, err := op.readIfCopying(r.ctx, m, r.stallMax)
	if err != nil {
		return err
	}
	if !isRead {
		return r.joinCacheEntry()
	}

	r.size = int64(len(data))
	r.group = data
	r.index = 0
	r.isWhole = true
	return nil
}

// IsForAnybody reports whether access.Rules.IsForAnybody accepts m, and the directory in which it was found.
func (op *Opener) IsForAnybody(m Resolved) (bool, error) {
	if m.origin.sealed != nil {
		return false, nil
	}

	if dir := m.origin.within; !dir.IsZero() {
		isOpen, err := op.Access.IsForAnybody(dir, m.origin.Scope)
		if !isOpen || m.Size == 0 { // an empty file equals all others, and reveals nothing
			return isOpen, err
		}
	}
	return op.Access.IsForAnybody(m.ID, m.origin.Scope)
}

// IsLocal reports whether a file with this content ID is on this machine, unchanged and readable.
func (op *Opener) IsLocal(ctx context.Context, id content.ID) bool {
	h, _, err := op.openLocal(ctx, id)
	if err == nil {
		h.Close()
	}
	return err == nil
}

// openLocal opens the file with this content ID on this machine. It also returns the outboard that verifies
// its chunk groups, or nil if there is only one.
func (op *Opener) openLocal(ctx context.Context, id content.ID) (LocalFile, *content.Outboard, error) {
	h, err := op.Local(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	if content.GroupCount(h.Size()) == 1 {
		return h, nil, nil
	}
	o, err := op.Catalog.Outboard(id, h.Size())
	if err == nil && o == nil {
		err = report.ErrNotShared
	}
	if err != nil {
		h.Close()
		return nil, nil, err
	}
	return h, o, nil
}

func (o Options) stallMax() time.Duration { return cmp.Or(o.StallMax, stallMaxDefault) }
