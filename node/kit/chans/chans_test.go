package chans

import "testing"

func TestBellWakesAllWaiters(t *testing.T) {
	var b Bell
	b.Ring() // nobody hears it
	one, two := b.Next(), b.Next()
	select {
	case <-one:
		t.Fatal("rung before Ring")
	default:
	}
	b.Ring()
	<-one
	<-two
	select {
	case <-b.Next():
		t.Error("who waits after Ring was woken by it")
	default:
	}
}
