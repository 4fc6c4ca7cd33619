package raftlog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// The code in this file verifies raft-wal's segments before raft-wal opens them. raft-wal treats the first
// invalid frame as the end of an interrupted write. It does not check whether acknowledged entries follow,
// and it only verifies the last batch. It also leaves the data of an interrupted batch in the file, where a
// later recovery may misread the part that a shorter batch has not overwritten.
//
// A segment has a header of 32 bytes and then frames, little-endian and padded to 8 bytes. A frame has a type
// (1 entry, 2 index, 3 commit), three zeros, and a uint32. The uint32 is the length of the payload or, for a
// commit, the CRC-32C of all data since the last commit. A closed segment ends with an index, which is an
// array of uint32 offsets of its entries, and a commit.
//
// Source: raft-wal v0.4.1, segment/format.go.
const (
	segmentHeader = 32
	frameHeader   = 8

	frameEntry  = 1
	frameIndex  = 2
	frameCommit = 3

	segmentMagic = 0x58eb6b0d
)

// segmentInspection is the result of inspectSegments.
type segmentInspection struct {
	first, last uint64 // range of entries; 0 if there are none
	path        string // path of the last segment; "" if its file does not exist yet
	tail        tail
	info        types.SegmentInfo // the last segment's row in raft-wal's table
}

// tail describes the valid part of the last segment.
type tail struct {
	entries uint64
	end     int64  // end of the last complete batch
	index   uint64 // offset of the segment's index; 0 if the segment was not closed
	torn    bool   // an incomplete batch follows the valid part
}

// inspectSegments verifies all log entries in the segment files that raft-wal's table lists. If it fails, the result
// describes what was found before the error.
func inspectSegments(dir string, segments []types.SegmentInfo) (segmentInspection, error) {
	var f segmentInspection
	for i, info := range segments {
		if i > 0 && info.MinIndex != segments[i-1].MaxIndex+1 {
			return f, fmt.Errorf("a segment begins at %d after one that ends at %d", info.MinIndex, segments[i-1].MaxIndex)
		}
		path := filepath.Join(dir, segment.FileName(info))
		b, err := os.ReadFile(path)
		last := i == len(segments)-1
		switch {
		case last && errors.Is(err, fs.ErrNotExist): // the process crashed before it created the file
			f.info = info
			return f, nil
		case err != nil:
			return f, err
		}
		if !last {
			err = verifyClosedSegment(b, info)
			f.addRange(info.MinIndex, info.MaxIndex)
		} else {
			f.path = path
			f.info = info
			f.tail, err = verifyLastSegment(b, info)
			f.addRange(info.MinIndex, info.BaseIndex+f.tail.entries-1)
		}
		if err != nil {
			return f, fmt.Errorf("segment %s: %w", filepath.Base(path), err)
		}
	}
	return f, nil
}

func (i *segmentInspection) addRange(first, last uint64) {
	if last < first {
		return
	}
	i.first = cmp.Or(i.first, first)
	i.last = last
}

// verifyClosedSegment verifies a closed segment through its index, as raft-wal does.
func verifyClosedSegment(b []byte, info types.SegmentInfo) error {
	if err := checkHeader(b, info); err != nil {
		return err
	}
	for index := info.MinIndex; index <= info.MaxIndex; index++ {
		at := info.IndexStart + 4*(index-info.BaseIndex)
		if at+4 > uint64(len(b)) {
			return fmt.Errorf("the place of entry %d is behind the end", index)
		}
		offset := int(binary.LittleEndian.Uint32(b[at:]))
		kind, payload, ok := parseFrameAt(b, offset)
		if !ok || kind != frameEntry {
			return fmt.Errorf("entry %d is not where the index says", index)
		}
		if err := checkEntry(payload, index); err != nil {
			return err
		}
	}
	return nil
}

// verifyLastSegment verifies the last segment batch by batch, up to the first incomplete batch. If a later batch
// follows, the incomplete one was already acknowledged, so verifyLastSegment returns an error.
func verifyLastSegment(b []byte, info types.SegmentInfo) (tail, error) {
	var (
		t       tail
		pending [][]byte
		index   uint64 // offset of the segment's index
		begin   int    // start of the current batch
	)
	for at := segmentHeader; ; {
		kind, payload, ok := parseFrameAt(b, at)
		if !ok || (kind == frameCommit && crc32.Checksum(b[begin:at], castagnoli) != binary.LittleEndian.Uint32(b[at+4:])) {
			break
		}
		switch kind {
		case frameEntry:
			pending = append(pending, payload)
		case frameIndex:
			index = uint64(at + frameHeader)
		case frameCommit:
			for _, p := range pending {
				if err := checkEntry(p, info.BaseIndex+t.entries); err != nil {
					return t, err
				}
				t.entries++
			}
			begin = at + frameHeader
			t.end = int64(begin)
			t.index = index
			pending = nil
		}
		at += frameHeader + len(payload) + paddingAfter(len(payload))
	}
	if t.end > 0 {
		if err := checkHeader(b, info); err != nil {
			return t, err
		}
	}
	rest := b[t.end:]
	t.torn = bytes.Count(rest, []byte{0}) < len(rest) // much faster than trimming the zeros
	if t.torn {
		if later := findEntryAfterTornBatch(rest, info.BaseIndex+t.entries); later > 0 {
			return t, fmt.Errorf("entry %d is not readable, and entry %d, written after it was acknowledged, is there",
				info.BaseIndex+t.entries, later)
		}
	}
	return t, nil
}

// findEntryAfterTornBatch looks for a valid entry that follows an incomplete batch, and returns its log index, or 0 if
// there is none. The argument b begins with the incomplete batch, and next is the log index of its first
// entry.
func findEntryAfterTornBatch(b []byte, next uint64) (index uint64) {
	for at := 0; at+frameHeader < len(b); at += frameHeader {
		if b[at] != frameEntry {
			continue
		}
		_, payload, ok := parseFrameAt(b, at)
		if !ok {
			continue
		}
		e, err := decodeEntry(payload)
		if err != nil {
			continue
		}
		if place, err := verifyAndStripChecksum(&e); err == nil && e.Index > next+uint64(place) {
			return e.Index
		}
	}
	return 0
}

// parseFrameAt returns the type and payload of the frame at an offset. A commit has no payload. ok is false if
// there is no valid frame.
func parseFrameAt(b []byte, at int) (kind byte, payload []byte, ok bool) {
	if at > len(b)-frameHeader {
		return 0, nil, false
	}
	kind = b[at]
	switch kind {
	case frameCommit:
		return kind, nil, true
	case frameEntry, frameIndex:
		length := int64(binary.LittleEndian.Uint32(b[at+4:]))
		if length > int64(len(b)-at-frameHeader) {
			return 0, nil, false
		}
		start := at + frameHeader
		return kind, b[start : start+int(length)], true
	}
	return 0, nil, false
}

// paddingAfter returns the number of padding bytes after a payload of n bytes.
func paddingAfter(n int) int { return -n & (frameHeader - 1) }

func checkHeader(b []byte, info types.SegmentInfo) error {
	if len(b) < segmentHeader ||
		binary.LittleEndian.Uint64(b) != segmentMagic ||
		binary.LittleEndian.Uint64(b[8:]) != info.BaseIndex ||
		binary.LittleEndian.Uint64(b[16:]) != info.ID ||
		binary.LittleEndian.Uint64(b[24:]) != info.Codec {
		return errors.New("its header is not the one of this segment")
	}
	return nil
}

func checkEntry(payload []byte, index uint64) error {
	e, err := decodeEntry(payload)
	if err == nil {
		_, err = verifyAndStripChecksum(&e)
	}
	if err == nil && e.Index != index {
		err = fmt.Errorf("found entry %d in its place", e.Index)
	}
	if err != nil {
		return fmt.Errorf("entry %d: %w", index, err)
	}
	return nil
}

func decodeEntry(payload []byte) (e raft.Log, err error) {
	defer recoverPanicAsError(&err)
	err = new(wal.BinaryCodec).Decode(payload, &e)
	return e, err
}

// repairTail prepares the last segment for raft-wal after a crash. If another crash interrupts repairTail, the
// next Open completes the repair.
func (i *segmentInspection) repairTail(s *state) error {
	if i.tail.torn {
		if err := truncateFile(i.path, i.tail.end); err != nil {
			return err
		}
	}
	if i.tail.index == 0 {
		return nil
	}
	// The segment was closed, but its row in the table was not updated before the crash. raft-wal would open
	// it for writing and then refuse every write, so update the table here.
	table, _ := s.Load("")
	table.Segments = slices.Clone(table.Segments)
	closed := &table.Segments[len(table.Segments)-1]
	closed.MaxIndex = closed.BaseIndex + i.tail.entries - 1
	closed.IndexStart = i.tail.index
	closed.SealTime = time.Now()
	table.Segments = append(table.Segments, types.SegmentInfo{
		ID:         table.NextSegmentID,
		BaseIndex:  closed.MaxIndex + 1,
		MinIndex:   closed.MaxIndex + 1,
		Codec:      closed.Codec,
		CreateTime: time.Now(),
		SizeLimit:  closed.SizeLimit,
	})
	table.NextSegmentID++
	return s.CommitState(table)
}

// truncateFile truncates a file. This also frees the space that was allocated in advance, so the next write allocates
// it again.
func truncateFile(path string, end int64) error {
	file, err := osfile.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	err = file.Truncate(end)
	if err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}
