package reader

import (
	"context"
	"io"
	"iter"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// versionStall is how long a read of a Version waits for a member that has just said that it has it.
const versionStall = 30 * time.Second

// Version reads many files of one version of a pin, plain or sealed. It must be closed.
type Version struct {
	opener *Opener
	ctx    context.Context
	m      Resolved
	pinned report.Indexed
	plain  Plain // nil unless it is sealed
}

// OpenVersion returns a Version that can be used until ctx ends.
func (op *Opener) OpenVersion(ctx context.Context, e report.Indexed) (*Version, error) {
	v := &Version{opener: op, ctx: ctx, m: ResolvedFromIndex(e), pinned: e}
	if e.Sealed == nil {
		return v, nil
	}

	plain, err := op.OpenPlain(ctx, e.Sealed, e.Holders, Options{StallMax: versionStall})
	if err != nil {
		return nil, err
	}
	v.plain = plain
	return v, nil
}

func (v *Version) Close() {
	if v.plain != nil {
		v.plain.Close()
	}
}

// Entries yields the listing of a directory.
func (v *Version) Entries() iter.Seq2[VersionEntry, error] {
	if v.plain != nil {
		return v.plain.Entries()
	}
	return func(yield func(VersionEntry, error) bool) {
		for e, err := range v.opener.ReadResolved(v.ctx, v.m, Options{StallMax: versionStall}) {
			if !yield(VersionEntry{Entry: e}, err) {
				return
			}
		}
	}
}

// Attrs yields the attributes of a directory.
func (v *Version) Attrs() iter.Seq2[disk.Attrs, error] {
	if v.plain != nil {
		return disk.ReadAttrs(v.plain.Attrs())
	}

	return func(yield func(disk.Attrs, error) bool) {
		id := v.pinned.Original.Attrs
		if id.IsZero() {
			return
		}
		r, err := v.OpenFile(VersionEntry{Entry: names.Entry{ID: id, Kind: names.KindFile, Size: -1}})
		if err != nil {
			yield(disk.Attrs{}, err)
			return
		}
		defer r.Close()
		disk.ReadAttrs(io.LimitReader(r, listing.SizeMax))(yield)
	}
}

// OpenFile opens a result of Entries, or the version itself if that is a file.
func (v *Version) OpenFile(e VersionEntry) (io.ReadCloser, error) {
	if v.plain != nil {
		return io.NopCloser(v.plain.OpenFile(e)), nil
	}
	m := v.m
	if m.Kind == names.KindDir {
		m = m.Within(e.Entry)
	}
	return v.opener.openContent(v.ctx, m, Options{StallMax: versionStall})
}
