package packs

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/seal"
	"golang.org/x/sync/errgroup"
)

const (
	poolSize   = 2 * PackSize
	queueMax   = 256 // parts that are being compressed, or wait for that
	queueSize  = 8 * partMax
	workersMax = 8 // more would wait for the goroutine that reads and encrypts
	readSize   = 3 * partMax
)

// StageFunc is offered each new pack, and reports whether it has written it to the disk. It must do so if isRequired is true.
type StageFunc func(p Pack, data []byte, isRequired bool) (isStaged bool, _ error)

// Writer adds the parts of a new version to a ledger. It is used by one goroutine, and must be closed. Until Finish has
// succeeded, the ledger describes no version, and is of use only to this Writer.
//
//	id, parts, err := w.AddFile(r, size) // for each changed file; then set Ledger.Files
//	err = w.Flush()
//	w.Abandon(pack)                      // for each pack that the version must not have
//	err = w.MoveParts(ctx, file, r)      // for each file for which NeedsMoving is true
//	top, err := w.Finish(kind, entries, attrs)
//
// A part goes through the queue, in which it is compressed, and through the pool into the open pack.
type Writer struct {
	ledger  *Ledger
	isFirst bool
	stage   StageFunc

	cutter      *cutter
	recogniser  *keyedHash
	known       map[uint64]int32 // indexes of the parts, by the beginning of their keyed hashes
	isAbandoned map[int32]bool   // by the index of a pack
	random      *rand.Rand
	readBuffer  []byte

	workers errgroup.Group
	queue   []*newPart
	queued  int // plain bytes
	pool    []*newPart
	pooled  int // bytes that the pool will take in packs

	open openPack

	err error // the first error of stage
}

// newPart is a part that has no place yet.
type newPart struct {
	index      int32
	isOnDisk   bool // see File
	body       []byte
	compressed chan struct{} // is closed when body may be read
}

// openPack is the last one in Ledger.Packs, if it has any data.
type openPack struct {
	data       []byte
	secret     seal.Key
	isRequired bool // see StageFunc
}

// NewWriter returns a Writer that changes l. isFirst is true for the first version of a pin.
func NewWriter(l *Ledger, isFirst bool, stage StageFunc) *Writer {
	w := &Writer{
		ledger:      l,
		isFirst:     isFirst,
		stage:       stage,
		cutter:      newCutter(l.Secrets),
		recogniser:  newKeyedHash(l.Secrets.Hash),
		known:       make(map[uint64]int32, len(l.Parts)),
		isAbandoned: map[int32]bool{},
		random:      rand.New(rand.NewChaCha8(seal.NewKey())),
	}
	w.workers.SetLimit(min(runtime.GOMAXPROCS(0), workersMax))

	for i, part := range l.Parts {
		w.known[w.recognise(part.ID)] = int32(i)
	}
	return w
}

// Close waits for the goroutines of w.
func (w *Writer) Close() { w.workers.Wait() }

// Err returns the first error of the StageFunc. It tells such errors from those of the files that w reads.
func (w *Writer) Err() error { return w.err }

func (w *Writer) recognise(id content.ID) uint64 {
	sum := w.recogniser.sum(id[:])
	return binary.BigEndian.Uint64(sum[:])
}

// AddFile reads r, and returns its content ID and its parts. It returns seal.ErrChanged if r does not have exactly size bytes.
func (w *Writer) AddFile(r io.Reader, size int64, isOnDisk bool) (id content.ID, parts []int32, _ error) {
	if err := content.CheckSize(size); err != nil {
		return id, nil, err
	}
	if w.readBuffer == nil {
		w.readBuffer = make([]byte, readSize)
	}
	in := fileReader{r: r, left: size, buffer: w.readBuffer}
	if size > partMin {
		in.outboard = content.NewOutboard(size)
	}

	for len(parts) == 0 || len(in.data) > 0 || in.left > 0 {
		if err := in.fill(); err != nil {
			return id, nil, err
		}
		plain := in.data[:w.cutter.findEnd(in.data)]
		in.data = in.data[len(plain):]

		parts = append(parts, w.addPart(plain, isOnDisk))
		if w.err != nil {
			return id, nil, w.err
		}
	}

	if err := in.checkEnd(); err != nil {
		return id, nil, err
	}
	if in.outboard == nil {
		return w.ledger.Parts[parts[0]].ID, parts, nil
	}
	return in.outboard.ID(), parts, nil
}

// fileReader reads a file in whole chunk groups, and hashes them.
type fileReader struct {
	r        io.Reader
	left     int64
	buffer   []byte
	data     []byte            // what was read, and is in no part yet
	outboard *content.Outboard // nil for a file of one part
	groups   int64
}

// fill makes f.data long enough for cutter.findEnd.
func (f *fileReader) fill() error {
	if len(f.data) >= partMax || f.left == 0 {
		return nil
	}

	kept := copy(f.buffer, f.data)
	fresh := f.buffer[kept:][:min(f.left, readSize-partMax)]
	if err := readExactly(f.r, fresh); err != nil {
		return err
	}
	f.left -= int64(len(fresh))
	f.data = f.buffer[:kept+len(fresh)]

	if f.outboard != nil {
		for group := range slices.Chunk(fresh, content.GroupSize) {
			f.outboard.SetGroup(f.groups, group)
			f.groups++
		}
	}
	return nil
}

func (f *fileReader) checkEnd() error {
	n, err := io.ReadFull(f.r, f.buffer[:1])
	if n > 0 {
		return seal.ErrChanged
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func readExactly(r io.Reader, b []byte) error {
	_, err := io.ReadFull(r, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return seal.ErrChanged
	}
	return err
}

// addPart returns the index of the part with these bytes, and seals it unless a usable pack has it. It does not retain plain.
func (w *Writer) addPart(plain []byte, isOnDisk bool) int32 {
	id := content.Root(plain)
	hash := w.recognise(id)

	i, isKnown := w.known[hash]
	if !isKnown || w.ledger.Parts[i].ID != id {
		i = int32(len(w.ledger.Parts))
		w.known[hash] = i
		w.ledger.Parts = append(w.ledger.Parts, Part{ID: id})
		isKnown = false
	}

	w.ledger.Parts[i].Size = uint32(len(plain))
	if !isKnown || w.isInAbandonedPack(i) {
		w.enqueue(i, plain, isOnDisk)
	}
	return i
}

func (w *Writer) enqueue(index int32, plain []byte, isOnDisk bool) {
	w.ledger.Parts[index].Pack = unplaced

	p := &newPart{index: index, isOnDisk: isOnDisk, body: newPlainBody(plain), compressed: make(chan struct{})}
	w.workers.Go(func() error {
		p.body = compress(p.body)
		close(p.compressed)
		return nil
	})
	w.queue = append(w.queue, p)
	w.queued += len(plain)

	for len(w.queue) > queueMax || w.queued > queueSize {
		w.moveOldestToPool()
	}
}

func (w *Writer) moveOldestToPool() {
	p := w.queue[0]
	<-p.compressed
	w.queue[0] = nil
	w.queue = w.queue[1:]
	w.queued -= int(w.ledger.Parts[p.index].Size)

	w.pool = append(w.pool, p)
	w.pooled += len(p.body) + tagLen
	if w.pooled >= poolSize {
		w.fillPack()
	}
}

// fillPack moves the parts that fit into the open pack, in random order. It ends that pack if some are left.
func (w *Writer) fillPack() {
	w.random.Shuffle(len(w.pool), func(i, j int) { w.pool[i], w.pool[j] = w.pool[j], w.pool[i] })

	w.open.data = slices.Grow(w.open.data, min(w.pooled+w.pooled/4, PackSize-len(w.open.data))) // with room for the table

	w.pool = slices.DeleteFunc(w.pool, func(p *newPart) bool {
		fits := len(w.open.data)+len(p.body)+tagLen <= PackSize
		if fits {
			w.place(p)
		}
		return fits
	})
	if len(w.pool) > 0 {
		w.endPack(PackSize)
	}
}

func (w *Writer) place(p *newPart) {
	if len(w.open.data) == 0 {
		w.beginPack()
	}

	part := &w.ledger.Parts[p.index]
	part.Pack = int32(len(w.ledger.Packs) - 1)
	part.Offset = uint32(len(w.open.data))
	part.Length = uint32(len(p.body) + tagLen)
	w.open.data, part.Key = appendSealed(w.open.data, p.body, w.open.secret)

	w.open.isRequired = w.open.isRequired || !p.isOnDisk
	w.pooled -= int(part.Length)
}

func (w *Writer) beginPack() {
	pack := Pack{IsInFirst: w.isFirst}
	for isTaken := true; isTaken; {
		cryptorand.Read(pack.Name[:])
		isTaken = slices.ContainsFunc(w.ledger.Packs, func(p Pack) bool { return p.Name == pack.Name })
	}

	w.ledger.Packs = append(w.ledger.Packs, pack)
	w.open = openPack{data: w.open.data, secret: seal.NewKey()}
}

func (w *Writer) endPack(size int) {
	used := len(w.open.data)
	data := slices.Grow(w.open.data, size-used)[:size]
	fillPadding(data[used:], w.open.secret, used)
	w.open.data = data[:0]

	outboard := content.NewOutboard(int64(size))
	for i := range outboard.Groups() {
		outboard.SetGroup(i, data[i*content.GroupSize:][:content.GroupLen(int64(size), i)])
	}
	pack := &w.ledger.Packs[len(w.ledger.Packs)-1]
	pack.ID = outboard.ID()
	pack.Size = int64(size)

	if w.err == nil {
		pack.IsStaged, w.err = w.stage(*pack, data, w.open.isRequired)
	}
	if !pack.IsStaged {
		pack.Making = &Making{Secret: w.open.secret, Outboard: outboard.Bytes(), Used: used}
	}
}

// Flush gives each part its place. The last pack stays open, and will be staged, because it may have parts that no file needs.
func (w *Writer) Flush() error {
	for len(w.queue) > 0 {
		w.moveOldestToPool()
	}
	for len(w.pool) > 0 {
		w.fillPack()
	}
	w.open.isRequired = true
	return w.err
}

// Abandon keeps the pack with this index out of the version. The open pack can't be abandoned.
func (w *Writer) Abandon(pack int) { w.isAbandoned[int32(pack)] = true }

func (w *Writer) isInAbandonedPack(part int32) bool { return w.isAbandoned[w.ledger.Parts[part].Pack] }

// NeedsMoving reports whether a file has parts in abandoned packs.
func (w *Writer) NeedsMoving(f File) bool {
	return len(w.isAbandoned) > 0 && slices.ContainsFunc(f.Parts, w.isInAbandonedPack)
}

// MoveParts seals those parts of f again that are in abandoned packs. r has the bytes of f, and is only read where needed if it
// can seek. MoveParts returns seal.ErrChanged if a part does not match its ID.
func (w *Writer) MoveParts(ctx context.Context, f File, r io.Reader) error {
	var skipped int64
	for _, i := range f.Parts {
		part := w.ledger.Parts[i]
		if !w.isInAbandonedPack(i) {
			skipped += int64(part.Size)
			continue
		}

		if err := skip(r, skipped); err != nil {
			return err
		}
		skipped = 0
		plain, err := readPart(r, part)
		if err != nil {
			return err
		}

		w.enqueue(i, plain, f.IsOnDisk)
		if err := cmp.Or(w.err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func skip(r io.Reader, bytes int64) (err error) {
	if s, ok := r.(io.Seeker); ok {
		_, err = s.Seek(bytes, io.SeekCurrent)
	} else {
		_, err = io.CopyN(io.Discard, r, bytes)
	}
	return err
}

// readPart returns the next bytes of r, or seal.ErrChanged if they are not those of the part.
func readPart(r io.Reader, part Part) ([]byte, error) {
	plain := make([]byte, part.Size)
	if err := readExactly(r, plain); err != nil {
		return nil, err
	}
	if content.Root(plain) != part.ID {
		return nil, seal.ErrChanged
	}
	return plain, nil
}
