package control

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

func TestStayEndsWithTheReasonOfTheStop(t *testing.T) {
	cfg := openOffline(t)
	cfg.Service = api.ServiceServing
	stays := newStays(cfg, newTasks(cfg))
	s := newStayServer(cfg, time.Now(), stays, newConnectionServer(cfg, time.Now()), func(peer.ID) string { return "" })

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	r := httptest.NewRequestWithContext(ctx, "POST", pathStay, nil)
	w := httptest.NewRecorder()
	opened := stays.changed.Next()
	ended := make(chan error, 1)
	go func() {
		_, err := s.serveStayRequest(r, StayRequest{Shares: true}, api.NewStream(w, r, api.ContentTypeLines))
		ended <- err
	}()

	<-opened
	if n := stays.countOpen(isSharing); n != 1 {
		t.Errorf("%d commands share during the request, want 1", n)
	}

	stays.setEnd(StayEnded{Quit: true})
	stop()
	if err := <-ended; err != nil || !strings.Contains(w.Body.String(), `"quit":true`) {
		t.Errorf("the answer is %q (%v), want that the user has quit", w.Body, err)
	}
	if n := stays.countOpen(isSharing); n != 0 {
		t.Errorf("%d commands share after the request, want 0", n)
	}
}
