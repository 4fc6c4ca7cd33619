package node

import (
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

func TestListenersOpenOnceAndKeepTheirError(t *testing.T) {
	l := newListeners()
	l.openOnce(func() error { return ErrListen })

	if err := l.openOnce(func() error { return nil }); err != ErrListen {
		t.Errorf("second call = %v, want the error of the first", err)
	}
	if lifecycle.IsClosed(l.ready) {
		t.Error("the wait has ended before the peer runs")
	}
}

func TestWaitForListenersEndsOnce(t *testing.T) {
	l := newListeners()
	l.markReady()
	l.endWait() // as Run and Close do later

	if !lifecycle.IsClosed(l.ready) || l.readyAt.IsZero() {
		t.Errorf("ready: %t, since %v; want true, with a time", lifecycle.IsClosed(l.ready), l.readyAt)
	}
}
