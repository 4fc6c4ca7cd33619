package librarytest

import (
	"context"
	"fmt"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

// Running is the result of a download in another goroutine.
type Running struct {
	Got share.Got
	Err error
}

func (r Running) String() string { return fmt.Sprintf("%+v, %v", r.Got, r.Err) }

// StartGet begins a download that is not shared again, by default to the directory of p.
func (p *Peer) StartGet(ctx context.Context, w names.What, o share.GetOptions) <-chan Running {
	if o.Dir == "" && o.Target == "" {
		o.Dir = p.Folder
	}
	o.NoServe = true
	c := make(chan Running, 1)
	go func() {
		got, err := p.Lib.Get(ctx, w, o)
		c <- Running{got, err}
	}()
	return c
}
