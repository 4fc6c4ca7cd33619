package coord

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
)

// TestConcurrentWritesAreDecidedInOrder pins several contents under each name at the same time. One of them
// succeeds for each name, and the others must get the binding that is in the way.
func TestConcurrentWritesAreDecidedInOrder(t *testing.T) {
	const names, each = 20, 5
	synctest.Test(t, func(t *testing.T) {
		s, groups, lead := newFaultTest(t)
		cl := s.peers[(lead+1)%3].Client(s.id) // not the leader's own, because that does not use the fast path
		var mu sync.Mutex
		var tasks sync.WaitGroup
		bound := map[string][]uint64{}   // log indices of successful pins
		refused := map[string][]uint64{} // log indices in the answers to the others
		for i := range names * each {
			tasks.Go(func() {
				name := fmt.Sprintf("name %d", i%names)
				o := pinOf(fmt.Sprintf("content %d", i))
				o.Name = pinOf(name).Name
				o.Expect = ExpectNone
				index, err := cl.Pin(t.Context(), o)
				var conflict *AnswerError
				mu.Lock()
				defer mu.Unlock()
				switch {
				case err == nil:
					bound[name] = append(bound[name], index)
				case errors.Is(err, ErrConflict) && errors.As(err, &conflict):
					refused[name] = append(refused[name], conflict.Current)
				default:
					t.Errorf("pin %s: %v", name, err)
				}
			})
		}
		tasks.Wait()
		for i := range names {
			name := fmt.Sprintf("name %d", i)
			if len(bound[name]) != 1 || len(refused[name]) != each-1 {
				t.Errorf("%s was bound %d times and refused %d times, want once and %d times", name, len(bound[name]), len(refused[name]), each-1)
				continue
			}
			for _, current := range refused[name] {
				if current != bound[name][0] {
					t.Errorf("%s is said to be bound at log index %d, and was at %d", name, current, bound[name][0])
				}
			}
		}
		s.settle("all are equal", func() bool { return s.hashesAgree(groups) })
	})
}
