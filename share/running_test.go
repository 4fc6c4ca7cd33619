package share

import (
	"context"
	"fmt"

	"github.com/p2pshare/p2pshare/share/names"
)

// running is the result of a download in another goroutine.
type running struct {
	got Got
	err error
}

func (r running) String() string { return fmt.Sprintf("%+v, %v", r.got, r.err) }

// start begins a download that is not shared again, by default to the directory of p.
func (p *testPeer) start(ctx context.Context, w names.What, o GetOptions) <-chan running {
	if o.Dir == "" && o.Target == "" {
		o.Dir = p.dir
	}
	o.NoServe = true
	c := make(chan running, 1)
	go func() {
		got, err := p.lib.Get(ctx, w, o)
		c <- running{got, err}
	}()
	return c
}
