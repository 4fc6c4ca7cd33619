package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"sync"

	"golang.org/x/sync/errgroup"
)

// A command without a daemon runs the peer in its own process. The raw bytes of an answer then need not pass through
// the socket, which takes a third as much processor time as the download itself. The client registers a directOutput
// under a random token, and names the token in its request.

const (
	directHeader = "P2pshare-Output"
	// directBuffers is how many writes the peer may be ahead of the client's output.
	directBuffers = 4
)

// directOutputs has the *directOutput of each running request, by its token.
var directOutputs sync.Map

// directTokenKey is the key of the token in the context of a request.
type directTokenKey struct{}

// directOutput passes raw bytes from the peer to the client. The peer does not write to the output itself, because it
// could not stop while that write is blocked. Each channel has room for all buffers.
type directOutput struct{ empty, filled chan []byte }

// RunWithOutput is like Run, but faster if this process runs the peer. Events other than the final one may then
// overtake the raw data.
func RunWithOutput[T Event](ctx context.Context, c *Client, method, path string, req any, on func(Event), out io.Writer) (T, error) {
	if !c.Own || out == nil {
		return Run[T](ctx, c, method, path, req, on, out)
	}
	d := &directOutput{make(chan []byte, directBuffers), make(chan []byte, directBuffers)}
	for range directBuffers {
		d.empty <- nil
	}
	token := rand.Text()
	directOutputs.Store(token, d)
	defer directOutputs.Delete(token)

	answered := make(chan struct{})
	g, ctx := errgroup.WithContext(context.WithValue(ctx, directTokenKey{}, token))
	g.Go(func() error { return d.copyTo(out, answered) })
	final, err := Run[T](ctx, c, method, path, req, on, out)
	close(answered)
	return final, cmp.Or(g.Wait(), err)
}

// copyTo writes the filled buffers to out, until the channel answered is closed and no buffer is left.
func (d *directOutput) copyTo(out io.Writer, answered <-chan struct{}) error {
	for {
		select {
		case data := <-d.filled:
			if _, err := out.Write(data); err != nil {
				return err
			}
			d.empty <- data
		case <-answered:
			if len(d.filled) == 0 {
				return nil
			}
		}
	}
}

// findDirectOutput returns the output that the client of a request has registered, or nil.
func findDirectOutput(r *http.Request) *directOutput {
	found, _ := directOutputs.Load(r.Header.Get(directHeader))
	d, _ := found.(*directOutput)
	return d
}

// send passes a copy of data to the client. It waits while all buffers are filled.
func (d *directOutput) send(ctx context.Context, data []byte) error {
	select {
	case buf := <-d.empty:
		d.filled <- append(buf[:0], data...)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
