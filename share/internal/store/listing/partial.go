package listing

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"path"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
)

// wholeMax is the maximum number of chunk groups of a listing that Download.Find downloads completely. For a
// larger listing, each part that is read costs a round trip, but the source need not compress and send the other parts.
const wholeMax = 4

// Download downloads a listing or attributes, first only the parts that a search reads, and then the rest with Fetch.
type Download struct {
	// Fetch downloads the listing into File. Its Sink writes to File, as a Sink does.
	Fetch *fetch.Fetch
	File  *File

	partial *fetch.Fetch  // downloads the parts that Find reads
	ended   chan struct{} // closed when partial has ended
	err     error         // result of the download in the field partial; read it only after ended is closed

	arrived chan struct{} // has a value after a chunk group has arrived; capacity 1

	mu   sync.Mutex
	have *bitfield.Bitfield // guarded by mu: chunk groups in File

	at int64 // position of the next Read
}

// Find is like the function Find. The chunk groups that it downloads are not requested again by Fetch.
func (d *Download) Find(ctx context.Context, p names.Path) (e names.Entry, found bool, err error) {
	err = d.readOnDemand(ctx, func(size int64) (err error) {
		e, found, err = Find(d, size, p)
		return err
	})
	return e, found, err
}

// CopyAttrsOf is for a download of attributes. It writes the lines of the file at p and of the directories above it to part.
func (d *Download) CopyAttrsOf(ctx context.Context, p names.Path, part *File) error {
	paths := []names.Path{disk.AttrsRoot}
	for at := string(p); at != path.Dir(at); at = path.Dir(at) {
		paths = append(paths, names.Path(at))
	}
	slices.Sort(paths)

	var lines []byte
	err := d.readOnDemand(ctx, func(size int64) error {
		for _, p := range paths {
			a, err := firstAttrsFrom(d, size, p)
			if err != nil {
				return err
			}
			if a.Path == p {
				lines = disk.AppendAttrs(lines, a)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return part.CopyFrom(bytes.NewReader(lines))
}

// firstAttrsFrom returns the first line whose path is p or sorts after it, or the zero value.
func firstAttrsFrom(r io.ReadSeeker, size int64, p names.Path) (disk.Attrs, error) {
	if err := seekNearPath(r, size, string(p), attrsPath); err != nil {
		return disk.Attrs{}, err
	}
	for a, err := range disk.ReadAttrs(r) {
		if err != nil || a.Path >= p {
			return a, err
		}
	}
	return disk.Attrs{}, nil
}

// readOnDemand calls read, which may call Seek and Read, with the size of the content.
func (d *Download) readOnDemand(ctx context.Context, read func(size int64) error) error {
	dials := cmp.Or(d.Fetch.Dials, ctx)
	ctx, cancel := context.WithCancel(ctx)
	opened := make(chan struct{})
	d.ended = make(chan struct{})
	d.arrived = make(chan struct{}, 1)
	d.partial = &fetch.Fetch{Sources: d.Fetch.Sources, Meter: d.Fetch.Meter, ID: d.Fetch.ID, Size: -1, Sink: partialSink{d.Fetch.Sink, d},
		Dials: dials, OnDemand: true, Opened: func() { close(opened) }}
	go func() {
		defer close(d.ended)
		_, d.err = d.partial.Run(ctx)
	}()
	defer func() {
		cancel()
		<-d.ended
	}()
	select {
	case <-opened:
	case <-d.ended: // without an error, everything has already arrived
		if d.err != nil {
			return d.err
		}
	}
	size := d.partial.Size
	if groups := content.GroupCount(size); groups <= wholeMax {
		d.partial.Focus([]content.Span{{First: 0, Count: groups}})
	}
	if err := read(size); err != nil {
		return err
	}
	cancel()
	<-d.ended
	d.Fetch.Size = size
	d.Fetch.Outboard = d.partial.Outboard
	d.Fetch.Have = d.have
	return nil
}

// Seek implements io.Seeker for the function Find, which only seeks from the start.
func (d *Download) Seek(offset int64, _ int) (int64, error) {
	d.at = offset
	return offset, nil
}

// Read implements io.Reader. It reads at most to the end of a chunk group, and waits until this group was
// downloaded.
func (d *Download) Read(p []byte) (int, error) {
	if d.at >= d.partial.Size {
		return 0, io.EOF
	}
	index := d.at / content.GroupSize
	if err := d.awaitGroup(index); err != nil {
		return 0, err
	}
	left := index*content.GroupSize + int64(content.GroupLen(d.partial.Size, index)) - d.at
	n, err := d.File.file.ReadAt(p[:min(int64(len(p)), left)], d.at)
	d.at += int64(n)
	return n, err
}

func (d *Download) awaitGroup(index int64) error {
	for asked := false; ; asked = true {
		d.mu.Lock()
		there := d.have.Has(index)
		d.mu.Unlock()
		if there {
			return nil
		}
		if !asked && d.have.Len() > wholeMax {
			d.partial.Focus([]content.Span{{First: index, Count: 1}})
		}
		select {
		case <-d.arrived:
		case <-d.ended: // without an error, everything has arrived
			if d.err != nil {
				return d.err
			}
		}
	}
}

// partialSink is a Sink that records which chunk groups it has.
type partialSink struct {
	fetch.Sink
	to *Download
}

func (s partialSink) Prepare(size int64, o *content.Outboard) (*bitfield.Bitfield, error) {
	s.to.have = bitfield.New(content.GroupCount(size))
	return s.Sink.Prepare(size, o)
}

func (s partialSink) Write(index int64, data []byte) error {
	if err := s.Sink.Write(index, data); err != nil {
		return err
	}
	s.to.mu.Lock()
	s.to.have.Set(index)
	s.to.mu.Unlock()
	chans.TrySend(s.to.arrived, struct{}{})
	return nil
}
