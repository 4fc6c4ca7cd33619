// Package gitfile reads as much of git's own files as is needed to tell a person's work from git's housekeeping.
//
// Source: gitformat-index(5) and gitrepository-layout(5) of git 2.39.
package gitfile

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"strconv"
	"time"
)

// ErrNoIndex is returned for a file that is no index of git.
var ErrNoIndex = errors.New("it is not an index of git")

// DigestStaged returns a digest of what an index stages: the paths with their modes, objects and flags. It leaves out the times and
// inodes, which git status updates, and the caches. The result is never 0.
func DigestStaged(file io.ReaderAt, size int64) (uint64, error) {
	for _, idBytes := range []int{20, 32} { // only the configuration says whether the repository uses SHA-1 or SHA-256
		if digest, ok := digestIndex(io.NewSectionReader(file, 0, max(size-int64(idBytes), 0)), idBytes); ok {
			return digest | 1, nil
		}
	}
	return 0, ErrNoIndex
}

const (
	statBytes    = 40 // of the times, inode, mode, owner and size with which an entry begins
	modeAt       = 24
	flagExtended = 0x4000
	lengthMask   = 0xfff
	pathBytesMax = 64 << 10
)

// indexReader reads an index without its checksum. After an error, it returns zeros.
type indexReader struct {
	in      *bufio.Reader
	failed  bool
	version uint32
	idBytes int
	path    []byte // of the last entry
}

func digestIndex(file io.Reader, idBytes int) (digest uint64, ok bool) {
	r := &indexReader{in: bufio.NewReaderSize(file, pathBytesMax), idBytes: idBytes}
	head := r.readBytes(12)
	if r.version = binary.BigEndian.Uint32(head[4:]); string(head[:4]) != "DIRC" || r.version < 2 || r.version > 4 {
		return 0, false
	}
	sum := sha256.New()
	for count := binary.BigEndian.Uint32(head[8:]); count > 0 && !r.failed; count-- {
		sum.Write(r.readEntry())
	}
	for _, err := r.in.Peek(1); err == nil && !r.failed; _, err = r.in.Peek(1) {
		head, into := r.readBytes(8), io.Discard
		if head[0] < 'A' || head[0] > 'Z' { // git may drop only the other extensions, so this one has a meaning
			into = sum
		}
		if _, err := io.CopyN(into, r.in, int64(binary.BigEndian.Uint32(head[4:]))); err != nil {
			return 0, false
		}
	}
	return binary.BigEndian.Uint64(sum.Sum(nil)), !r.failed
}

func (r *indexReader) readBytes(n int) []byte {
	data := make([]byte, n)
	if _, err := io.ReadFull(r.in, data); err != nil {
		r.failed = true
	}
	return data
}

// readEntry returns the mode, object, flags and path of the next entry, in a form that is the same in all versions.
func (r *indexReader) readEntry() []byte {
	fixed := r.readBytes(statBytes + r.idBytes + 2)
	flags, more, length := binary.BigEndian.Uint16(fixed[len(fixed)-2:]), []byte{0, 0}, len(fixed)
	if flags&flagExtended != 0 {
		more, length = r.readBytes(2), length+2
	}
	kept := 0
	if r.version == 4 { // the path begins with a part of the one before it
		kept = len(r.path) - r.readNumber()
	}
	rest, err := r.in.ReadSlice(0)
	if err != nil || kept < 0 || kept+len(rest) > pathBytesMax || min(kept+len(rest)-1, lengthMask) != int(flags&lengthMask) {
		r.failed = true
		return nil
	}
	if r.path = append(r.path[:kept], rest[:len(rest)-1]...); r.version < 4 {
		r.readBytes(7 - (length+len(r.path))%8) // padding
	}
	return bytes.Join([][]byte{fixed[modeAt : modeAt+4], fixed[statBytes:], more, r.path, {0}}, nil)
}

// readNumber reads a number of variable length, as in git's varint.c.
func (r *indexReader) readNumber() int {
	for n := 0; n <= pathBytesMax; n = (n + 1) << 7 {
		b := r.readBytes(1)[0]
		if n |= int(b & 0x7f); b&0x80 == 0 {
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
