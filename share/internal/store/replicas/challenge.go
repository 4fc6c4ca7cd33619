package replicas

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// challengeMax is the timeout of one Challenge. It is enough for a slow link, but too short for the other
// peer to download a large content first.
const challengeMax = 30 * time.Second

// Challenge asks p to prove that it has a content; see Library.Challenge of package share.
func (s *Store) Challenge(ctx context.Context, id content.ID, kind names.Kind, p peer.AddrInfo) error {
	whole := ctx
	ctx, cancel := context.WithTimeout(ctx, challengeMax)
	defer cancel()
	err := s.challengePeer(ctx, id, kind, p)
	if err != nil && whole.Err() != nil {
		return whole.Err()
	}
	if err != nil && !errors.Is(err, report.ErrUnproven) && !errors.Is(err, report.ErrUnreachable) {
		err = fmt.Errorf("%s: %w: %w", p.ID, report.ErrUnreachable, err)
	}
	return err
}

func (s *Store) challengePeer(ctx context.Context, id content.ID, kind names.Kind, p peer.AddrInfo) error {
	if err := s.Node.Connect(ctx, p); err != nil {
		return err
	}
	r, err := s.Engine.OpenRemote(ctx, p.ID, nil)
	if err != nil {
		return err
	}
	defer r.Close()
	c := &challengeRun{store: s, of: r}
	if kind != names.KindDir {
		_, err := c.challengeGroup(ctx, id, -1)
		return err
	}
	return c.challengeDir(ctx, id)
}

type challengeRun struct {
	store *Store
	of    *fetch.Remote
}

// challengeDir requests a chunk group of one of the files in a directory, or of its listing. Larger files are
// more likely to be chosen, so that all bytes are equally likely.
func (c *challengeRun) challengeDir(ctx context.Context, id content.ID) error {
	parts, err := c.sampleReplicaFiles(id)
	if err != nil {
		return err
	}
	if len(parts) == 0 {
		// This peer has no replica, so it requests a random part of the listing, and chooses one of the files
		// in this part.
		data, err := c.challengeGroup(ctx, id, -1)
		if err != nil {
			return err
		}
		parts = parseListingPart(data)
		if len(parts) == 0 {
			return nil
		}
	}
	for len(parts) > 0 {
		p := pickWeightedRandomFile(parts)
		_, err = c.challengeGroup(ctx, p.ID, p.Size)
		if !errors.Is(err, report.ErrUnproven) || !c.store.selectAttrs(ctx, id, p.ID)[p.ID] {
			break
		}
		parts = slices.DeleteFunc(parts, func(other catalog.Part) bool { return other == p })
	}
	return err
}

// challengePartsMax is the maximum number of files from which a challenge chooses one. These files are
// consecutive in the catalog, beginning at a random ID.
const challengePartsMax = 4096

// sampleReplicaFiles returns some files of a directory from this peer's replica; nil if the store has no complete
// replica.
func (c *challengeRun) sampleReplicaFiles(id content.ID) ([]catalog.Part, error) {
	r, ok, err := c.store.Catalog.Replicas.Get(id)
	if err != nil || !ok || r.Stage != catalog.ReplicaComplete || r.Adopted {
		return nil, err
	}
	var from content.ID
	for i := range from {
		from[i] = byte(rand.Uint32())
	}
	var parts []catalog.Part
	for _, start := range []content.ID{from, {}} { // read the parts after the random ID, and then those before it
		for p, err := range c.store.Catalog.Replicas.PartsFrom(id, start) {
			if err != nil {
				return nil, err
			}
			if len(parts) == challengePartsMax || (start != from && bytes.Compare(p.ID[:], from[:]) >= 0) {
				return parts, nil
			}
			parts = append(parts, p)
		}
	}
	return parts, nil
}

// parseListingPart returns the files in data, which is a part of a listing. It skips incomplete lines.
func parseListingPart(data []byte) (parts []catalog.Part) {
	for line := range bytes.Lines(data) {
		if e, err := names.ParseEntry(line); err == nil && e.Kind == names.KindFile {
			parts = append(parts, catalog.Part{ID: e.ID, PartRecord: catalog.PartRecord{Size: e.Size}})
		}
	}
	return parts
}

// pickWeightedRandomFile chooses a part at random, weighted by the number of chunk groups.
func pickWeightedRandomFile(parts []catalog.Part) catalog.Part {
	var groups int64
	for _, p := range parts {
		groups += content.GroupCount(p.Size)
	}
	at := rand.Int64N(groups)
	for _, p := range parts {
		at -= content.GroupCount(p.Size)
		if at < 0 {
			return p
		}
	}
	return parts[0]
}

// challengeGroup requests a random chunk group of a content, verifies it, and returns it. size is -1 if unknown.
func (c *challengeRun) challengeGroup(ctx context.Context, id content.ID, size int64) ([]byte, error) {
	f := &fetch.Fetch{ID: id, Size: size}
	o, err := c.loadOrFetchOutboard(ctx, f)
	if err != nil {
		return nil, c.wrapUnproven(err)
	}
	index := rand.Int64N(content.GroupCount(f.Size))
	var got []byte
	err = c.of.Span(ctx, id, f.Size, content.Span{First: index, Count: 1}, func(index int64, data []byte) error {
		got = bytes.Clone(data)
		return f.Verify(o, c.of, index, data)
	})
	return got, c.wrapUnproven(err)
}

// loadOrFetchOutboard returns the outboard (the hash tree) of f.ID, from the catalog or from the peer, and sets
// f.Size. If the peer reports a wrong size, the verification of the outboard or of the last chunk group
// fails.
func (c *challengeRun) loadOrFetchOutboard(ctx context.Context, f *fetch.Fetch) (*content.Outboard, error) {
	if s, ok, err := c.store.Catalog.Replicas.GetStored(f.ID); err != nil {
		return nil, err
	} else if ok {
		f.Size = s.Size
		if content.GroupCount(s.Size) == 1 {
			return nil, nil
		}
		o, err := c.store.Catalog.Outboard(f.ID, s.Size)
		if err != nil || (o != nil && o.Verify(f.ID) == nil) {
			return o, err
		}
	}
	if f.Size < 0 {
		size, err := c.of.Size(ctx, f.ID)
		if err != nil {
			return nil, err
		}
		f.Size = size
	}
	if f.Size > fetch.SizeMax {
		return nil, f.CorruptError(c.of, "its given size is impossibly large")
	}
	if content.GroupCount(f.Size) == 1 {
		return nil, nil
	}
	return f.FetchOutboard(ctx, c.of, f.Size)
}

// wrapUnproven wraps err in ErrUnproven if err means that the peer gave a wrong answer.
func (c *challengeRun) wrapUnproven(err error) error {
	if err == nil || errors.Is(err, fetch.ErrBusy) {
		return err
	}
	if errors.Is(err, fetch.ErrNotHeld) || errors.Is(err, report.ErrCorrupt) || errors.Is(err, report.ErrRefused) || errors.Is(err, fetch.ErrAnswered) {
		return fmt.Errorf("%s: %w: %w", c.of.Peer(), report.ErrUnproven, err)
	}
	return err
}

// Prove checks whether this peer has a replica; see Library.ProveHeld of package share.
func (s *Store) Prove(ctx context.Context, id content.ID) error {
	r, ok, err := s.Catalog.Replicas.Get(id)
	switch {
	case err != nil:
		return err
	case !ok || r.Stage != catalog.ReplicaComplete || (r.Adopted && !s.Shares.Exists(id, r.Kind)):
		return fmt.Errorf("%s: %w", id, report.ErrUnproven)
	case r.Adopted:
		return nil
	}
	if err := s.checkMounted(); err != nil {
		return fmt.Errorf("%s: %w: %w", id, report.ErrUnproven, err)
	}
	parts, err := (&challengeRun{store: s}).sampleReplicaFiles(id)
	if err != nil {
		return err
	}
	for _, p := range parts {
		if err := ctx.Err(); err != nil {
			return err
		}
		if !s.isOnDisk(p.ID) {
			s.recordDamage(p.ID, 0, ErrDamaged)
			return fmt.Errorf("%s: %w", id, report.ErrUnproven)
		}
	}
	if len(parts) == 0 {
		return fmt.Errorf("%s: %w", id, report.ErrUnproven)
	}
	p := pickWeightedRandomFile(parts)
	h, err := s.Open(p.ID)
	if err == nil {
		defer h.Content.Close()
		buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
		defer disk.GroupBuffers.Put(buf)
		err = h.ReadGroup(rand.Int64N(content.GroupCount(p.Size)), buf)
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %w", id, report.ErrUnproven, err)
	}
	return nil
}

// FindMissing marks replicas with missing files as damaged; see Library.FindMissing of package share.
func (s *Store) FindMissing(ctx context.Context) error {
	if err := s.checkMounted(); err != nil {
		return err
	}
	for at, err := range s.Catalog.Replicas.AllStored() {
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if !s.isOnDisk(at.ID) {
			s.recordDamage(at.ID, 0, ErrDamaged)
		}
	}
	return nil
}
