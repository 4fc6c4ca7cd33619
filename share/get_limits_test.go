package share

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/shares/serve"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A receiver with a slow connection sends several requests ahead, and then none for minutes.
func TestServerWaitsForAPeerThatReadsSlowly(t *testing.T) {
	p, _ := startPeer(t, node.Config{})
	id := p.add(t, p.write(t, "film.mp4", sharetest.Bytes(16<<20, "slow")), AddOptions{}).ID
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := peertest.NewPipe()
		served := make(chan error, 1)
		go func() { served <- p.lib.server.ServeData(t.Context(), node.StreamOf(ours)) }()
		for tag := range uint32(4) {
			if _, err := theirs.Write(wire.DataRequest{Kind: wire.FrameSpan, ID: id, Count: 64}.Append(nil, tag)); err != nil {
				t.Fatal(err)
			}
		}
		start := time.Now()
		for range 4 * 64 {
			time.Sleep(10 * time.Second) // fake clock: 26 kB/s
			if _, a := peertest.ReadAnswer(t, theirs); a.Kind == wire.FrameError {
				t.Fatalf("answered with error %d", a.Code)
			}
		}
		if took := time.Since(start); took < 2*serve.DataIdle {
			t.Errorf("it took %s, which shows nothing", took)
		}
		// Without an open request, the server does not wait forever.
		synctest.Wait()
		start = time.Now()
		if err := <-served; !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("an idle stream ends with %v, want a deadline's error", err)
		}
		if took := time.Since(start); took > serve.DataIdle {
			t.Errorf("an idle stream ends after %s, want at most %s", took, serve.DataIdle)
		}
	})
}
