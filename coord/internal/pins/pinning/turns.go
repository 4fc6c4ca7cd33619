package pinning

import (
	"context"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// nameTurns lets one request at a time change a name. Between the binding of a name and the record of its origin, another
// request would take the version of another path for an earlier one of its own, and give it no second name.
type nameTurns struct {
	running sync.Map // for each busy ownedKey, a channel that is closed at the end of its turn
}

// takeTurn waits until no other request has the name. After a success, the caller must call end.
func (t *nameTurns) takeTurn(ctx context.Context, key ownedKey) (end func(), _ error) {
	if key.lookup == "" { // pins without a name can't replace each other
		return func() {}, nil
	}

	mine := make(chan struct{})
	for {
		other, isBusy := t.running.LoadOrStore(key, mine)
		if !isBusy {
			return func() {
				t.running.Delete(key)
				close(mine)
			}, nil
		}

		if err := chans.Await(ctx, other.(chan struct{})); err != nil {
			return nil, err
		}
	}
}
