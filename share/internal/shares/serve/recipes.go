package serve

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/node/kit/pace"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/recipe"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

const (
	// RecipeReadRate limits how many bytes per second are read to answer requests for recipes and byte ranges. All peers
	// share it fairly. The upload limit can't limit this work, because a short answer needs a whole chunk group.
	RecipeReadRate = 200 << 20
	// recipesCachedMax is the number of cached recipes. They take about 1 MiB.
	recipesCachedMax = 2048
	// recipeStreamsMax and recipeStreamsInAll are how many streams are served at the same time, for one peer and for all
	// peers. A download opens up to 8. A stream takes 512 KiB of memory if the peer does not read from it.
	recipeStreamsMax   = 32
	recipeStreamsInAll = 256
)

// recipeCache has recently computed recipes, and limits the work for further ones. The zero value is ready for use. It is
// safe for concurrent use.
type recipeCache struct {
	reading pace.Pacer
	begin   sync.Once // sets the rate of reading

	mu      sync.Mutex
	recipes map[groupKey][]byte // guarded by mu; nil before the first recipe
}

type groupKey struct {
	id    content.ID
	group int64
}

func (c *recipeCache) get(k groupKey) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.recipes[k]
}

func (c *recipeCache) put(k groupKey, encoded []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recipes == nil {
		c.recipes = map[groupKey][]byte{}
	}
	limit.MakeRoom(c.recipes, recipesCachedMax)
	c.recipes[k] = encoded
}

// awaitTurn waits until a chunk group may be read for p.
func (c *recipeCache) awaitTurn(ctx context.Context, p peer.ID) {
	c.begin.Do(func() { c.reading.SetRate(RecipeReadRate) })
	for left := content.GroupSize; left > 0; left -= c.reading.Piece() {
		c.reading.Wait(ctx.Done(), string(p), "", min(left, c.reading.Piece()))
	}
}

func (s *Server) handleRecipes() {
	// HandleBulk applies the rules for file data through relays. Downloads open no bulk connections for recipes.
	s.Node.HandleBulk(wire.RecipeProtocol, node.HandlerConfig{PerPeer: recipeStreamsMax, Total: recipeStreamsInAll},
		node.HandlerConfig{PerPeer: 1, Total: 1}, s.serveRecipes)
}

// serveRecipes answers the requests of a stream of wire.RecipeProtocol, one after the other. A dataServer opens and reads the
// content, so that the rules of the data protocol apply.
func (s *Server) serveRecipes(ctx context.Context, stream node.Stream) error {
	s.uploads.beginStream(stream.Peer(), stream.Via())
	defer s.uploads.endStream(stream.Peer())
	stream, stop := s.Limit.PaceUp(ctx, stream)
	defer stop()
	from := s.Access.Asker(stream.Peer(), stream.Via())
	d := &dataServer{server: s, stream: stream, from: from, allow: s.Access.MayDownload(from)}
	defer d.closeContent()
	defer d.endTallies()
	in := bufio.NewReader(stream)
	buf := make([]byte, wire.RecipeRequestMax)
	for {
		if err := stream.SetReadDeadline(time.Now().Add(DataIdle)); err != nil {
			return err
		}
		asked := node.Resting(ctx)
		h, payload, err := wire.ReadFrame(in, buf)
		asked()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		q, err := wire.DecodeRecipeRequest(h.Kind, payload)
		if err != nil {
			return err
		}
		if err := d.answerRecipeRequest(ctx, h.Tag, q); err != nil {
			return err
		}
	}
}

func (d *dataServer) answerRecipeRequest(ctx context.Context, tag uint32, q wire.RecipeRequest) error {
	kind := wire.FrameLast
	head := binary.BigEndian.AppendUint64(nil, uint64(q.Group))
	body, err := d.readRecipeOrRanges(ctx, q)
	if err == nil && !d.server.Limit.Admit(d.stream.Peer(), len(body)) {
		err = errBusy
	}
	if refused, ok := errors.AsType[*refusal](err); ok {
		kind = wire.FrameError
		head = []byte{byte(refused.code)}
		body = []byte(refused.text)
	} else if err != nil {
		return err
	} else {
		d.server.uploads.countSent(d.stream.Peer(), q.ID, len(body), d.isFile)
		d.server.uploads.servingReports.countSent(d.stream.Peer(), d.stream.Via(), q.ID, len(body))
	}
	frame := append(append(wire.AppendHeader(nil, kind, tag, len(head)+len(body)), head...), body...)
	if err := d.stream.SetWriteDeadline(time.Now().Add(writeStall + time.Duration(len(frame))*time.Second/writeRate)); err != nil {
		return err
	}
	if _, err = d.stream.Write(frame); err == nil && kind != wire.FrameError {
		d.tally.countQueued(len(body))
		d.countWritten()
	}
	return err
}

// readRecipeOrRanges returns the bytes that q asks for, or a refusal. The caller must not modify them.
func (d *dataServer) readRecipeOrRanges(ctx context.Context, q wire.RecipeRequest) ([]byte, error) {
	if d.passedOn != q.PassedOn {
		d.closeContent()
		d.passedOn = q.PassedOn
	}
	d.batch, d.found = []taggedRequest{{DataRequest: wire.DataRequest{ID: q.ID}}}, nil // see locateContent
	size, err := d.openIfAllowed(ctx, q.ID)
	if err != nil {
		return nil, err
	}
	if size != q.Size {
		return nil, &refusal{wire.CodeMalformed, "the content has another size"}
	}
	cache := &d.server.recipes
	key := groupKey{q.ID, q.Group}
	if encoded := cache.get(key); encoded != nil && len(q.Ranges) == 0 {
		return encoded, nil
	}
	cache.awaitTurn(ctx, d.stream.Peer())
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	if err := d.readGroup(ctx, q.Group, buf); err != nil {
		return nil, err
	}
	if len(q.Ranges) == 0 {
		encoded := recipe.Encode(buf[:content.GroupLen(size, q.Group)])
		cache.put(key, encoded)
		return encoded, nil
	}
	var joined []byte
	for _, r := range q.Ranges {
		joined = append(joined, buf[r.Offset:r.End()]...)
	}
	return joined, nil
}
