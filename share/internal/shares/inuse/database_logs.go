package inuse

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"slices"
)

// The layout of the logs. All numbers have 4 bytes. Source: sqlite.org/fileformat.html, sections 3 and 4.
const (
	walHeaderLen   = 32 // magic, version, page size, sequence number, two salts, two checksums
	frameHeaderLen = 24 // page number, number of pages in the database if this frame commits, two salts, two checksums
	undoHeaderLen  = 28 // two numbers of magic, number of records, nonce, number of pages before the transaction, sector size, page size

	undoMagic = "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7"
)

var (
	// errNoLog means that SQLite ignores a log, because its header is not valid.
	errNoLog = errors.New("the log has no valid header")

	// errSuperJournal means that another file decides whether the transaction of a journal was committed.
	errSuperJournal = errors.New("the transaction changes several databases")
)

// loggedPages are the pages of a log that replace those of its database.
type loggedPages struct {
	pageSize int64
	count    int64           // of all pages in the database; -1 if the log does not change it
	offsets  map[int64]int64 // in the log, by the number of the page, from 1 to count
}

// listCommittedPages returns the last committed version of each page in a write-ahead log, or errNoLog. With verify, the log ends at
// the first wrong checksum, as it does for SQLite.
func listCommittedPages(log *io.SectionReader, verify bool) (loggedPages, error) {
	header := make([]byte, walHeaderLen)
	if ok, err := readWhole(log, header, 0); err != nil {
		return loggedPages{}, err
	} else if !ok || !isWALHeader(header, verify) {
		return loggedPages{}, errNoLog
	}

	pages := loggedPages{pageSize: readNumber(header, 8), count: -1, offsets: map[int64]int64{}}
	pending := map[int64]int64{}
	sum := newWALChecksum(header)
	frame := make([]byte, frameHeaderLen)
	if verify {
		frame = make([]byte, frameHeaderLen+pages.pageSize)
	}

	for offset := int64(walHeaderLen); ; offset += frameHeaderLen + pages.pageSize {
		ok, err := readWhole(log, frame, offset)
		ok = ok && readNumber(frame, 0) > 0 && bytes.Equal(frame[8:16], header[16:24])
		if ok && verify {
			sum.add(frame[:8])
			sum.add(frame[frameHeaderLen:])
			ok = sum.equals(frame[16:])
		}
		if !ok {
			maps.DeleteFunc(pages.offsets, func(number, _ int64) bool { return number > pages.count })
			return pages, err
		}

		pending[readNumber(frame, 0)] = offset + frameHeaderLen
		if count := readNumber(frame, 4); count > 0 {
			maps.Copy(pages.offsets, pending)
			pending = map[int64]int64{}
			pages.count = count
		}
	}
}

func isWALHeader(header []byte, verify bool) bool {
	if len(header) < walHeaderLen || !slices.Contains(logMagics[walSuffix], string(header[:4])) || !isPageSize(readNumber(header, 8)) {
		return false
	}
	return !verify || newWALChecksum(header).equals(header[24:])
}

// walChecksum is the running checksum of a write-ahead log.
type walChecksum struct {
	isBigEndian bool
	a, b        uint32
}

// newWALChecksum returns the checksum that the header of a log should have.
func newWALChecksum(header []byte) *walChecksum {
	sum := &walChecksum{isBigEndian: header[3]&1 == 1}
	sum.add(header[:24])
	return sum
}

func (s *walChecksum) add(data []byte) {
	a, b := s.a, s.b
	for ; len(data) >= 8; data = data[8:] {
		first, second := binary.LittleEndian.Uint32(data), binary.LittleEndian.Uint32(data[4:])
		if s.isBigEndian {
			first, second = binary.BigEndian.Uint32(data), binary.BigEndian.Uint32(data[4:])
		}
		a += first + b
		b += second + a
	}
	s.a, s.b = a, b
}

func (s *walChecksum) equals(stored []byte) bool {
	return binary.BigEndian.Uint32(stored) == s.a && binary.BigEndian.Uint32(stored[4:]) == s.b
}

// listOriginalPages returns the pages that undo the transaction of a rollback journal, or errNoLog, or errSuperJournal.
// A journal consists of segments. Each begins with a header, at a multiple of the sector size.
func listOriginalPages(log *io.SectionReader) (loggedPages, error) {
	header := make([]byte, undoHeaderLen)
	if ok, err := readWhole(log, header, 0); err != nil {
		return loggedPages{}, err
	} else if !ok || !isUndoHeader(header) {
		return loggedPages{}, errNoLog
	}

	end := make([]byte, len(undoMagic))
	if _, err := readWhole(log, end, log.Size()-int64(len(end))); err != nil {
		return loggedPages{}, err
	}
	if string(end) == undoMagic {
		return loggedPages{}, errSuperJournal
	}

	pages := loggedPages{pageSize: readNumber(header, 24), count: readNumber(header, 16), offsets: map[int64]int64{}}
	sectorSize := readNumber(header, 20)
	record := make([]byte, 4+pages.pageSize+4) // page number, page, checksum

	for offset := int64(0); ; offset = (offset + sectorSize - 1) / sectorSize * sectorSize {
		if ok, err := readWhole(log, header, offset); !ok || !bytes.HasPrefix(header, []byte(undoMagic)) {
			return pages, err
		}
		offset += sectorSize

		for range readNumber(header, 8) { // the largest number means all records up to the end
			if ok, err := readWhole(log, record, offset); !ok || !isUndoRecord(record, readNumber(header, 12)) {
				return pages, err
			}
			if number := readNumber(record, 0); number <= pages.count {
				pages.offsets[number] = offset + 4
			}
			offset += int64(len(record))
		}
	}
}

// isUndoHeader reports whether a journal begins with a complete header. SQLite writes it before it changes the database.
func isUndoHeader(header []byte) bool {
	if len(header) < undoHeaderLen || !bytes.HasPrefix(header, []byte(undoMagic)) {
		return false
	}
	return isPowerOfTwo(readNumber(header, 20), 32, pageSizeMax) && isPageSize(readNumber(header, 24))
}

func isUndoRecord(record []byte, nonce int64) bool {
	page := record[4 : len(record)-4]
	sum := uint32(nonce)
	for i := len(page) - 200; i > 0; i -= 200 {
		sum += uint32(page[i])
	}
	return readNumber(record, 0) > 0 && readNumber(record, len(record)-4) == int64(sum)
}

func isPageSize(size int64) bool { return isPowerOfTwo(size, pageSizeMin, pageSizeMax) }

func isPowerOfTwo(n, least, most int64) bool { return least <= n && n <= most && n&(n-1) == 0 }

func readNumber(data []byte, at int) int64 { return int64(binary.BigEndian.Uint32(data[at:])) }

// readWhole fills data, or returns false. The end of the file is no error.
func readWhole(file io.ReaderAt, data []byte, offset int64) (bool, error) {
	n, err := file.ReadAt(data, offset)
	if err == io.EOF {
		err = nil
	}
	return n == len(data), err
}
