package download_test

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A download to a FIFO without a reader ends with its context, also if the reader stopped during the
// download.
func TestGetToAFIFOEndsWithItsContext(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	g := peertest.StartGate(t, sharetest.Bytes(1<<20, "fifo"), peertest.OpenGate)
	for name, reads := range map[string]func(fifo *os.File) bool{
		"nobody reads":  nil,
		"reads no more": func(fifo *os.File) bool { fifo.Read(make([]byte, 1)); return false }, // while a group is being written
		"reads all":     func(fifo *os.File) bool { n, _ := io.Copy(io.Discard, fifo); return n == 1<<20 },
	} {
		t.Run(name, func(t *testing.T) {
			fifo := filepath.Join(t.TempDir(), "fifo")
			if err := sharetest.MakeFIFO(fifo); err != nil {
				t.Skip(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			resolved := make(chan struct{})
			get := getter.StartGet(ctx, g.Film(), share.GetOptions{Target: fifo, Resolved: func(names.Name, content.ID) { close(resolved) }})
			<-resolved
			whole := false
			if reads != nil {
				f, err := os.Open(fifo) // waits for the download to open it
				if err != nil {
					t.Fatal(err)
				}
				defer f.Close()
				whole = reads(f)
			}
			if !whole {
				cancel()
			}
			select {
			case r := <-get:
				if whole != (r.Err == nil) || (!whole && !errors.Is(r.Err, context.Canceled)) {
					t.Errorf("Get = %v, and all was read: %v", r.Err, whole)
				}
			case <-time.After(time.Minute):
				t.Error("it does not end")
				if f, err := os.Open(fifo); err == nil { // unblocks the writer
					f.Close()
				}
			}
		})
	}
}
