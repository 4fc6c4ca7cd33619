// Package gitfile reads as much of git's own files as is needed to tell a person's work from git's housekeeping.
//
// Source: gitformat-index(5) and gitrepository-layout(5) of git 2.39.
package gitfile

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"slices"
	"strconv"
	"time"
)

// ErrNoIndex is returned for a file that is no index of git.
var ErrNoIndex = errors.New("it is not an index of git")

// DigestStaged returns a digest of what an index stages: the paths with their modes, objects and flags. It leaves out the times and
// inodes, which git status updates, and the caches. The result is never 0. open opens a file beside the index.
func DigestStaged(file *os.File, open func(name string) (*os.File, error)) (uint64, error) {
	for _, idBytes := range []int{20, 32} { // only the configuration says whether the repository uses SHA-1 or SHA-256
		if x, ok := readIndex(file, idBytes); ok && (x.link == nil || x.addSharedIndex(idBytes, open)) {
			return x.digestEntries(), nil
		}
	}
	return 0, ErrNoIndex
}

// stagedFiles is what matters of an index.
type stagedFiles struct {
	entries []entry
	link    []byte // if the index is split: the extension that says how the entries change those of a shared index
}

// entry has the digests of a path, and of what is staged there.
type entry struct{ path, staged uint64 }

func digestBytes(parts ...[]byte) uint64 {
	sum := sha256.Sum256(slices.Concat(parts...))
	return binary.BigEndian.Uint64(sum[:])
}

// digestEntries does not depend on the order of the entries.
func (x *stagedFiles) digestEntries() (sum uint64) {
	for _, e := range x.entries {
		sum += digestBytes(binary.BigEndian.AppendUint64(nil, e.path), binary.BigEndian.AppendUint64(nil, e.staged))
	}
	return sum | 1
}

// addSharedIndex completes a split index. Its first entries replace some of the shared ones, whose paths they keep.
func (x *stagedFiles) addSharedIndex(idBytes int, open func(name string) (*os.File, error)) (ok bool) {
	if len(x.link) < idBytes {
		return false
	}
	file, err := open("sharedindex." + hex.EncodeToString(x.link[:idBytes]))
	if err != nil {
		return false
	}
	defer file.Close()
	shared, ok := readIndex(file, idBytes)
	deleted, rest := readBitmap(x.link[idBytes:], len(shared.entries))
	replaced, _ := readBitmap(rest, len(shared.entries))
	for i, e := range shared.entries {
		if replaced[i] && len(x.entries) > 0 {
			e.staged = x.entries[0].staged
			x.entries = x.entries[1:]
		}
		if !deleted[i] {
			x.entries = append(x.entries, e)
		}
	}
	return ok
}

// readBitmap returns the first n bits of a bitmap that is compressed with EWAH, and the data after it. Each marker word stands for
// a run of equal words, and says how many literal words follow. Source: git's Documentation/technical/bitmap-format.txt.
func readBitmap(data []byte, n int) (bits []bool, rest []byte) {
	bits = make([]bool, n)
	if len(data) < 12 || uint64(binary.BigEndian.Uint32(data[4:])) > uint64(len(data)-12)/8 {
		return bits, nil
	}
	end := 8 + 8*int(binary.BigEndian.Uint32(data[4:]))
	var at, literals uint64
	for words := range slices.Chunk(data[8:end], 8) {
		word := binary.BigEndian.Uint64(words)
		count := uint64(64)
		isLiteral := literals > 0
		if isLiteral {
			literals--
		} else {
			count = 64 * (word >> 1 & 0xffffffff)
			literals = word >> 33
		}
		for ; count > 0 && at < uint64(n); count, at = count-1, at+1 {
			bits[at] = word&1 != 0
			if isLiteral {
				word >>= 1
			}
		}
	}
	return bits, data[end+4:]
}

const (
	statBytes    = 40 // of the times, inode, mode, owner and size with which an entry begins
	modeAt       = 24
	flagExtended = 0x4000
	lengthMask   = 0xfff
	stageMask    = 0xb0 // in the first byte of the flags: the stage in a merge, and "assume unchanged"
	pathBytesMax = 64 << 10
	entriesMax   = 4 << 20
)

// indexReader reads an index without its checksum. After an error, it returns zeros.
type indexReader struct {
	in      *bufio.Reader
	failed  bool
	version uint32
	idBytes int
	path    []byte // of the last entry
}

func readIndex(file *os.File, idBytes int) (x stagedFiles, ok bool) {
	info, err := file.Stat()
	if err != nil {
		return x, false
	}
	r := &indexReader{in: bufio.NewReaderSize(io.NewSectionReader(file, 0, max(info.Size()-int64(idBytes), 0)), pathBytesMax), idBytes: idBytes}
	head := r.readBytes(12)
	r.version = binary.BigEndian.Uint32(head[4:])
	count := binary.BigEndian.Uint32(head[8:])
	if string(head[:4]) != "DIRC" || r.version < 2 || r.version > 4 || count > entriesMax {
		return x, false
	}
	for ; count > 0 && !r.failed; count-- {
		x.entries = append(x.entries, r.readEntry())
	}
	for _, err := r.in.Peek(1); err == nil && !r.failed; _, err = r.in.Peek(1) { // the extensions
		head := r.readBytes(8)
		if size := binary.BigEndian.Uint32(head[4:]); string(head[:4]) == "link" && size <= entriesMax {
			x.link = r.readBytes(int(size))
		} else if _, err := io.CopyN(io.Discard, r.in, int64(size)); err != nil {
			return x, false
		}
	}
	return x, !r.failed
}

func (r *indexReader) readBytes(n int) []byte {
	data := make([]byte, n)
	if _, err := io.ReadFull(r.in, data); err != nil {
		r.failed = true
	}
	return data
}

func (r *indexReader) readEntry() entry {
	fixed := r.readBytes(statBytes + r.idBytes + 2)
	flags := binary.BigEndian.Uint16(fixed[len(fixed)-2:])
	more := []byte{0, 0}
	length := len(fixed)
	if flags&flagExtended != 0 {
		more = r.readBytes(2)
		length += 2
	}
	kept := 0
	if r.version == 4 { // the path begins with a part of the one before it
		kept = len(r.path) - r.readNumber()
	}
	rest, err := r.in.ReadSlice(0)
	if err != nil || kept < 0 || kept+len(rest) > pathBytesMax || min(kept+len(rest)-1, lengthMask) != int(flags&lengthMask) {
		r.failed = true
		return entry{}
	}
	r.path = append(r.path[:kept], rest[:len(rest)-1]...)
	if r.version < 4 {
		r.readBytes(7 - (length+len(r.path))%8) // padding
	}
	return entry{digestBytes(r.path), digestBytes(fixed[modeAt:modeAt+4], fixed[statBytes:len(fixed)-2], []byte{byte(flags >> 8 & stageMask)}, more)}
}

// readNumber reads a number of variable length, as in git's varint.c.
func (r *indexReader) readNumber() int {
	for n := 0; n <= pathBytesMax; n = (n + 1) << 7 {
		b := r.readBytes(1)[0]
		n |= int(b & 0x7f)
		if b&0x80 == 0 {
			return n
		}
	}
	return 2 * pathBytesMax
}

// DateLog returns the time of the last entry of a reflog, or the zero time if it has none.
func DateLog(file io.ReaderAt, size int64) time.Time {
	tail := make([]byte, min(size, 16<<10))
	n, _ := file.ReadAt(tail, size-int64(len(tail))) // after an error, there is no entry in it
	tail = bytes.TrimSuffix(tail[:n], []byte("\n"))
	entry, _, _ := bytes.Cut(tail[bytes.LastIndexByte(tail, '\n')+1:], []byte("\t")) // OLD NEW NAME <MAIL> SECONDS ZONE
	fields := bytes.Fields(entry)
	if len(fields) < 5 {
		return time.Time{}
	}
	seconds, err := strconv.ParseUint(string(fields[len(fields)-2]), 10, 32)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(int64(seconds), 0)
}
