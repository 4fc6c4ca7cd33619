package fetch

import (
	"context"
	"errors"
	"net/url"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/webfile"
	"github.com/p2pshare/p2pshare/share/report"
)

// mirror is a source that reads one file from a plain HTTP server. A mirror does not have the outboard, the list of
// hashes that verifies each chunk group. So a peer must send the outboard, unless the file is a single chunk
// group.
//
// All data from a mirror is verified, so its headers need not be trusted.
type mirror struct {
	*webfile.File
	id        content.ID   // ID of the content that the mirror should have
	needsTree bool         // the file is probably larger than one chunk group, so an outboard is needed
	usedBytes atomic.Int64 // number of bytes received and used
}

// newMirror returns a mirror without contacting it. The parameter allowPrivateAddr allows the host in u to have a
// non-public address.
func newMirror(u *url.URL, id content.ID, allowPrivateAddr bool, proxy *node.Proxy) *mirror {
	return &mirror{File: webfile.New(u, id, allowPrivateAddr, proxy), id: id}
}

func (m *mirror) Peer() peer.ID { return "" }
func (m *mirror) Via() node.Via { return report.ViaMirror }

// Size returns the size only for files of one chunk group, which can be verified without an outboard. A
// mirror can't prove the size of a larger file.
func (m *mirror) Size(_ context.Context, id content.ID) (int64, error) {
	size := m.ReportedSize()
	if id != m.id || size < 0 || size > content.GroupSize {
		return 0, ErrNotHeld
	}
	return size, nil
}

func (m *mirror) Values(context.Context, content.ID, byte, int64, int64) ([]byte, error) {
	return nil, ErrNotHeld
}

func (m *mirror) Span(ctx context.Context, id content.ID, size int64, span content.Span, fn func(int64, []byte) error) error {
	if id != m.id {
		return ErrNotHeld
	}
	err := m.ReadSpan(ctx, size, span, fn)
	if errors.Is(err, webfile.ErrPaused) {
		return ErrBusy
	}
	return err
}

// mirrorLimit applies a Limiter to the mirror with this URL. It implements webfile.Limiter.
type mirrorLimit struct {
	limiter  *Limiter
	url      string
	received *atomic.Int64 // counts the bytes that are read
}

func (l mirrorLimit) ReadMax(wanted int) int {
	if l.limiter.Limits() {
		return min(wanted, l.limiter.Piece())
	}
	return wanted
}

func (l mirrorLimit) AwaitRead(ctx context.Context, bytes int) {
	l.received.Add(int64(bytes))
	l.limiter.moved.Add(int64(bytes))
	if l.limiter.Limits() {
		l.limiter.awaitTurn(ctx.Done(), peer.ID(l.url), bytes)
	}
}
