package gateway

import (
	"encoding/binary"
	"hash"
	"hash/crc32"
	"io"
	"math"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// archiver writes a ZIP archive as a stream, so the checksum of a file follows its data. Java, Android and funzip
// also read an archive as a stream, and support this order only if the data marks its own end. Files are therefore
// written as deflate blocks, but without compression, because most large files are already compressed. This
// way the length of the archive is known in advance, and equal content produces equal archives.
//
// It does not use package archive/zip, because that writes a 64-bit offset for each file above 4 GiB even if
// the offset fits into 32 bits, and 7-Zip reports such an archive as damaged.
//
// Source: PKWARE's APPNOTE.TXT, section 4.3.
type archiver struct {
	to      io.Writer
	size    uint64 // bytes written so far
	central []byte // the archive's central directory; close() writes it
	entries uint64
	buf     []byte // one deflate block with its header
}

const (
	// storedMax is the maximum size of the data in an uncompressed deflate block, and storedHead the size of
	// its header. Source: RFC 1951, section 3.2.4.
	storedMax  = 1<<16 - 1
	storedHead = 5
	// zipVersion is the format version that readers must support, and zip64Version the version for entries
	// with 64-bit sizes or offsets.
	zipVersion   = 20
	zip64Version = 45
	zipDeflated  = 8
)

var little = binary.LittleEndian

func newArchiver(to io.Writer) *archiver {
	return &archiver{to: to, buf: make([]byte, storedHead+storedMax)}
}

func (a *archiver) write(b []byte) error {
	n, err := a.to.Write(b)
	a.size += uint64(n)
	return err
}

// addEntry adds an entry. For a file it calls data(length), which must write length bytes and return the checksum
// of the file.
func (a *archiver) addEntry(p archiveEntry, data func(length uint64) (sum uint32, err error)) error {
	name := p.name
	mode := uint32(0o100644) << 16
	var flags, method uint16
	var size, length uint64
	switch {
	case p.entry.Kind != share.KindDir:
		size = uint64(p.entry.Size)
		length = size + storedHead*max(1, (size+storedMax-1)/storedMax)
		flags, method = 1<<3, zipDeflated // the checksum follows the data
		if p.entry.Executable {
			mode = 0o100755 << 16
		}
	case name == "":
		return nil
	default:
		name += "/"
		mode = 0o40755<<16 | 0x10
	}
	if strings.ContainsFunc(name, func(r rune) bool { return r > '~' }) {
		flags |= 1 << 11 // the name is UTF-8
	}
	date, clock := dosTime(p.time)
	both := []byte{zipVersion, 0}
	if size > math.MaxUint32 || length > math.MaxUint32 {
		both[0] = zip64Version
	}
	for _, v := range []uint16{flags, method, clock, date} {
		both = little.AppendUint16(both, v)
	}
	var extra []byte
	if unix := p.time.Unix(); !p.time.IsZero() && int64(int32(unix)) == unix {
		extra = little.AppendUint32([]byte{'U', 'T', 5, 0, 1}, uint32(unix)) // the modification time in UTC, because the other time field is local
	}
	offset := a.size
	head := append([]byte("PK\x03\x04"), both...)
	head = append(head, make([]byte, 12)...) // zeros for the checksum and the sizes, which follow the data of a file
	head = little.AppendUint16(head, uint16(len(name)))
	head = little.AppendUint16(head, uint16(len(extra)))
	if err := a.write(append(append(head, name...), extra...)); err != nil {
		return err
	}
	var sum uint32
	if method == zipDeflated {
		var err error
		sum, err = data(length)
		if err != nil {
			return err
		}
		foot := little.AppendUint32([]byte("PK\x07\x08"), sum)
		for _, v := range []uint64{length, size} {
			if both[0] == zip64Version {
				foot = little.AppendUint64(foot, v)
			} else {
				foot = little.AppendUint32(foot, uint32(v))
			}
		}
		if err := a.write(foot); err != nil {
			return err
		}
	}

	// The extra field contains only the values that do not fit into their 32-bit fields.
	var wide []byte
	short := func(v uint64) uint32 {
		if v >= math.MaxUint32 {
			wide = little.AppendUint64(wide, v)
			return math.MaxUint32
		}
		return uint32(v)
	}
	size32, length32, offset32 := short(size), short(length), short(offset) // the extra field needs the values in this order
	if len(wide) > 0 {
		both[0] = zip64Version
		extra = append(little.AppendUint16(append(extra, 1, 0), uint16(len(wide))), wide...)
	}
	c := append(append(a.central, "PK\x01\x02\x00\x03"...), both...) // created on Unix, so that readers use the file mode
	for _, v := range []uint32{sum, length32, size32} {
		c = little.AppendUint32(c, v)
	}
	c = little.AppendUint16(c, uint16(len(name)))
	c = little.AppendUint16(c, uint16(len(extra)))
	c = append(c, make([]byte, 6)...) // zero: length of the comment, disk number, internal attributes
	c = little.AppendUint32(c, mode&^(uint32(p.deny)<<16))
	c = little.AppendUint32(c, offset32)
	a.central = append(append(c, name...), extra...)
	a.entries++
	return nil
}

// addFile adds a file, which must have the size p.entry.Size.
func (a *archiver) addFile(p archiveEntry, from io.Reader) error {
	return a.addEntry(p, func(uint64) (sum uint32, err error) {
		for left := p.entry.Size; ; {
			n := min(left, storedMax)
			left -= n
			block := a.buf[:storedHead+n]
			block[0] = 0
			if left == 0 {
				block[0] = 1 // last block
			}
			little.PutUint16(block[1:], uint16(n))
			little.PutUint16(block[3:], ^uint16(n))
			if _, err := io.ReadFull(from, block[storedHead:]); err != nil {
				return 0, err
			}
			sum = crc32.Update(sum, crc32.IEEETable, block[storedHead:])
			if err := a.write(block); err != nil || left == 0 {
				return sum, err
			}
		}
	})
}

// addWithoutData adds an entry without its file data, so that a first pass can compute the length and a hash of the
// archive. Equal archives have equal hashes. Create the archiver with newArchiver(h), so that the headers
// are hashed, too.
func (a *archiver) addWithoutData(p archiveEntry, h hash.Hash) error {
	return a.addEntry(p, func(length uint64) (uint32, error) {
		h.Write(p.entry.ID[:])
		a.size += length
		return 0, nil
	})
}

// close writes the central directory.
func (a *archiver) close() error {
	start := a.size
	length := uint64(len(a.central))
	end := a.central
	entries := uint16(min(a.entries, math.MaxUint16))
	if entries == math.MaxUint16 || length >= math.MaxUint32 || start >= math.MaxUint32 {
		end = little.AppendUint64(append(end, "PK\x06\x06"...), 44) // length of the rest of this record
		end = append(end, zip64Version, 0, zip64Version, 0, 0, 0, 0, 0, 0, 0, 0, 0)
		for _, v := range []uint64{a.entries, a.entries, length, start} {
			end = little.AppendUint64(end, v)
		}
		end = append(end, "PK\x06\x07\x00\x00\x00\x00"...)
		end = append(little.AppendUint64(end, start+length), 1, 0, 0, 0)
		entries = math.MaxUint16
		length = math.MaxUint32
		start = math.MaxUint32
	}
	end = append(end, "PK\x05\x06\x00\x00\x00\x00"...)
	end = little.AppendUint16(end, entries)
	end = little.AppendUint16(end, entries)
	end = little.AppendUint32(end, uint32(length))
	end = little.AppendUint32(end, uint32(start))
	return a.write(append(end, 0, 0))
}

// dosTime converts t to the format of ZIP, in local time. The format supports the years 1980 to 2107; an
// unknown time becomes the start of 1980.
func dosTime(t time.Time) (date, clock uint16) {
	t = t.Local()
	switch {
	case t.Year() < 1980:
		t = time.Date(1980, 1, 1, 0, 0, 0, 0, time.Local)
	case t.Year() > 2107:
		t = time.Date(2107, 12, 31, 23, 59, 58, 0, time.Local)
	}
	return uint16((t.Year()-1980)<<9 | int(t.Month())<<5 | t.Day()), uint16(t.Hour()<<11 | t.Minute()<<5 | t.Second()/2)
}

// skipWriter discards the bytes before an offset, and writes the others.
type skipWriter struct {
	to   io.Writer
	skip int64 // number of bytes that are still to be discarded
}

func (s *skipWriter) Write(b []byte) (int, error) {
	drop := min(s.skip, int64(len(b)))
	s.skip -= drop
	if drop == int64(len(b)) {
		return len(b), nil
	}
	n, err := s.to.Write(b[drop:])
	return int(drop) + n, err
}
