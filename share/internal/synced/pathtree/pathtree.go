// Package pathtree stores values by path, for folders with millions of files. A Tree gives each path a number, and knows the
// children of each directory. Several Maps share one Tree, so that a path is stored once. A Map keeps its values in arrays, which
// need less memory than a Go map. If the values have no pointers, the garbage collector does not read them.
//
// Paths are relative and clean, and not empty; "." is the root. Reads may run at the same time. A write to one Map excludes all other uses
// of all Maps of its Tree.
package pathtree

import (
	"iter"
	"strings"
	"sync/atomic"

	"github.com/p2pshare/p2pshare/share/names"
)

// number stands for a path. 0 is the root, and also ends a list of children.
type number uint32

// blockLen is the number of nodes or values that are allocated together.
const blockLen = 256

// node is a path that has a value in some Map, or is a parent of such a path.
type node struct {
	path                          names.Path
	parent, child, previous, next number // child is the first one; previous and next are siblings
	values                        uint32 // number of Maps that have the path
}

// Tree is a set of paths. Use NewTree.
type Tree struct {
	numbers map[names.Path]number
	blocks  []*[blockLen]node
	end     number // the lowest number that was never used
	free    number // the first of the unused numbers below end, which node.next links; 0: there is none

	recent atomic.Uint32 // the number that was last found or added
}

// NewTree returns a Tree that has only the root.
func NewTree() *Tree {
	t := &Tree{numbers: map[names.Path]number{".": 0}, blocks: []*[blockLen]node{new([blockLen]node)}, end: 1}
	t.node(0).path = "."
	return t
}

func (t *Tree) node(n number) *node { return &t.blocks[n/blockLen][n%blockLen] }

// Visits counts the paths that the iterations over all Trees and Maps have yielded. Tests use it to measure the cost of a change.
var Visits atomic.Int64

// findNumber first tries the path of the last call and the one after it, because most callers ask several Maps about one path, and
// visit the paths in the order in which they were added. In a large Go map, each lookup would wait for the main memory.
func (t *Tree) findNumber(p names.Path) (n number, known bool) {
	n = number(t.recent.Load())
	switch {
	case p == "": // the path of unused nodes
		return 0, false
	case t.node(n).path == p:
		return n, true
	case n+1 < t.end && t.node(n+1).path == p:
		n++
		known = true
	default:
		n, known = t.numbers[p]
	}
	if known {
		t.recent.Store(uint32(n))
	}
	return n, known
}

// addPath returns the number of p. It adds p and its parents if necessary.
func (t *Tree) addPath(p names.Path) number {
	n, known := t.findNumber(p)
	if known {
		return n
	}
	var parent number
	if slash := strings.LastIndexByte(string(p), '/'); slash >= 0 {
		parent = t.addPath(p[:slash])
	}
	n = t.free
	if n != 0 {
		t.free = t.node(n).next
	} else {
		n, t.end = t.end, t.end+1
		if n%blockLen == 0 {
			t.blocks = append(t.blocks, new([blockLen]node))
		}
	}
	next := t.node(parent).child
	if next != 0 {
		t.node(next).previous = n
	}
	*t.node(n) = node{path: p, parent: parent, next: next}
	t.node(parent).child = n
	t.numbers[p] = n
	t.recent.Store(uint32(n))
	return n
}

// dropIfUnused removes a path that has neither values nor children, and does the same with its parents.
func (t *Tree) dropIfUnused(n number) {
	for at := *t.node(n); n != 0 && at.values == 0 && at.child == 0; n, at = at.parent, *t.node(at.parent) {
		if at.previous != 0 {
			t.node(at.previous).next = at.next
		} else {
			t.node(at.parent).child = at.next
		}
		if at.next != 0 {
			t.node(at.next).previous = at.previous
		}
		delete(t.numbers, at.path)
		*t.node(n) = node{next: t.free}
		t.free = n
	}
}

// Children yields the paths directly in dir, in no particular order. The Tree must not change meanwhile.
func (t *Tree) Children(dir names.Path) iter.Seq[names.Path] {
	return func(yield func(names.Path) bool) {
		parent, known := t.numbers[dir]
		if !known {
			return
		}
		for n := t.node(parent).child; n != 0; n = t.node(n).next {
			Visits.Add(1)
			if !yield(t.node(n).path) {
				return
			}
		}
	}
}

// Below yields the paths below dir at any depth, in no particular order. The Tree must not change meanwhile.
func (t *Tree) Below(dir names.Path) iter.Seq[names.Path] {
	return func(yield func(names.Path) bool) {
		if n, known := t.numbers[dir]; known {
			t.yieldBelow(n, yield)
		}
	}
}

func (t *Tree) yieldBelow(dir number, yield func(names.Path) bool) (more bool) {
	for n := t.node(dir).child; n != 0; n = t.node(n).next {
		Visits.Add(1)
		if !yield(t.node(n).path) || !t.yieldBelow(n, yield) {
			return false
		}
	}
	return true
}
