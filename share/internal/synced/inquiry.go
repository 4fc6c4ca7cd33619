package synced

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/members"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
)

// An inquiry is a request about the files on a device. It has a stream of its own, because its answer may take long.

// askSlowly sends an inquiry about some files, and returns its answer, which may have the given number of versions.
func (x *exchange) askSlowly(ctx context.Context, device peer.ID, request messages.Summary, about Files, versions int) (messages.Message, error) {
	return x.inquire(ctx, device, request, index.NewsOf(about), versions)
}

// inquire is askSlowly with any stamps and versions in the request.
func (x *exchange) inquire(ctx context.Context, device peer.ID, request messages.Summary, about index.News, versions int) (messages.Message, error) {
	c, closeConn, err := x.dialAndGreetDevice(ctx, peer.AddrInfo{ID: device})
	if err != nil {
		return messages.Message{}, err
	}
	defer closeConn()
	answer, err := x.askDevice(c, request, about, versions)
	for err == nil && answer.Op == messages.OpWait {
		answer, err = c.ReadMessage(versions)
	}
	return answer, err
}

func isInquiry(op string) bool {
	return slices.Contains([]string{messages.OpVerify, messages.OpLeftOut, messages.OpVersions, messages.OpSettle, messages.OpApply}, op)
}

// answerInquiry keeps the stream alive until the answer is ready.
func (x *exchange) answerInquiry(ctx context.Context, c *messages.Conn, request messages.Message) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var answer messages.Message
	ready := make(chan error)
	go func() {
		if request.Op == messages.OpSettle || request.Op == messages.OpApply {
			ready <- x.settleForDevice(ctx, c.Conn().RemotePeer(), request, &answer)
		} else {
			ready <- x.holdings.prepareAnswer(ctx, request, &answer)
		}
	}()
	for {
		select {
		case err := <-ready:
			if err != nil {
				return err
			}
			return c.WriteMessage(answer.Summary, x.getMembers(), answer.IndexNews)
		case <-time.After(messages.Heartbeat):
			if c.WriteMessage(messages.Summary{Op: messages.OpWait}, members.Set{}, index.News{}) != nil {
				cancel()
			}
		}
	}
}

func (h *holdings) prepareAnswer(ctx context.Context, request messages.Message, answer *messages.Message) (err error) {
	var files Files
	switch request.Op {
	case messages.OpVerify:
		if placing.SeesMark(h.dir, request.Mark) {
			return messages.ErrSameFolder
		}
		files = h.verifyForOther(ctx, maps.Collect(request.IndexNews.Versions.All()))
	case messages.OpLeftOut:
		files, err = h.listLeftOut()
	case messages.OpVersions:
		answer.Copies, err = h.listCopiesForOther(ctx, request.Path)
	}
	answer.IndexNews = index.NewsOf(files)
	return err
}
