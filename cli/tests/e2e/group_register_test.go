package e2e

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share/content"
)

// For its clients, a group's name is a register with compare-and-set. A value is the number of the write that
// set it, and each write uses a different content ID. The log index that a write expects therefore identifies
// the value that was set there.
type value uint64

const (
	unbound value = 0
	anyway  value = math.MaxUint64 // as expectation: any value
)

// content returns the content ID for the value.
func (v value) content() (id content.ID) {
	binary.BigEndian.PutUint64(id[:], uint64(v))
	return id
}

func valueOf(id content.ID) value { return value(binary.BigEndian.Uint64(id[:])) }

// operation is a request of a client: a read, or a write of value if the current value is expect. The value
// of an unpin is unbound.
type operation struct {
	name          string
	read          bool
	expect, value value
	turn          int // see withEmptyReadsInOrder; 0: any
}

// outcome is the result of an operation.
type outcome struct {
	value   value // the value that was read, or that was there instead of the expected one
	refused bool  // the write was refused because of another value
	unknown bool  // the write may happen at any time after it began, or never
}

// registerState is the state of one name.
type registerState struct {
	value value
	turn  int // of the last read that had one
}

// register is the model of one name.
var register = porcupine.Model{
	Init: func() any { return registerState{value: unbound} },
	Step: func(state, input, output any) (bool, any) {
		is := state.(registerState)
		op := input.(operation)
		out := output.(outcome)
		met := op.expect == anyway || op.expect == is.value
		switch {
		case op.turn != 0:
			return out.value == is.value && op.turn == is.turn+1, registerState{is.value, op.turn}
		case op.read:
			return out.value == is.value, is
		case out.refused:
			return !met && out.value == is.value, is
		case !met:
			return out.unknown, is
		}
		return true, registerState{op.value, is.turn}
	},
	Partition: func(history []porcupine.Operation) (parts [][]porcupine.Operation) {
		at := map[string]int{}
		for _, op := range history {
			name := op.Input.(operation).name
			i, known := at[name]
			if !known {
				i = len(parts)
				at[name] = i
				parts = append(parts, nil)
			}
			parts[i] = append(parts[i], op)
		}
		return parts
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%+v → %+v", input, output) },
}

// history contains the operations of all clients.
type history struct {
	began time.Time

	mu      sync.Mutex
	ops     []porcupine.Operation // guarded by mu
	writes  value                 // guarded by mu: number of assigned values
	wrong   error                 // guarded by mu: the first impossible response
	indices map[value]uint64      // guarded by mu: log index of each value
	unsure  map[attempt]int64     // guarded by mu: when a write of unknown outcome first began
}

// attempt is a write of one peer. If the peer repeats it after an unknown outcome, it gets the answer to the first one.
type attempt struct {
	peer *coord.Coord
	op   operation
}

func newHistory() *history {
	return &history{began: time.Now(), indices: map[value]uint64{}, unsure: map[attempt]int64{}}
}

// noteUnsure records that a write which began at call has an unknown outcome.
func (h *history) noteUnsure(a attempt, call int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unsure[a] = cmp.Or(h.unsure[a], call)
}

// findFirstCall returns when a successful write began: at call, unless it repeats one of unknown outcome.
func (h *history) findFirstCall(a attempt, call int64) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return min(cmp.Or(h.unsure[a], call), call)
}

func (h *history) now() int64 { return int64(time.Since(h.began)) }

// next returns a new value for a write.
func (h *history) next() value {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.writes++
	return h.writes
}

// add records an operation that began at call and has just ended.
func (h *history) add(client int, call int64, op operation, out outcome) {
	end := h.now()
	if out.unknown {
		end = math.MaxInt64
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, porcupine.Operation{ClientId: client, Input: op, Call: call, Output: out, Return: end})
}

// saw records that a value was set at a log index. A write that was executed twice has two.
func (h *history) saw(v value, index uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if was, known := h.indices[v]; known && was != index && h.wrong == nil {
		h.wrong = fmt.Errorf("write %d was done at log index %d and at %d", v, was, index)
	}
	h.indices[v] = index
}

// failed records an impossible response.
func (h *history) failed(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.wrong == nil {
		h.wrong = err
	}
}

// err returns the first impossible response, or nil.
func (h *history) err() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.wrong
}

// relevant returns the history without pins of unknown outcome whose value no client has seen. The result is
// linearizable if and only if the complete history is. Such a pin can come after everything else, and no
// other operation depends on it, because unpins contain the value that they expect. Each of these pins would
// double the number of possible orders.
func (h *history) relevant() (ops []porcupine.Operation, unknown int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen := map[value]bool{unbound: true}
	for _, op := range h.ops {
		seen[op.Input.(operation).expect] = true
		seen[op.Output.(outcome).value] = true
	}
	for _, op := range h.ops {
		if op.Output.(outcome).unknown {
			if !seen[op.Input.(operation).value] {
				continue
			}
			unknown++
		}
		ops = append(ops, op)
	}
	return ops, unknown
}

// withoutRedundantReads returns the history without redundant reads. A pinned value exists only once, from
// its write until the next one. All its reads are therefore valid if the one that began last and the one that
// ended first are valid. Many identical concurrent reads would make the number of possible orders grow
// exponentially.
func withoutRedundantReads(ops []porcupine.Operation) (kept []porcupine.Operation) {
	began, ended := map[value]int{}, map[value]int{} // indices of these two reads in ops
	for i, op := range ops {
		v := op.Output.(outcome).value
		read := op.Input.(operation).read
		if !read || v == unbound {
			continue
		}
		if j, is := began[v]; !is || op.Call > ops[j].Call {
			began[v] = i
		}
		if j, is := ended[v]; !is || op.Return < ops[j].Return {
			ended[v] = i
		}
	}
	for i, op := range ops {
		v := op.Output.(outcome).value
		read := op.Input.(operation).read
		if !read || v == unbound || began[v] == i || ended[v] == i {
			kept = append(kept, op)
		}
	}
	return kept
}

// withEmptyReadsInOrder leaves only one order for the reads that found a name unbound, which it can be many times. That does
// not change the result. A read that spans another one can take effect together with it, and is left out. The others begin
// and end in the same order, so any two that take effect in the opposite order can swap their moments.
func withEmptyReadsInOrder(ops []porcupine.Operation) (kept []porcupine.Operation) {
	for _, part := range register.Partition(ops) {
		slices.SortFunc(part, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
		turn := 0
		lastCall := int64(math.MinInt64)
		for _, op := range part {
			if request := op.Input.(operation); request.read && op.Output.(outcome).value == unbound {
				if op.Call <= lastCall {
					continue
				}
				turn++
				lastCall = op.Call
				request.turn = turn
				op.Input = request
			}
			kept = append(kept, op)
		}
	}
	return kept
}

// checkMax is the timeout of the checker, which normally takes a second or two.
const checkMax = 2 * time.Minute

// check searches for an order of the operations that explains their results, with porcupine.
func (h *history) check(t testing.TB, within time.Duration) porcupine.CheckResult {
	t.Helper()
	all, unknown := h.relevant()
	ops := withEmptyReadsInOrder(withoutRedundantReads(all))
	began := time.Now()
	result := porcupine.CheckOperationsTimeout(register, ops, within)
	t.Logf("%s: %d operations, of which %d tell something, %d of unknown outcome; checked in %v",
		result, len(all), len(ops), unknown, time.Since(began).Round(time.Millisecond))
	if result == porcupine.Illegal {
		t.Log(contradiction(ops))
	}
	return result
}

// contradiction describes the first operation, by its end, that no order explains, with the operations that
// ended before it or ran at the same time.
func contradiction(ops []porcupine.Operation) string {
	for _, part := range register.Partition(ops) {
		slices.SortFunc(part, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
		first := sort.Search(len(part), func(i int) bool {
			return porcupine.CheckOperationsTimeout(register, operationsUntil(part, i), checkMax) == porcupine.Illegal
		})
		if first == len(part) {
			continue
		}
		var text strings.Builder
		fmt.Fprintln(&text, "the last of these can't be explained; times are in milliseconds:")
		known := operationsUntil(part, first)
		for _, op := range known[max(0, len(known)-contradictionShown):] {
			end := fmt.Sprint(op.Return / 1e6)
			if op.Return == math.MaxInt64 {
				end = "…"
			}
			fmt.Fprintf(&text, "\tclient %2d, %d to %s: %s\n", op.ClientId, op.Call/1e6, end, register.DescribeOperation(op.Input, op.Output))
		}
		return text.String()
	}
	return "each name by itself can be explained"
}

const contradictionShown = 20

// operationsUntil returns the operations of part that had begun when operation i ended, with that one last.
func operationsUntil(part []porcupine.Operation, i int) (known []porcupine.Operation) {
	for _, op := range part[i+1:] {
		if op.Call <= part[i].Return && !op.Input.(operation).read {
			op.Output = outcome{unknown: true}
			op.Return = math.MaxInt64
			known = append(known, op)
		}
	}
	return append(slices.Clone(part[:i]), append(known, part[i])...)
}

// TestRegisterDetectsStaleReads checks the model with histories whose result is known.
func TestRegisterDetectsStaleReads(t *testing.T) {
	write := func(call, end int64, expect, v value, out outcome) porcupine.Operation {
		return porcupine.Operation{Input: operation{name: "a", expect: expect, value: v}, Call: call, Output: out, Return: end}
	}
	read := func(call, end int64, v value) porcupine.Operation {
		return porcupine.Operation{Input: operation{name: "a", read: true}, Call: call, Output: outcome{value: v}, Return: end}
	}
	lost := outcome{unknown: true}
	var crowd []porcupine.Operation // all wait for the same election
	for i := range int64(40) {
		crowd = append(crowd, read(10+i, 100+i, unbound), read(10+i, 200-i, unbound))
	}
	for _, test := range []struct {
		name  string
		ops   []porcupine.Operation
		legal bool
	}{
		{"read after write", []porcupine.Operation{write(1, 2, unbound, 1, outcome{}), read(3, 4, 1)}, true},
		{"stale read", []porcupine.Operation{write(1, 2, unbound, 1, outcome{}), read(3, 4, unbound)}, false},
		{"read beside write", []porcupine.Operation{write(1, 4, unbound, 1, outcome{}), read(2, 3, unbound)}, true},
		{"two from one expectation", []porcupine.Operation{write(1, 2, unbound, 1, outcome{}), write(3, 4, unbound, 2, outcome{})}, false},
		{"refused for what is there", []porcupine.Operation{write(1, 2, unbound, 1, outcome{}), write(3, 4, unbound, 2, outcome{value: 1, refused: true})}, true},
		{"refused for nothing", []porcupine.Operation{write(1, 2, unbound, 1, outcome{value: unbound, refused: true})}, false},
		{"unknown, done late", []porcupine.Operation{write(1, math.MaxInt64, unbound, 1, lost), read(2, 3, unbound), read(4, 5, 1)}, true},
		{"unknown, never done", []porcupine.Operation{write(1, math.MaxInt64, unbound, 1, lost), read(2, 3, unbound)}, true},
		{"unknown, undone", []porcupine.Operation{write(1, math.MaxInt64, unbound, 1, lost), read(2, 3, 1), read(4, 5, unbound)}, false},
		{"stale read among many", []porcupine.Operation{write(1, 2, unbound, 1, outcome{}), read(3, 9, 1), write(4, 5, 1, 2, outcome{}),
			read(4, 8, 1), read(6, 7, 1), read(3, 8, 1), read(6, 9, 2)}, false},
		{"crowd before a write", append([]porcupine.Operation{write(60, 61, unbound, 1, outcome{})}, crowd...), true},
		{"crowd with one stale read", append([]porcupine.Operation{write(47, 48, unbound, 1, outcome{})}, crowd...), false},
		{"crowd around a pin", append([]porcupine.Operation{write(30, 31, unbound, 1, outcome{}), write(110, 111, 1, unbound, outcome{})}, crowd...), true},
		{"lost write", []porcupine.Operation{write(1, 2, anyway, 1, outcome{}), write(3, 4, anyway, 2, outcome{}), read(5, 6, 1)}, false},
	} {
		h := newHistory()
		h.ops = test.ops
		want := porcupine.Illegal
		if test.legal {
			want = porcupine.Ok
		}
		if got := h.check(t, checkMax); got != want {
			t.Errorf("%s is %s, want %s", test.name, got, want)
		}
	}
}

func TestOrderOfEmptyReadsKeepsTheResult(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	results := map[bool]int{}
	for range 3000 {
		var ops []porcupine.Operation
		for range 9 {
			op := porcupine.Operation{Call: random.Int64N(30)}
			op.Return = op.Call + random.Int64N(15)
			if v := value(random.IntN(3) / 2); random.IntN(3) == 0 {
				op.Input = operation{expect: anyway, value: 1 - v}
				op.Output = outcome{}
			} else {
				op.Input = operation{read: true}
				op.Output = outcome{value: v}
			}
			ops = append(ops, op)
		}
		want := porcupine.CheckOperations(register, ops)
		if got := porcupine.CheckOperations(register, withEmptyReadsInOrder(ops)); got != want {
			t.Fatalf("legal = %v, want %v: %+v", got, want, ops)
		}
		results[want]++
	}
	if min(results[true], results[false]) < 300 {
		t.Errorf("%d histories are legal and %d are not, want many of both", results[true], results[false])
	}
}
