package listing

import (
	"context"
	"io"
	"sync"

	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
)

// wholeMax is the maximum number of chunk groups of a listing that Download.Find downloads completely. For a
// larger listing, each part that is read costs a round trip.
const wholeMax = 16

// Download downloads a listing, first only the parts that Find reads, and then the rest with Fetch.
type Download struct {
	// Fetch downloads the listing into File. Its Sink is a Sink.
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
	dials := ctx
	ctx, cancel := context.WithCancel(ctx)
	opened := make(chan struct{})
	d.ended = make(chan struct{})
	d.arrived = make(chan struct{}, 1)
	d.partial = &fetch.Fetch{Sources: d.Fetch.Sources, Meter: d.Fetch.Meter, ID: d.Fetch.ID, Size: -1, Sink: partialSink{Sink{d.File}, d},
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
			return e, false, d.err
		}
	}
	size := d.partial.Size
	if groups := content.GroupCount(size); groups <= wholeMax {
		d.partial.Focus([]content.Span{{First: 0, Count: groups}})
	}
	e, found, err = Find(d, size, p)
	if err != nil {
		return e, false, err
	}
	cancel()
	<-d.ended
	d.Fetch.Size = size
	d.Fetch.Outboard = d.partial.Outboard
	d.Fetch.Have = d.have
	return e, found, nil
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
	Sink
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
