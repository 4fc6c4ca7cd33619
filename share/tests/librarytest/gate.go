package librarytest

import "sync"

// heldMin is the size of the smallest file that a gate holds.
const heldMin = 64 << 10

// gate is the serve.Gate of a peer. The zero value is open.
type gate struct {
	mu     sync.Mutex
	left   int           // guarded by mu: bytes that may still pass
	opened chan struct{} // guarded by mu; nil while the gate is open
}

func (g *gate) admit(size int) <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if size < heldMin {
		return nil
	}
	g.left -= size
	if g.left >= 0 {
		return nil
	}
	return g.opened
}

// HoldUploads lets the peer upload this many more bytes of large files. The rest waits until release is called or the
// peer stops. Unlike a rate limit, this keeps a download unfinished however slow the test is.
func (p *Peer) HoldUploads(after int) (release func()) {
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	opened := make(chan struct{})
	p.gate.left = after
	p.gate.opened = opened
	return sync.OnceFunc(func() { close(opened) })
}
