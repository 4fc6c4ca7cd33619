package control

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func newTestReachChecker(cfg Config) *reachChecker {
	return newReachChecker(cfg, newHealthChecks(cfg, newTestFolder(cfg)), func() bool { return false })
}

func TestOnlyAFinishedTestOfTheLANIsReused(t *testing.T) {
	c := newTestReachChecker(openOffline(t))
	synctest.Test(t, func(t *testing.T) {
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		c.testLAN(cancelled)
		if began := c.echoTest.began.Load(); began != nil {
			t.Fatalf("the cancelled test of %v was recorded", began)
		}

		first := c.testLAN(t.Context())
		<-time.After(echoTestAge / 2)
		if again := c.testLAN(t.Context()); !again.Equal(first) {
			t.Errorf("a recent test was repeated: got the time %v, want %v", again, first)
		}

		<-time.After(echoTestAge)
		if later := c.testLAN(t.Context()); !later.After(first) {
			t.Errorf("the old test of %v was reused", later)
		}
	})
}
