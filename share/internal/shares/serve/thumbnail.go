package serve

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/thumbnail"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// thumbnailStreamsMax and thumbnailStreamsInAll are how many streams are served at the same time, for one peer and for all peers.
const (
	thumbnailStreamsMax   = 8
	thumbnailStreamsInAll = 64
)

func (s *Server) handleThumbnails() {
	s.Node.AdmitOutsiders(wire.ThumbnailProtocol)
	// HandleBulk applies the rules for file data through relays.
	s.Node.HandleBulk(wire.ThumbnailProtocol, node.HandlerConfig{PerPeer: thumbnailStreamsMax, Total: thumbnailStreamsInAll},
		node.HandlerConfig{PerPeer: 1, Total: 1}, s.serveThumbnail)
}

// serveThumbnail answers a stream of wire.ThumbnailProtocol. The upload limit applies, but the stream is not listed as an upload.
func (s *Server) serveThumbnail(ctx context.Context, stream node.Stream) error {
	stream, stop := s.Limit.PaceUp(ctx, stream)
	defer stop()
	if err := stream.SetReadDeadline(time.Now().Add(metaIdle)); err != nil {
		return err
	}
	var id content.ID
	asked := node.Resting(ctx)
	_, err := io.ReadFull(stream, id[:])
	asked()
	if err != nil {
		return err
	}
	status, small := s.makeThumbnailIfAllowed(ctx, stream, id)
	if err := stream.SetWriteDeadline(time.Now().Add(writeStall)); err != nil {
		return err
	}
	_, err = stream.Write(append([]byte{byte(status)}, small...))
	return err
}

// makeThumbnailIfAllowed lets a dataServer open the content, so that exactly the rules of the data protocol apply, also to a
// cached thumbnail.
func (s *Server) makeThumbnailIfAllowed(ctx context.Context, stream node.Stream, id content.ID) (wire.ThumbnailStatus, []byte) {
	from := s.Access.Asker(stream.Peer(), stream.Via())
	d := &dataServer{server: s, stream: stream, from: from, allow: s.Access.MayDownload(from), onlyLooks: true,
		batch: []taggedRequest{{DataRequest: wire.DataRequest{ID: id}}}}
	defer d.closeContent()
	if _, err := d.openIfAllowed(ctx, id); err != nil {
		return wire.ThumbnailUnavailable, nil
	}
	small, err := s.Files.Thumbnail(ctx, d.content, s.decoding)
	switch {
	case errors.Is(err, thumbnail.ErrNone):
		return wire.ThumbnailNone, nil
	case err != nil || !s.Limit.Admit(stream.Peer(), len(small)):
		return wire.ThumbnailUnavailable, nil
	}
	return wire.ThumbnailFollows, small
}
