package saving

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
	"golang.org/x/sync/errgroup"
)

// SealedSource is the encrypted file from which a single file is downloaded; see package seal.
type SealedSource struct {
	ID   content.ID // ID of the file data
	Head seal.Head
}

// unsealer is the fetch.Sink of a file that is downloaded from its encrypted file. It decrypts each chunk
// group when it arrives, and writes the plain bytes to the partial file. It hashes each chunk group of the plain
// file as soon as that is complete, so that the content ID is known at the end of the download.
//
// The plain bytes of a chunk group are a segment. A segment is 16 bytes shorter than a chunk group, so each
// chunk group of the plain file has parts of several segments.
type unsealer struct {
	partial  *partialFile
	size     int64 // of the plain file
	segments seal.Segments
	outboard *content.Outboard // of the plain file
	missing  []atomic.Int32    // for each chunk group of the plain file, how many segments with a part of it are missing
}

// downloadAndDecrypt downloads s.Sealed, and decrypts it into p. If the result is wrong, another program may have
// changed p in the meantime, so downloadAndDecrypt verifies p once more, and downloads the damaged parts again. If the
// result is still wrong, the owner has sealed other bytes, and p is useless.
func (s *File) downloadAndDecrypt(ctx context.Context, p *partialFile) error {
	head := s.Sealed.Head
	for range 2 {
		u := &unsealer{partial: p, size: s.Size, segments: head.Segments()}
		f := &fetch.Fetch{Sources: s.Job.Sources, Meter: report.NewMeter(nil, report.PhaseFetching), ID: s.Sealed.ID, Size: head.DataSize(), Sink: u}
		_, err := f.Run(ctx)
		if errors.Is(err, names.ErrBadListing) {
			return fmt.Errorf("%w: its size is not that in its keys", seal.ErrDamaged)
		}
		if err != nil {
			return err
		}
		if u.outboard.ID() == s.ID {
			if u.outboard.Groups() > 1 {
				s.outboard = u.outboard
			}
			return nil
		}
	}
	return errors.Join(fmt.Errorf("its encrypted copy has other bytes than its owner says: %w", report.ErrCorrupt), p.truncateToEmpty())
}

// segmentCount returns the number of segments that have bytes of a file, and not only padding.
func segmentCount(size int64) int64 { return (size + seal.SegmentLen - 1) / seal.SegmentLen }

// groupsInSegment yields the chunk groups of the plain file that have bytes of a segment.
func (u *unsealer) groupsInSegment(segment int64) func(yield func(group int64) bool) {
	return func(yield func(int64) bool) {
		start := segment * seal.SegmentLen
		end := min(start+seal.SegmentLen, u.size)
		for g := start / content.GroupSize; g*content.GroupSize < end && yield(g); g++ {
		}
	}
}

// allocateHashes allocates what is needed to hash the plain file. Call it only after the size was proved,
// because a false size could use up the memory.
func (u *unsealer) allocateHashes() {
	u.outboard = content.NewOutboard(u.size)
	u.missing = make([]atomic.Int32, u.outboard.Groups())
	for i := range segmentCount(u.size) {
		for g := range u.groupsInSegment(i) {
			u.missing[g].Add(1)
		}
	}
	if u.size == 0 {
		u.outboard.SetGroup(0, nil)
	}
}

// Admit implements fetch.Sink.
func (u *unsealer) Admit(int64) error { return u.partial.Admit(u.size) }

// Prepare implements fetch.Sink. Encrypting a segment again gives the same bytes, so the outboard of the
// encrypted file shows which segments an interrupted download has left in the partial file.
func (u *unsealer) Prepare(dataSize int64, o *content.Outboard) (*bitfield.Bitfield, error) {
	p := u.partial
	u.allocateHashes()
	have := bitfield.New(content.GroupCount(dataSize))
	if o != nil && (!p.fresh || p.written.Load() > 0) {
		p.meter.Begin(report.PhaseVerifying, u.size)
		found, err := p.findIntactParts(u.size, seal.SegmentLen, func(i int64, data []byte) bool {
			buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
			defer disk.GroupBuffers.Put(buf)
			return o.VerifyGroup(i, u.segments.Seal(buf[:0], data, i)) == nil
		})
		if err != nil {
			return nil, err
		}
		for i := found.NextSet(0); i < found.Len(); i = found.NextSet(i + 1) {
			have.Set(i)
		}
	}
	if err := p.checkSpaceForRest(u.size, have.Count()*seal.SegmentLen); err != nil {
		return nil, err
	}
	if err := disk.NoSpace(p.file.Truncate(u.size)); err != nil {
		return nil, err
	}
	p.meter.Begin(report.PhaseFetching, u.size)
	if err := u.hashExistingSegments(have); err != nil {
		return nil, err
	}
	for i := segmentCount(u.size); i < have.Len(); i++ {
		have.Set(i) // it has only padding
	}
	return have, nil
}

// hashExistingSegments hashes the segments that the partial file already has.
func (u *unsealer) hashExistingSegments(have *bitfield.Bitfield) error {
	var g errgroup.Group
	g.SetLimit(fetch.SmallWorkers())
	for i := have.NextSet(0); i < have.Len(); i = have.NextSet(i + 1) {
		if err := u.partial.downloadContext().Err(); err != nil {
			return errors.Join(err, g.Wait())
		}
		g.Go(func() error {
			u.partial.meter.Held(min(seal.SegmentLen, u.size-i*seal.SegmentLen))
			return u.hashCompletedGroups(i)
		})
	}
	return g.Wait()
}

// Write implements fetch.Sink.
func (u *unsealer) Write(index int64, data []byte) error {
	at := index * seal.SegmentLen
	if at >= u.size {
		return nil // it has only padding
	}
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	plain, err := u.segments.Open(buf[:0], data, index)
	if err != nil {
		return fmt.Errorf("%s: read its encrypted copy: %w", names.Escape(u.partial.name), err)
	}
	plain = plain[:min(int64(len(plain)), u.size-at)]
	if err := u.partial.writeAt(plain, at); err != nil {
		return err
	}
	u.partial.meter.Add(int64(len(plain)))
	return u.hashCompletedGroups(index)
}

// hashCompletedGroups hashes the chunk groups of the plain file that this segment has completed.
func (u *unsealer) hashCompletedGroups(segment int64) error {
	for g := range u.groupsInSegment(segment) {
		if u.missing[g].Add(-1) > 0 {
			continue
		}
		buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
		err := disk.ReadGroup(u.partial.file, u.size, g, buf)
		if err == nil {
			u.outboard.SetGroup(g, buf[:content.GroupLen(u.size, g)])
		}
		disk.GroupBuffers.Put(buf)
		if err != nil {
			return err
		}
	}
	return nil
}

// Reopen implements fetch.ReadableSink, so that other downloads of the encrypted file can copy from this one.
func (u *unsealer) Reopen() (fetch.GroupFile, error) {
	f, err := u.partial.Reopen()
	if err != nil {
		return nil, err
	}
	return resealingReader{f, u}, nil
}

// resealingReader presents the plain file as the encrypted one. Only whole chunk groups can be read from it.
type resealingReader struct {
	fetch.GroupFile
	unsealer *unsealer
}

// ReadAt implements io.ReaderAt.
func (r resealingReader) ReadAt(b []byte, at int64) (int, error) {
	index := at / content.GroupSize
	start := index * seal.SegmentLen
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	plain := buf[:max(0, min(seal.SegmentLen, r.unsealer.size-start))]
	if n, err := r.GroupFile.ReadAt(plain, start); n < len(plain) {
		return 0, err
	}
	return copy(b, r.unsealer.segments.Seal(b[:0], plain, index)), nil
}
