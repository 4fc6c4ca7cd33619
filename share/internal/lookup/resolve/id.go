package resolve

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// As converts k to the given kind. Its size then comes from the newest manifest of this kind.
func (k Candidate) As(kind names.Kind) Candidate {
	if k.Kind == kind {
		return k
	}
	k.Kind = kind
	k.Size = -1
	k.Envelope = node.Envelope{}
	if c, ok := k.kinds[kind]; ok {
		k.Size = c.manifest.Size
		k.manifest = c.manifest
		k.Envelope = c.envelope
	}
	return k
}

// Disputed reports whether publishers disagree about whether the content is a file or a directory. It returns
// false for the empty content, which can be both.
func (k Candidate) Disputed() bool { return len(k.kinds) > 1 && k.ID != content.Root(nil) }

// kindWait is the maximum time to wait for a source that reports a directory, after another source has
// reported a file with the same ID.
const kindWait = 300 * time.Millisecond

// askOthersWhetherDir is called after one source has reported that c is a file. It asks the other sources whether c is a
// directory. It waits for more sources to connect until it has asked as many as the request names, and takes at most kindWait in
// all. If a source reports a directory, c becomes one. One report is enough, because the download verifies the listing.
func (q *Request) askOthersWhetherDir(ctx context.Context, c *Candidate, asked map[peer.ID]bool) {
	ctx, cancel := patience.WithTimeout(ctx, kindWait)
	defer cancel()
	for {
		live, more, change := q.sources.Current()
		for _, s := range live {
			if !isPeer(s) || asked[s.Peer()] || ctx.Err() != nil {
				continue
			}
			asked[s.Peer()] = true
			other := Candidate{ID: c.ID, Size: -1}
			if known, _, _ := q.fillCandidateFromSource(ctx, &other, s); known && other.Kind == names.KindDir {
				c.Name = other.Name
				c.Kind = names.KindDir
				c.Envelope = other.Envelope
				return
			}
		}
		if !more || len(asked) >= len(q.options.Peers)+len(q.what.Peers) {
			return
		}
		if chans.Await(ctx, change) != nil {
			return
		}
	}
}

// ResolveID finds out the name and the kind of the requested ID, unless the request contains them. It looks
// in the catalog, then asks sources until one knows them. It also starts the search for sources.
func (q *Request) ResolveID(ctx context.Context) (Candidate, error) {
	c := Candidate{ID: q.what.ID, Name: q.what.Name, Kind: q.what.Kind, Size: -1}
	r, isRecorded, err := q.resolver.Catalog.FirstByID(c.ID)
	if err != nil {
		return c, err
	}
	if isRecorded {
		q.fillMissingMetadata(&c, r.Share.Name, r.Kind, r.Envelope)
		c.Scope = r.ScopeOfCopies()
	} else {
		if h, ok, err := q.resolver.Replica(c.ID); err != nil {
			return c, err
		} else if ok && !h.Damaged { // the replica is complete
			c.Kind = cmp.Or(c.Kind, h.Kind)
			c.Scope = &report.Scope{Unlisted: true}
			// The replica may have been damaged since its last verification.
			q.sources.AddFallbackPeers(slices.Concat(q.options.Peers, q.what.Peers, q.resolver.listPinSources(c.ID)))
			return c, nil
		}
		if e, ok := q.resolver.FindSealed(ctx, c.ID); ok {
			return groupPinToCandidate(e), nil
		}
		q.meter.Begin(report.PhaseLAN, 0)
	}
	if c.Kind == names.KindFile {
		q.sources.ExpectFile(c.ID)
	}
	q.sources.SearchLAN(ctx, c.ID)
	peers := slices.Concat(q.options.Peers, q.what.Peers)
	for _, p := range peers {
		q.sources.TryPeer(ctx, p)
	}
	members := q.resolver.listPinSources(c.ID)
	if isRecorded {
		q.sources.AddFallbackPeers(members) // the shared file may be gone
		return c, nil
	}
	for _, member := range members {
		q.sources.TryPeer(ctx, member)
	}
	if len(peers) == 0 {
		q.meter.Begin(report.PhaseDHT, 0)
		q.sources.SearchDHT(ctx, c.ID)
	}
	return c, q.AskKind(ctx, &c)
}

// FindManifest returns a manifest for the ID in w, without downloading anything. ok is false if no source has one.
func (r *Resolver) FindManifest(ctx context.Context, w names.What, peers []peer.AddrInfo) (m report.Manifest, ok bool) {
	if r.Book.Usable() != nil || r.Book.Blocked("", w.ID) {
		return m, false
	}
	ctx, q, end := r.newQuietRequest(ctx, w, peers)
	defer end()
	c, _ := q.ResolveID(ctx) // after an error, it has no envelope
	m, err := manifest.Open(c.Envelope, time.Now())
	return m, err == nil
}

// newQuietRequest returns a request that no download follows, and the context for it. The caller must call end.
func (r *Resolver) newQuietRequest(ctx context.Context, w names.What, peers []peer.AddrInfo) (_ context.Context, q *Request, end func()) {
	ctx, cancel := context.WithCancel(ctx)
	sources := r.Engine.NewSourceSet(report.NewMeter(nil, report.PhaseLocal), fetch.SourceOptions{})
	return ctx, r.NewRequest(w, Options{FindOptions: FindOptions{Peers: peers}}, sources), func() {
		cancel()
		sources.Close()
	}
}

func (q *Request) fillMissingMetadata(c *Candidate, name names.Name, kind names.Kind, e *node.Envelope) {
	c.Kind = cmp.Or(c.Kind, kind)
	if e != nil && (c.Name == "" || c.Name.Lookup() == name.Lookup()) {
		c.Envelope = *e
	}
	c.Name = cmp.Or(c.Name, name)
}

func (q *Request) fillCandidateFromSource(ctx context.Context, c *Candidate, s fetch.Source) (hasManifest bool, replicaKind names.Kind, err error) {
	ctx, cancel := patience.WithTimeout(ctx, manifest.AskMax)
	defer cancel()
	end, err := manifest.AskAndRecord(ctx, q.resolver.Node, q.sources.Table, peer.AddrInfo{ID: s.Peer()}, wire.MetaRequest{Op: wire.OpID, ID: c.ID.String()},
		func(m report.Manifest, e node.Envelope, how manifest.Provenance) error {
			if m.ID != c.ID {
				return &report.CorruptError{ID: c.ID, Reason: "it sent a manifest for other content"}
			}
			q.addMirrorsIfTrusted(m)
			if !hasManifest || m.Name.Lookup() == q.what.Name.Lookup() {
				q.fillMissingMetadata(c, m.Name, m.Kind, &e)
				hasManifest = true
				if m.Kind == names.KindFile {
					c.Hint = m.Size
				}
			}
			c.Scope = report.Both(c.Scope, how.Scope)
			return nil
		})
	// prefer the scope in the last line of the answer, because it also covers shares without a manifest
	if scope, err := end.Scope.Parse(); err == nil && scope != nil {
		c.Scope = scope
	}
	if err == nil && !hasManifest && c.Kind == "" { // drop a source whose manifest can't be read, because a directory could otherwise be saved as a file
		err = end.CheckUsable(s.Peer())
	}
	if bad, ok := errors.AsType[*report.CorruptError](err); ok {
		q.sources.Drop(s, bad)
		err = nil
	}
	return hasManifest, end.Kind, err
}
