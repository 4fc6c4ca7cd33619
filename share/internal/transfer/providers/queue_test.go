package providers

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/report"
)

func makeProviders(kind string, count int) (list []peer.AddrInfo) {
	for i := range count {
		list = append(list, peer.AddrInfo{ID: peer.ID(fmt.Sprint(kind, i))})
	}
	return list
}

func addOthers(q *queue, list []peer.AddrInfo) {
	for _, p := range list {
		q.addOther(p)
	}
}

func TestTurnOfAProviderThatAnswers(t *testing.T) {
	const dialTime = 4 * time.Second
	ann := makeProviders("ann", 1)
	for name, test := range map[string]struct {
		feed func(*queue)
		want time.Duration
	}{
		"a later answer says that it is connected": {func(q *queue) {
			addOthers(q, append(makeProviders("silent", 1000), ann...))
			time.Sleep(time.Second)
			q.addConnected(ann)
		}, time.Second},
		"it is connected, and more wait than are kept": {func(q *queue) {
			addOthers(q, makeProviders("silent", 3*waitingMax))
			q.addConnected(ann)
		}, 0},
		"it is connected, and others have used up the limit": {func(q *queue) {
			addOthers(q, makeProviders("useful", 100))
			time.Sleep(time.Second)
			q.addConnected(ann)
		}, time.Second},
		"another server lies about who is connected": {func(q *queue) {
			q.addConnected(makeProviders("silent", 10_000))
			synctest.Wait()
			q.addConnected(ann)
		}, dialTime},
		"it is not connected, and false providers are": {func(q *queue) {
			q.addConnected(makeProviders("silent", 10_000))
			addOthers(q, ann)
		}, 0},
		"it is not connected, and more than the limit are silent": {func(q *queue) {
			addOthers(q, append(makeProviders("silent", report.AskedMax+1), ann...))
		}, 2 * dialTime},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				got := time.Duration(-1)
				askInLanes(t.Context(), func(p peer.AddrInfo) bool {
					if p.ID == ann[0].ID {
						got = time.Since(began)
					}
					if strings.HasPrefix(string(p.ID), "silent") {
						time.Sleep(dialTime)
						return false
					}
					return true
				}, test.feed)

				if got != test.want {
					t.Errorf("it is asked after %s, want %s", got, test.want)
				}
			})
		})
	}
}

func TestFloodIsBoundedAndCounted(t *testing.T) {
	const flood = 5_000
	for name, test := range map[string]struct {
		takes    time.Duration
		isUseful bool
		askedMax int
	}{
		"silent":    {4 * time.Second, false, 3 * 2 * laneWidth},
		"refusing":  {0, false, 20 * 2 * laneWidth},
		"answering": {time.Millisecond, true, 2 * report.AskedMax},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var running atomic.Int32
				ask := func(peer.AddrInfo) bool {
					defer running.Add(-1)
					if n := running.Add(1); n > 2*laneWidth {
						t.Errorf("%d are asked at a time", n)
					}
					time.Sleep(test.takes)
					return test.isUseful
				}

				began := time.Now()
				got := askInLanes(t.Context(), ask, func(q *queue) {
					connected := makeProviders("connected", flood)
					q.addConnected(connected)
					addOthers(q, append(connected, makeProviders("other", flood)...))

					q.mu.Lock()
					defer q.mu.Unlock()
					if n := len(q.connected.waiting) + len(q.others.waiting); n > 2*waitingMax {
						t.Errorf("%d are kept in memory", n)
					}
				})

				if took := time.Since(began); took > startMax+test.takes {
					t.Errorf("the search takes %s", took)
				}
				if got.Asked > test.askedMax || got.Asked+got.Unasked != 2*flood {
					t.Errorf("result = %+v, want at most %d asked, and the rest of %d unasked", got, test.askedMax, 2*flood)
				}
			})
		})
	}
}

func TestSearchEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		got := askInLanes(ctx, func(peer.AddrInfo) bool {
			<-ctx.Done()
			return false
		}, func(q *queue) { addOthers(q, makeProviders("silent", 100)) })

		if want := (Result{Asked: laneWidth, Unasked: 100 - laneWidth}); got != want {
			t.Errorf("result = %+v, want %+v", got, want)
		}
	})
}
