package disk

import (
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
)

// directPoolBytes is the memory for the direct writes of all files. It must last while a disk flushes, and it is the most that
// a killed download loses.
const directPoolBytes = 32 << 20

var directPool = piecePool{size: directPoolBytes}

// piecePool has the buffers of DirectWriters. Its memory goes back to the system when the last of them is closed.
type piecePool struct {
	size int

	mu      sync.Mutex // guards all below
	users   int
	free    [][]byte // the last one is taken first, so that the others need no memory while the disk keeps up
	release func()
}

func (p *piecePool) join() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.users++
	if p.users > 1 {
		return
	}

	var memory []byte
	memory, p.release = allocateAligned(p.size)
	for end := len(memory); end > 0; end -= content.GroupSize {
		p.free = append(p.free, memory[end-content.GroupSize:end:end])
	}
}

// leave ends a use that join has begun. The user must have put back all its buffers.
func (p *piecePool) leave() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.users--
	if p.users == 0 {
		p.free = nil
		p.release()
	}
}

// take returns a buffer for a chunk group, or nil if all are in use.
func (p *piecePool) take() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()

	if len(p.free) == 0 {
		return nil
	}
	buf := p.free[len(p.free)-1]
	p.free = p.free[:len(p.free)-1]
	return buf
}

func (p *piecePool) put(buf []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, buf[:cap(buf)])
}
