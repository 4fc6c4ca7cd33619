package seal

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/crypto/chacha20poly1305"
)

// ErrDamaged is returned for sealed bytes that were changed or cut short, or that belong to another key.
var ErrDamaged = errors.New("encrypted data is damaged")

// ReaderAt decrypts parts of the file data. It is safe for concurrent use.
type ReaderAt struct {
	r        io.ReaderAt
	segments Segments

	mu   sync.Mutex // guards idle
	idle []*segment // buffers that no ReadAt uses, the last used one last
}

// segment is a buffer for one segment.
type segment struct {
	index int64  // number of the segment in plain; -1: none
	plain []byte // its plain bytes; a part of buf
	buf   []byte // space for a sealed segment
}

// idleMax is the maximum number of idle buffers. Each buffer keeps its plain bytes. So up to idleMax sequential readers decrypt
// each segment only once, even with short reads.
const idleMax = 4

// NewReaderAt returns a ReaderAt for data of this size. It reads nothing. A size that was cut short is only
// noticed when the last segment is read; [Head.Open] notices it at once.
func NewReaderAt(r io.ReaderAt, size int64, k Key) (*ReaderAt, error) {
	if err := content.CheckSize(size); err != nil {
		return nil, err
	}
	count := content.GroupCount(size)
	if content.GroupLen(size, count-1) <= chacha20poly1305.Overhead {
		return nil, fmt.Errorf("%w: it has %d bytes", ErrDamaged, size)
	}
	return &ReaderAt{r: r, segments: Segments{k.dataCipher(), size - count*chacha20poly1305.Overhead, count}}, nil
}

// Size returns the number of plain bytes, including the padding.
func (r *ReaderAt) Size() int64 { return r.segments.plain }

// ReadAt implements [io.ReaderAt]. For a segment that can't be decrypted, its error matches ErrDamaged.
func (r *ReaderAt) ReadAt(p []byte, offset int64) (n int, err error) {
	if offset < 0 {
		return 0, errors.New("seal: negative offset")
	}
	for n < len(p) && offset < r.Size() {
		index := offset / SegmentLen
		skip := int(offset % SegmentLen)
		length := r.segments.plainLen(index)
		var got int
		if skip == 0 && len(p)-n >= length {
			got = length
			err = r.readWholeSegment(p[n:n:n+length], index)
		} else {
			got, err = r.readPartOfSegment(p[n:], index, skip)
		}
		if err != nil {
			return n, err
		}
		n += got
		offset += int64(got)
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// readWholeSegment decrypts a segment directly into the capacity of dst.
func (r *ReaderAt) readWholeSegment(dst []byte, index int64) error {
	s := r.takeBuffer(-1)
	defer r.putBuffer(s)
	s.index = -1
	_, err := r.readAndDecryptSegment(s, dst, index)
	return err
}

func (r *ReaderAt) readPartOfSegment(p []byte, index int64, skip int) (int, error) {
	s := r.takeBuffer(index)
	defer r.putBuffer(s)
	if s.index != index {
		s.index = -1
		plain, err := r.readAndDecryptSegment(s, s.buf[:0], index)
		if err != nil {
			return 0, err
		}
		s.index = index
		s.plain = plain
	}
	return copy(p, s.plain[skip:]), nil
}

// readAndDecryptSegment reads a segment into s.buf, and appends its plain bytes to dst.
func (r *ReaderAt) readAndDecryptSegment(s *segment, dst []byte, index int64) ([]byte, error) {
	sealed := s.buf[:r.segments.plainLen(index)+chacha20poly1305.Overhead]
	n, err := r.r.ReadAt(sealed, index*sealedLen)
	if n < len(sealed) {
		if err == nil || errors.Is(err, io.EOF) {
			err = fmt.Errorf("%w: segment %d is cut short", ErrDamaged, index)
		}
		return nil, err
	}
	return r.segments.Open(dst, sealed, index)
}

// takeBuffer returns an idle buffer: the one with this segment, or else an empty one, a new one, or the one that
// was not used for the longest time.
func (r *ReaderAt) takeBuffer(index int64) *segment {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.idle, func(s *segment) bool { return s.index == index })
	if i < 0 {
		i = slices.IndexFunc(r.idle, func(s *segment) bool { return s.index < 0 })
	}
	if i < 0 && len(r.idle) < idleMax {
		return &segment{index: -1, buf: make([]byte, min(sealedLen, r.Size()+chacha20poly1305.Overhead))}
	}
	i = max(i, 0)
	s := r.idle[i]
	r.idle = slices.Delete(r.idle, i, i+1)
	return s
}

func (r *ReaderAt) putBuffer(s *segment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.idle) < idleMax {
		r.idle = append(r.idle, s)
	}
}
