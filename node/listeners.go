package node

import (
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/internal/streams/webrtc"
)

// listeners opens the listeners of a peer once, and lets other goroutines wait for that. It owns the transport for web pages.
type listeners struct {
	webrtc *webrtc.Transport // nil: web pages can't connect; set while the host is created

	opening sync.Once
	openErr error // guarded by opening

	ending  sync.Once
	ready   chan struct{} // closed when the listeners are open, or will never be
	readyAt time.Time     // when markReady was called; read it only after ready is closed
}

func newListeners() *listeners { return &listeners{ready: make(chan struct{})} }

// openOnce calls open the first time, and always returns its result.
func (l *listeners) openOnce(open func() error) error {
	l.opening.Do(func() { l.openErr = open() })
	return l.openErr
}

// markReady records that other peers can now connect, and ends the wait for that.
func (l *listeners) markReady() {
	l.readyAt = time.Now()
	l.endWait()
}

// endWait closes ready. It may be called several times.
func (l *listeners) endWait() { l.ending.Do(func() { close(l.ready) }) }
