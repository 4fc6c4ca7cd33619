package serve

import (
	"bufio"
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// leavingTakes is how long the user may need to act on a screen that says that this peer can leave.
const leavingTakes = 3 * time.Second

// progressServer reads the reports of one download.
type progressServer struct {
	*Server
	stream network.Stream
	in     *bufio.Reader
	from   access.Asker
	share  wire.ShareRef
}

func (s *Server) serveProgress(ctx context.Context, stream network.Stream) error {
	if err := stream.SetReadDeadline(time.Now().Add(metaIdle)); err != nil {
		return err
	}
	in := bufio.NewReader(stream)
	share, err := wire.ReadShareRef(in)
	if err != nil {
		return err
	}

	from := s.Access.Asker(stream.Conn().RemotePeer(), node.ViaStream(stream))
	p := &progressServer{Server: s, stream: stream, in: in, from: from, share: share}
	stays, err := p.awaitEnd(ctx)
	if err != nil {
		return err
	}

	if err := stream.SetWriteDeadline(time.Now().Add(writeStall)); err != nil {
		return err
	}
	return wire.WriteLine(stream, wire.Farewell{Stays: stays})
}

// findShare returns false if the peer may not download the share, or this peer does not serve it.
func (p *progressServer) findShare() (report.Share, bool) {
	if p.Book.Blocked(p.from.ID, content.ID{}) {
		return report.Share{}, false
	}
	r, ok := p.Access.FindNamedShare(p.share, p.from)
	return r.Share, ok && !p.Book.Blocked(p.from.ID, r.ID)
}

// awaitEnd records the reports, and returns the answer to the last one. For a share that this peer does not serve, it returns at
// once, unless this peer is a visitor, which may stay until the download has ended.
func (p *progressServer) awaitEnd(ctx context.Context) (wire.Stay, error) {
	if p.Visitor {
		return p.awaitEndAsVisitor()
	}
	share, isServed := p.findShare()
	if !isServed {
		return wire.StaysNot, nil
	}

	r := p.beginReports(share)
	defer p.endReports(r)
	if err := p.readReports(func(progress wire.Progress) { p.recordProgress(r, progress) }); err != nil {
		return wire.StaysNot, err
	}

	if err := p.awaitUser(ctx, r.crowd); err != nil {
		return wire.StaysNot, err
	}
	if _, isServed := p.findShare(); !isServed {
		return wire.StaysNot, nil
	}
	return wire.StaysOn, nil
}

func (p *progressServer) awaitEndAsVisitor() (wire.Stay, error) {
	if err := p.readReports(func(wire.Progress) {}); err != nil {
		return wire.StaysNot, err
	}

	p.RecordEnd(p.share, p.from.ID)
	if p.StaysFor(p.share, p.from.ID) {
		return wire.StaysBriefly, nil
	}
	return wire.StaysNot, nil
}

// readReports calls use with each report, up to the last one.
func (p *progressServer) readReports(use func(wire.Progress)) error {
	for {
		if err := p.stream.SetReadDeadline(time.Now().Add(wire.SwarmIdle)); err != nil {
			return err
		}
		progress, err := wire.ReadProgress(p.in)
		if err != nil {
			return err
		}

		use(progress)
		if progress.End != "" {
			return nil
		}
	}
}

// beginReports returns a receiver outside of all crowds if there is no room.
func (p *progressServer) beginReports(share report.Share) *receiver {
	swarmKey, isInSwarm := p.Access.FindSwarm(p.share, p.from)

	p.crowds.mu.Lock()
	defer p.crowds.mu.Unlock()
	r := p.crowds.enter(share, p.from.ID)
	if r == nil {
		r = &receiver{crowd: &crowd{share: share, streams: 1}, wasServed: true}
	}
	r.reportStreams++
	if isInSwarm {
		r.crowd.swarm = swarmKey
	}
	return r
}

func (p *progressServer) endReports(r *receiver) {
	p.crowds.mu.Lock()
	defer p.crowds.mu.Unlock()
	r.reportStreams--
	r.leave()
}

func (p *progressServer) recordProgress(r *receiver, progress wire.Progress) {
	p.crowds.mu.Lock()
	isNewEnd := progress.End != "" && progress.End != r.last.End && r.wasServed
	r.last = progress
	r.heardAt = time.Now()
	r.hasAll = r.hasAll || progress.End == wire.EndedWithAll
	p.crowds.mu.Unlock()

	if isNewEnd && p.DownloadEnded != nil {
		p.DownloadEnded(p.from.ID, r.crowd.share, progress.End == wire.EndedWithAll)
	}
}

// awaitUser delays the answer to a download that has ended, if the user has just been told that this peer can leave, and that no
// longer holds. If the user does leave, the download gets no answer, and stays in this peer's place.
func (p *progressServer) awaitUser(ctx context.Context, c *crowd) error {
	p.crowds.mu.Lock()
	rest := time.Until(c.allowedAt.Add(leavingTakes))
	p.crowds.mu.Unlock()
	if rest <= 0 {
		return nil
	}

	groups := p.listGroupsOnce(c)
	p.crowds.mu.Lock()
	stillHolds := len(c.listWaiting()) == 0 || p.canLeave(c, groups)
	p.crowds.mu.Unlock()
	if stillHolds {
		return nil
	}
	return chans.Await(ctx, time.After(rest))
}
