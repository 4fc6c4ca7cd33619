package recipe

import (
	"context"
	"fmt"
	"io"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// exchange sends the requests for one content to one peer. It opens its stream at the first request. After an error, it
// must only be closed.
type exchange struct {
	peer   *fetch.Remote
	budget *Budget
	id     content.ID
	size   int64
	// checkPace is called after each answer, and may end the exchange with an error.
	checkPace func(*fetch.RecipeStream) error

	stream      *fetch.RecipeStream // nil before the first request
	releaseSlot func()              // nil if there is no stream
	buf         []byte              // payload of the last answer
}

func (x *exchange) open(ctx context.Context) error {
	release, err := x.budget.awaitStreamSlot(ctx)
	if err != nil {
		return err
	}
	x.stream, err = x.peer.OpenRecipeStream(ctx)
	if err != nil {
		release()
		return err
	}
	x.releaseSlot = release
	return nil
}

func (x *exchange) close() {
	if x.stream != nil {
		x.stream.Close()
		x.releaseSlot()
	}
}

// getRecipes returns a plan for each of at most batchMax groups, in which nothing is found yet.
func (x *exchange) getRecipes(ctx context.Context, groups []int64) ([]*plan, error) {
	requests := make([]wire.RecipeRequest, len(groups))
	for i, g := range groups {
		requests[i].Group = g
	}
	if err := x.sendRequests(ctx, requests); err != nil {
		return nil, err
	}
	plans := make([]*plan, len(groups))
	for i, g := range groups {
		b, err := x.readAnswer(g, lenMax)
		if err != nil {
			return nil, err
		}
		chunks, err := decode(b, content.GroupLen(x.size, g))
		if err != nil {
			return nil, err
		}
		plans[i] = newPlan(g, chunks)
	}
	return plans, nil
}

// getRanges downloads the missing bytes of at most batchMax plans, and calls fn with each plan and its bytes. fn must not
// retain them.
func (x *exchange) getRanges(ctx context.Context, plans []*plan, fn func(p *plan, missing []byte) error) error {
	var requests []wire.RecipeRequest
	for _, p := range plans {
		if p.missing > 0 {
			requests = append(requests, wire.RecipeRequest{Group: p.group, Ranges: p.missingRanges()})
		}
	}
	if err := x.sendRequests(ctx, requests); err != nil {
		return err
	}
	for _, p := range plans {
		var missing []byte
		var err error
		if p.missing > 0 {
			missing, err = x.readAnswer(p.group, p.missing)
			if err != nil {
				return err
			}
		}
		if len(missing) != p.missing {
			return fmt.Errorf("%w: %d bytes instead of the requested %d", wire.ErrMalformed, len(missing), p.missing)
		}
		if err := fn(p, missing); err != nil {
			return err
		}
	}
	return nil
}

// sendRequests sends all requests before any answer is read. This can't block, because batchMax requests have at most
// 36 KiB, which the window of every stream holds.
func (x *exchange) sendRequests(ctx context.Context, requests []wire.RecipeRequest) error {
	if len(requests) == 0 {
		return nil
	}
	if x.stream == nil {
		if err := x.open(ctx); err != nil {
			return err
		}
	}
	var frames []byte
	for i, q := range requests {
		q.ID = x.id
		q.Size = x.size
		q.PassedOn = x.stream.PassedOn
		frames = q.Append(frames, uint32(i))
	}
	_, err := x.stream.Write(frames)
	return err
}

// readAnswer returns the bytes of the next answer, which must concern this group and have at most limit bytes. They are valid
// until the next call.
func (x *exchange) readAnswer(group int64, limit int) ([]byte, error) {
	h, err := wire.ReadHeader(x.stream, max(8+limit, 1+wire.ErrorTextMax))
	if err != nil {
		return nil, err
	}
	if h.Length > len(x.buf) {
		x.buf = make([]byte, h.Length)
	}
	if _, err := io.ReadFull(x.stream, x.buf[:h.Length]); err != nil {
		return nil, err
	}
	a, err := wire.DecodeDataAnswer(h.Kind, x.buf[:h.Length])
	switch {
	case err != nil:
		return nil, err
	case a.Kind == wire.FrameError && a.Code == wire.CodeBusy:
		return nil, &fetch.BusyError{After: wire.BusyAfter(a.Text)}
	case a.Kind == wire.FrameError:
		return nil, fmt.Errorf("%w: error %d", fetch.ErrAnswered, a.Code)
	case a.Kind != wire.FrameLast || a.Index != group:
		return nil, fmt.Errorf("%w: an answer that was not requested", wire.ErrMalformed)
	}
	return a.Data, x.checkPace(x.stream)
}
