package share_test

import (
	"errors"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share"
)

func TestClosedLibrarySaysSo(t *testing.T) {
	t.Parallel()
	n, err := node.New(t.Context(), node.Config{Offline: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	lib, err := share.Open(n, share.Config{})
	if err != nil {
		t.Fatal(err)
	}
	early := []string{"Close", "Run", "SetIndex", "SetSealed", "SetSearchIndex"} // allowed before Run, or tested separately
	nodetest.CheckZero(t, lib, early...)
	ended := make(chan error, 1)
	go func() { ended <- lib.Run(t.Context()) }()
	nodetest.CheckZero(t, lib, early...)
	if err := errors.Join(lib.Close(), lib.Close(), <-ended); err != nil {
		t.Fatalf("Close, Close again, and the Run that it ended: %v, want nil", err)
	}
	nodetest.CheckClosed(t, lib, share.ErrClosed, "Close")
}
