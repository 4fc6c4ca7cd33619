package coord

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/errno"
)

// A client asks the next member only after an answer that says so. After an internal error, it would ask the same one for ever.
func TestHaltedMemberSendsClientsToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		groups := w.createGroup(3)
		halted := groups[1]
		n, err := halted.raftNode()
		if err != nil {
			t.Fatal(err)
		}

		halted.haltOnError(errno.DiskError)
		halted.setRaft(nil, halted.stopError())
		defer halted.setRaft(n, nil)

		a, err := groups[0].askMember(t.Context(), pinset.Peer(halted.c.node.ID().String()), wire.Request{Op: wire.OpPins})
		if err != nil || !errors.Is(a.Err(), ErrStopped) {
			t.Errorf("the answer is %v, %v, want ErrStopped", a.Err(), err)
		}
	})
}
