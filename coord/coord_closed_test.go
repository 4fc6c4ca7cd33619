package coord_test

import (
	"errors"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest"
)

func TestClosedCoordReturnsErrClosed(t *testing.T) {
	t.Parallel()
	n, err := node.New(t.Context(), node.Config{Dir: t.TempDir(), Offline: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	c, err := coord.Open(n, coord.Config{})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- c.Run(t.Context()) }()
	g, _, err := c.Create(t.Context(), "office", coord.MemberOptions{Grace: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	client := c.Client(g.ID())
	nodetest.CheckZero(t, c, "Close", "Run")
	nodetest.CheckZero(t, client)
	nodetest.CheckZero(t, g, "Run")
	if err := errors.Join(c.Close(), c.Close(), <-ended); err != nil {
		t.Fatalf("Close, Close again, and the Run that it ended: %v, want nil", err)
	}
	nodetest.CheckClosed(t, c, coord.ErrClosed, "Close")
	nodetest.CheckClosed(t, client, coord.ErrClosed)
	nodetest.CheckClosed(t, g, coord.ErrClosed)
}
