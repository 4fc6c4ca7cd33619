package replicas

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/replicas/patch"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// repairBases repairs the bases of a content that can't be opened, beginning with the plain file. So the versions on a replaced disk
// become a chain again, and never need their whole sizes together. After a failure, the content is repaired by itself.
func (s *scrubRun) repairBases(ctx context.Context, id content.ID) {
	if r, _, _ := s.store.Catalog.Replicas.GetStored(id); !r.IsPatch() {
		return
	}

	for range catalog.ChainMax {
		unusable := s.store.findUnusable(id)
		if unusable.IsZero() || unusable == id {
			return
		}
		r, ok, _ := s.store.Catalog.Replicas.GetStored(unusable)
		if !ok || s.scrubContent(ctx, catalog.Part{ID: unusable, PartRecord: catalog.PartRecord{There: true, Size: r.Size}}) != nil {
			return
		}
	}
}

// findUnusable returns the first content among id and its bases whose file can't be opened; zero: there is none.
func (s *Store) findUnusable(id content.ID) content.ID {
	c, err := s.openContent(id)
	if err == nil {
		c.Close()
	}
	if unusable, ok := errors.AsType[*unusableError](err); ok {
		return unusable.id
	}
	return content.ID{}
}

// replacePatch downloads the whole content of a patch that can't be opened, and then makes it a patch again. The old file stays
// until the download is complete.
func (s *scrubRun) replacePatch(ctx context.Context, p catalog.Part, o *content.Outboard) error {
	r, _, err := s.store.Catalog.Replicas.GetStored(p.ID)
	if err != nil {
		return err
	}
	download := func(to *os.File) error { return s.fetchWhole(ctx, p, o, to) }
	if err := s.store.rewrite(patch.Table{ID: p.ID, Size: p.Size}, download); err != nil {
		return err
	}

	if err := s.store.linkVersions(ctx, p.ID, r.Patch.Base, s.meter.Checked); err != nil && ctx.Err() == nil {
		s.store.Log.Warn("a repaired version is stored whole", "id", p.ID, "err", err)
	}
	return nil
}

func (s *scrubRun) fetchWhole(ctx context.Context, p catalog.Part, o *content.Outboard, to *os.File) error {
	none := bitfield.New(content.GroupCount(p.Size))
	if err := s.fetchGroups(ctx, p, o, none, to); err != nil {
		return err
	}
	if err := to.Sync(); err != nil {
		return err
	}

	disk.DropFromCache(to)
	if err := checkRepairedGroups(p, o, none, to); err != nil {
		return fmt.Errorf("read back %s: %w", to.Name(), err)
	}
	return nil
}

// checkContent reads a content and records its damage, unless ctx ends.
func (s *Store) checkContent(ctx context.Context, f catalog.StoredFile) {
	if ctx.Err() != nil {
		return
	}
	c, err := s.openContent(f.ID)
	if _, isUnusable := errors.AsType[*unusableError](err); isUnusable {
		s.recordDamage(f.ID, 0, err)
	}
	if err != nil {
		return
	}
	defer c.Close()

	c.dropFromCache()
	if good, err := s.verifyGroups(ctx, f.ID, f.Size, c); err == nil {
		s.recordDamageInChain(f.ID, good)
	}
}

// verifyGroups returns the chunk groups of data that can be read and are those of the content.
func (s *Store) verifyGroups(ctx context.Context, id content.ID, size int64, data io.ReaderAt) (*bitfield.Bitfield, error) {
	check := s.Catalog.NewGroupCheck(id, size)
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)

	good := bitfield.New(content.GroupCount(size))
	for i := range good.Len() {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if disk.ReadGroup(data, size, i, buf) != nil {
			continue
		}

		isRight, err := check.Matches(i, buf[:content.GroupLen(size, i)])
		if err != nil && !errors.Is(err, catalog.ErrNoOutboard) {
			return nil, err
		}
		if isRight {
			good.Set(i)
		}
	}
	return good, nil
}

// recordDamageInChain marks a content that has chunk groups outside of good, and the versions that share them.
func (s *Store) recordDamageInChain(id content.ID, good *bitfield.Bitfield) {
	if first := good.NextClear(0); first < good.Len() {
		s.recordDamage(id, first, ErrDamaged)
		s.checkOtherVersions(id, good)
	}
}

// checkOtherVersions reads the data that the other contents of a chain share with damaged chunk groups. So they do not count as
// intact until their own scrub.
func (s *Store) checkOtherVersions(id content.ID, good *bitfield.Bitfield) {
	chain, _ := s.Catalog.Replicas.Chain(id)
	own := slices.IndexFunc(chain, func(f catalog.StoredFile) bool { return f.ID == id })
	if len(chain) < 2 {
		return
	}
	var damaged patch.Spans
	for i := good.NextClear(0); i < good.Len() && len(damaged) < checkedGroupsMax; i = good.NextClear(i + 1) {
		damaged = append(damaged, patch.Span{At: i * content.GroupSize, From: i * content.GroupSize, Len: content.GroupSize})
	}

	for i, shared := own+1, damaged; i < len(chain); i++ {
		shared = s.readSpans(chain[i]).Through(shared)
		s.checkSpans(chain[i].ID, shared, func(span patch.Span) int64 { return span.At })
	}
	for i, shared := own, damaged; i > 0; i-- {
		shared = shared.Through(s.readSpans(chain[i]))
		s.checkSpans(chain[i-1].ID, shared, func(span patch.Span) int64 { return span.From })
	}
}

// checkedGroupsMax is how many damaged chunk groups checkOtherVersions follows.
const checkedGroupsMax = 64

// checkSpans reads some parts of a content, until it has recorded damage.
func (s *Store) checkSpans(id content.ID, spans patch.Spans, offsetOf func(patch.Span) int64) {
	f, err := s.Open(id)
	if err != nil {
		return
	}
	defer f.Content.Close()
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)

	isRead := map[int64]bool{}
	for _, span := range spans {
		at := offsetOf(span)
		for i := at / content.GroupSize; i*content.GroupSize < min(at+span.Len, f.Size); i++ {
			if !isRead[i] && f.ReadGroup(i, buf) != nil {
				return
			}
			isRead[i] = true
		}
	}
}
